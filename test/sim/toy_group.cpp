#include "test/sim/toy_group.hpp"

#include <algorithm>
#include <cstdio>
#include <variant>

namespace troupe::raft::toy {
namespace {

std::string describe(log_position at) {
  return std::to_string(value(at.index)) + '/' + std::to_string(value(at.term));
}

std::string describe(const raft_message& message) {
  constexpr std::array kinds{"hello", "resign", "timeout_now", "vote?",
                             "vote",  "append", "answer",      "note"};
  std::string text = std::string{kinds.at(message.body.index())} + " term "
                     + std::to_string(value(message.term))
                     + (message.is_in_doubt ? " doubt " : " ");
  if (const auto* request = std::get_if<vote_request>(&message.body))
    text += describe(request->last) + (request->is_pre ? " pre" : "");
  if (const auto* vote = std::get_if<vote_answer>(&message.body))
    text += std::string{vote->is_granted ? "yes" : "no"} + (vote->is_pre ? " pre" : "");
  if (const auto* append = std::get_if<append_request>(&message.body))
    text += describe(append->previous) + " +" + std::to_string(append->entries.size()) + " commit "
            + std::to_string(value(append->commit)) + (append->is_oldest ? " oldest" : "");
  if (const auto* answer = std::get_if<append_answer>(&message.body))
    text += "matched " + std::to_string(value(answer->matched)) + " acked "
            + std::to_string(value(answer->acked)) + (answer->is_receiving ? " receiving" : "")
            + (answer->refusal ? " refused, hint " + describe(answer->refusal->hint) : "");
  return text;
}

raft_message through_codec(const raft_message& message) {
  std::string head, bytes;
  for (const std::string_view part : encode_message(message, head))
    bytes += part;
  auto decoded = decode_message(bytes);
  demand(decoded.has_value(), "the codec refuses a member's message");
  return std::move(decoded).value_or(raft_message{});
}

} // namespace

std::vector<node_id> ids(std::initializer_list<unsigned> numbers) {
  std::vector<node_id> nodes;
  for (const unsigned number : numbers)
    nodes.push_back(node_id{number});
  return nodes;
}

toy_group::toy_group(toy_options given, std::uint64_t seed) : event_queue(seed), options(given) {
  time = 1s;
  for (unsigned n = 1; n <= toy_nodes; ++n) {
    replicas_.emplace_back(*this, n);
    if (n <= options.voters) checker.members.voters.push_back(node_id{n});
  }
}

void toy_group::start_voters() {
  for (unsigned n = 1; n <= options.voters; ++n)
    (*this)[n].start();
  run(1s);
}

unsigned toy_group::leader() {
  unsigned found = 0;
  for (unsigned n = 1; n <= toy_nodes; ++n)
    if (const auto& core = (*this)[n].core;
        core && core->is_leader()
        && (found == 0 || core->log().term() > (*this)[found].log().term()))
      found = n;
  return found;
}

void toy_group::connect_only(std::initializer_list<unsigned> numbers) {
  for (auto& row : is_cut)
    row.fill(true);
  for (const unsigned from : numbers)
    for (const unsigned to : numbers)
      is_cut.at(from).at(to) = false;
  on_topology();
}

void toy_group::heal() {
  is_cut = {};
  on_topology();
}

bool toy_group::reaches(unsigned from, unsigned to) {
  return !is_cut.at(from).at(to) && (*this)[from].core && !(*this)[from].is_paused;
}

void toy_group::on_topology() {
  for (unsigned n = 1; n <= toy_nodes; ++n)
    (*this)[n].later(up_to(options.noticing), [this, n] {
      for (unsigned peer = 1; peer <= toy_nodes; ++peer)
        (*this)[n].sees_up.at(peer) = peer == n || (reaches(n, peer) && reaches(peer, n));
    });
}

void toy_group::send(unsigned from, const addressed_message& what) {
  const auto to = static_cast<unsigned>(value(what.to));
  const bool is_lost = is_cut.at(from).at(to) || below(1000) < options.loss
                       || (passes && !passes(from, to, what.message));
  ++messages;
  if (options.is_traced)
    trace(std::to_string(from) + (is_lost ? " x " : " > ") + std::to_string(to) + ' '
          + describe(what.message));
  if (is_lost) return;
  const auto message = std::make_shared<const raft_message>(
      options.uses_codec ? through_codec(what.message) : what.message);
  const auto arrive = [this, from, to, message] { (*this)[to].receive(from, *message); };
  if (below(1000) < options.repeats) after(up_to(500ms), arrive);
  if (below(1000) < options.stragglers) return after(up_to(below(4) == 0 ? 1500ms : 50ms), arrive);
  core_time& last = last_arrival_.at(from).at(to);
  last = std::max(last, time + up_to(options.delay));
  after(last - time, arrive);
}

void toy_group::trace(const std::string& line) const {
  if (options.is_traced)
    std::printf("%9.3f %s\n", static_cast<double>(time.count()) / 1e6, line.c_str());
}

} // namespace troupe::raft::toy
