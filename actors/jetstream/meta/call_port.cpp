#include "actors/jetstream/meta/call_port.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "actors/reactor/machine_port.hpp"

namespace troupe::jetstream {
namespace {

call_reply reply_of(call_outcome outcome) {
  call_reply out;
  out.outcome = outcome;
  return out;
}

} // namespace

call_port::call_port(const meta_context& context, server serve, std::function<void()> on_peers)
    : context_(context), serve_(std::move(serve)), on_peers_(std::move(on_peers)),
      last_id_(random_seed()) {
  context_.port.attach(raft::calls_group, *this);
}

call_port::~call_port() { context_.port.detach(raft::calls_group); }

void call_port::call(raft::node_id to, call_body body, nanos deadline, on_reply then) {
  const std::uint64_t id = begin(to, deadline, std::move(then));
  if (!std::holds_alternative<barrier_call>(body)) return send_call(to, id, std::move(body));
  barrier_queue& queue = barriers_[to];
  queue.waiting.push_back(id);
  queue.deadline = std::max(queue.deadline, deadline);
  send_barrier(to);
}

std::uint64_t call_port::begin(raft::node_id to, nanos deadline, on_reply then) {
  const std::uint64_t id = ++last_id_;
  open_[id] = {to, deadline, std::move(then), false};
  deadlines_.emplace(deadline, id);
  context_.wake();
  return id;
}

void call_port::send_call(raft::node_id to, std::uint64_t id, call_body body) {
  if (!send(to, {id, std::move(body)}))
    arrived_.emplace_back(to, call_message{id, reply_of(call_outcome::again)});
}

/// No barrier joins one that has left: its reply could miss a change that was confirmed since.
void call_port::send_barrier(raft::node_id to) {
  barrier_queue& queue = barriers_.at(to);
  if (queue.waiting.empty() || queue.under_way >= most_open_barriers) return;
  ++queue.under_way;
  auto end_all = [this, to, ids = std::exchange(queue.waiting, {})](const call_reply& reply) {
    --barriers_.at(to).under_way;
    send_barrier(to);
    for (const std::uint64_t id : ids)
      if (open_.contains(id)) end(id, reply);
  };
  const nanos deadline = std::exchange(queue.deadline, nanos{});
  send_call(to, begin(to, deadline, std::move(end_all)), barrier_call{});
}

bool call_port::send(raft::node_id to, call_message message) {
  if (to == context_.port.self()) {
    arrived_.emplace_back(to, std::move(message));
    context_.wake();
    return true;
  }
  const std::string bytes = encode_call(message, context_.port.level());
  const std::string_view part = bytes;
  return context_.port.send(to, raft::lane_number{}, raft::calls_group, {&part, 1});
}

bool call_port::on_message(raft::node_id from, std::string_view body) {
  auto message = decode_call(body);
  if (!message) return false;
  if (std::holds_alternative<call_reply>(message->body)) {
    const auto at = open_.find(message->id);
    if (at == open_.end() || at->second.to != from || std::exchange(at->second.is_answered, true))
      return true;
  } else if (const auto of = call_shares::owner_of(from, message->body); shares_.has_room(of)) {
    shares_.add(of);
  } else {
    send(from, {message->id, reply_of(call_outcome::again)});
    return true;
  }
  arrived_.emplace_back(from, std::move(*message));
  context_.wake();
  return true;
}

void call_port::on_peers() {
  have_peers_changed_ = true;
  context_.wake();
}

void call_port::advance() {
  if (std::exchange(have_peers_changed_, false)) {
    on_peers_();
    std::vector<std::uint64_t> lost;
    for (const auto& [id, one] : open_)
      if (!context_.port.is_up(one.to)) lost.push_back(id);
    for (const std::uint64_t id : lost)
      arrived_.emplace_back(open_[id].to, call_message{id, reply_of(call_outcome::unknown)});
  }
  shares_ = {};
  for (auto& [from, message] : std::exchange(arrived_, {})) {
    if (auto* reply = std::get_if<call_reply>(&message.body)) {
      if (open_.contains(message.id)) end(message.id, std::move(*reply));
      continue;
    }
    serve_(from, std::move(message.body), [this, to = from, id = message.id](call_reply answer) {
      send(to, {id, std::move(answer)});
    });
  }
  while (next_due() <= context_.now())
    end(deadlines_.begin()->second, reply_of(call_outcome::unknown));
}

void call_port::end(std::uint64_t id, call_reply reply) {
  const auto ended = open_.extract(id);
  deadlines_.erase({ended.mapped().deadline, id});
  ended.mapped().then(std::move(reply));
}

} // namespace troupe::jetstream
