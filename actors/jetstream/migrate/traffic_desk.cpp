#include "actors/jetstream/migrate/traffic_desk.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/observe/logger.hpp"
#include "actors/routing/shard_actor.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds fence_patience{4}, doubt_checked_every{1};

desk_answer not_yet(std::string why) { return {std::move(why), true}; }

/// Calls `done` when its last holder has let go.
struct gathered_answer {
  explicit gathered_answer(std::function<void(desk_answer)> then) : done(std::move(then)) {}
  gathered_answer(const gathered_answer&) = delete;
  gathered_answer& operator=(const gathered_answer&) = delete;
  ~gathered_answer() { done(std::move(sum)); }

  std::function<void(desk_answer)> done;
  std::mutex mutex;
  desk_answer sum;
};

/// nats-server confirms the probe's subject on the system account's route, and announces it on
/// another. A probe in between would reach only subscribers of wildcards, who do not answer.
bool is_probe_announced(routing::shard_core& at, const std::string& probe) {
  bool is_announced = false;
  at.clear_notification(
      at.register_notification(probe, {}, [&](bool is_present) { is_announced = is_present; }));
  return is_announced;
}

} // namespace

void traffic_desk::open(routing::internal_client& listener) {
  listener_ = &listener;
  alarm_.emplace(listener.place(), [this] { on_alarm(); });
  const api_identity& self = parts_.front->identity();
  subscription_ = listener.subscribe_private(
      self.system_account, desk_subject(self.node), {}, [this](const routing::internal_message& m) {
        auto order = decode_fields<desk_order>(m.body());
        if (!order) return;
        take(std::make_shared<const desk_order>(std::move(*order)),
             [this, in = m.account, reply = m.reply](const desk_answer& answer) {
               if (listener_ != nullptr && !reply.empty())
                 listener_->publish(
                     *in,
                     {reply, {}, {}, encode_fields(answer, parts_.front->identity().level.get())});
             });
      });
}

void traffic_desk::close() {
  if (listener_ == nullptr) return;
  if (move_) end(false, [](const desk_answer&) {});
  std::exchange(listener_, nullptr)->unsubscribe(subscription_);
  alarm_.reset();
  const std::lock_guard lock(doubt_mutex_);
  in_doubt_.clear();
}

// Guards.

void traffic_desk::guard(api_gate& gate, const std::string& name,
                         const routing::account_ptr& account) {
  reactor_part& here = reactors_.at(gate.home().index());
  if (const auto old = here.guards.find(name); old != here.guards.end()) {
    if (old->second->account() == account) return;
    old->second->release(false);
    here.guards.erase(old);
  }
  if (!account || account->is_system()) return;
  auto made = std::make_unique<traffic_guard>(account, gate.home(),
                                              *parts_.tools->hubs.at(gate.home().index()));
  if (here.watched && here.watched->account == name) {
    made->core().watch(here.watched->streams);
    if (here.is_holding) made->core().hold();
  }
  here.guards.emplace(name, std::move(made));
}

void traffic_desk::end_guards(api_gate& gate) {
  for (const auto& [name, guard] : std::exchange(reactors_.at(gate.home().index()).guards, {}))
    guard->release(false);
}

routing::account_ptr traffic_desk::account_named(std::string_view name) const {
  const auto at = reactors_.front().guards.find(name);
  return at == reactors_.front().guards.end() ? nullptr : at->second->account();
}

void traffic_desk::at_all_guards(const std::function<void(reactor_part&)>& first,
                                 const guard_task& task, answer_to then) {
  const auto self = shared_from_this();
  const auto state =
      std::make_shared<gathered_answer>([self, then = std::move(then)](desk_answer sum) {
        self->parts_.front->gate_at(0).post(
            [self, then, sum = std::move(sum)](api_gate&) { then(sum); });
      });
  for (std::size_t r = 0; r < reactors_.size(); ++r)
    parts_.front->gate_at(static_cast<reactor_index>(r))
        .post([self, r, state, first, task, account = move_->account](api_gate& gate) {
          gate.hold_until_turn_end(state);
          reactor_part& here = self->reactors_[r];
          if (first) first(here);
          const auto at = here.guards.find(account);
          if (at == here.guards.end()) return;
          desk_answer own;
          task(*at->second, own);
          const std::lock_guard lock(state->mutex);
          if (!own.refusal.empty()) state->sum = not_yet(own.refusal);
          std::ranges::move(own.acks, std::back_inserter(state->sum.acks));
        });
}

// The API.

bool traffic_desk::is_held(std::string_view account, std::string_view stream) const {
  return is_holding_ && move_->account == account
         && std::ranges::count(move_->streams, stream, &moving_stream::name) > 0;
}

std::shared_ptr<void> traffic_desk::begin_change(const std::string& account,
                                                 const std::string& stream) {
  const auto at = changes_.emplace(account, stream);
  return {nullptr, [self = shared_from_this(), at](void*) { self->changes_.erase(at); }};
}

// Streams between their last check and the catalog.

bool traffic_desk::is_in_doubt(std::string_view account, std::string_view stream) const {
  const std::lock_guard lock(doubt_mutex_);
  return !in_doubt_.empty() && in_doubt_.contains({std::string(account), std::string(stream)});
}

void traffic_desk::set_in_doubt(bool is_in_doubt) {
  const std::lock_guard lock(doubt_mutex_);
  for (const moving_stream& stream : move_->streams)
    if (is_in_doubt) in_doubt_.emplace(move_->account, stream.name);
    else in_doubt_.erase({move_->account, stream.name});
}

/// A stream may go back to nats-server later.
void traffic_desk::forget_listed() {
  const std::lock_guard lock(doubt_mutex_);
  std::erase_if(in_doubt_, [this](const auto& one) {
    return parts_.tools->cluster->board->find(one.first, one.second) != nullptr;
  });
  if (!in_doubt_.empty()) alarm_->not_after(listener_->place().now() + doubt_checked_every);
}

// Orders.

/// A move begins by giving its streams back to nats-server, so no earlier copy of them may be left.
desk_answer traffic_desk::prepare(const desk_order& order) const {
  if (!account_named(order.account)) {
    parts_.fetch_account(order.account);
    return not_yet("the account is not known, or has no JetStream");
  }
  for (const moving_stream& stream : order.streams) {
    if (parts_.tools->cluster->board->find(order.account, stream.name))
      return {"it has a stream of this name by now. Run the command again"};
    if (move_) return not_yet("another `troupe migrate` is under way");
    const std::lock_guard lock(local_->mutex);
    const auto of = local_->accounts.find(order.account);
    if (of != local_->accounts.end() && of->second.streams.contains(stream.name))
      return not_yet("it has a copy that the cluster has not taken yet: see its log");
  }
  return {};
}

desk_answer traffic_desk::locate(const desk_order& order) const {
  const std::lock_guard lock(local_->mutex);
  const auto of = local_->accounts.find(order.account);
  for (const moving_stream& stream : order.streams) {
    if (of == local_->accounts.end() || !of->second.streams.contains(stream.name))
      return {"it has lost the copy: see its log"};
    if (const stream_entry& own = of->second.streams.at(stream.name);
        own.state == slot_state::offline)
      return {"its copy is offline: " + own.offline + ". Mend that, and restart the server"};
  }
  return {};
}

void traffic_desk::take(const order_ptr& order, const answer_to& answer) {
  if (order->step == desk_step::prepare) return answer(prepare(*order));
  if (order->step == desk_step::locate) return answer(locate(*order));
  const bool is_own = move_ && move_->move == order->move;
  // Its lease or a restart has ended the hold here, and the streams have moved all the same.
  if (order->step == desk_step::release && !is_own) {
    mute_old_consumers(*order);
    return answer({});
  }
  if (order->step == desk_step::watch && !move_) move_ = order;
  else if (order->step == desk_step::watch && !is_own)
    return answer({"another `troupe migrate` is under way"});
  else if (!is_own)
    return answer({order->step == desk_step::end ? "" : "it has given the move up"});
  lease_ends_ = listener_->place().now() + move_lease;
  alarm_->not_after(lease_ends_);
  switch (order->step) {
  case desk_step::watch:
    set_in_doubt(false);
    return at_all_guards(
        [order](reactor_part& here) { here.watched = order; },
        [order](traffic_guard& at, desk_answer&) { at.core().watch(order->streams); }, answer);
  case desk_step::hold:
    return hold(answer);
  case desk_step::fence:
    set_in_doubt(false); // a move that fails after its check gives the streams back by a fence
    return fence(answer);
  case desk_step::check:
    set_in_doubt(true);
    return answer({});
  case desk_step::release:
    return release(order, answer);
  case desk_step::end:
    return end(false, answer);
  default:
    return answer({});
  }
}

void traffic_desk::hold(const answer_to& answer) {
  is_holding_ = true;
  const bool is_busy = std::ranges::any_of(move_->streams, [this](const moving_stream& one) {
    return changes_.contains({move_->account, one.name});
  });
  at_all_guards([](reactor_part& here) { here.is_holding = true; },
                [is_busy](traffic_guard& at, desk_answer& out) {
                  at.core().hold();
                  if (is_busy) out.refusal = "nats-server has not answered a client's call";
                  else out.acks = at.core().acks();
                },
                answer);
}

/// The probe takes the way of the clients' publishes, so its refusal comes after their acceptance.
void traffic_desk::fence(const answer_to& answer) {
  const routing::account_ptr in = account_named(move_->account);
  const auto state = std::make_shared<gathered_answer>(
      [self = shared_from_this(), answer](const desk_answer& sum) { answer(sum); });
  for (const moving_stream& stream : move_->streams) {
    if (!in || stream.probe.empty()) continue;
    const auto take = [state](const routing::internal_message* m) {
      if (m == nullptr || m->body().empty())
        state->sum = not_yet("nats-server's stream does not answer");
    };
    if (!is_probe_announced(in->shard(0).core(), stream.probe)
        || !parts_.front->gate_at(0).client().request(in, {stream.probe, {}, probe_headers, {}},
                                                      fence_patience, take))
      take(nullptr);
  }
}

void traffic_desk::mute_old_consumers(const desk_order& order) const {
  for (const moving_stream& stream : order.streams)
    for (const std::string& subject : stream.push_to)
      parts_.border->mute(order.account, subject, stream.name);
}

void traffic_desk::release(const order_ptr& order, const answer_to& answer) {
  std::vector<std::vector<std::string>> leaders; // the subjects of each stream's replicas
  for (const moving_stream& stream : move_->streams) {
    const auto listed = parts_.tools->cluster->board->find(move_->account, stream.name);
    if (!listed) return answer(not_yet("its catalog lacks the stream"));
    leaders.emplace_back();
    for (const raft::node_id peer : listed->peers)
      leaders.back().push_back(leader_subject(listed->id, peer));
  }
  mute_old_consumers(*order);
  const auto check = [leaders](traffic_guard& at, desk_answer& out) {
    const auto is_heard = [&](const std::string& one) {
      return at.shard().core().has_interest(one);
    };
    for (const std::vector<std::string>& subjects : leaders)
      if (std::ranges::none_of(subjects, is_heard))
        out.refusal = "it knows no leader of the stream";
  };
  at_all_guards({}, check, [this, answer, move = move_](const desk_answer& found) {
    if (move_ == move && found.refusal.empty()) end(true, answer);
    else answer(found);
  });
}

void traffic_desk::end(bool has_moved, const answer_to& answer) {
  at_all_guards(
      [](reactor_part& here) {
        here.watched = nullptr;
        here.is_holding = false;
      },
      [has_moved](traffic_guard& at, desk_answer&) { at.release(has_moved); }, answer);
  forget_listed();
  move_ = nullptr;
  is_holding_ = false;
}

void traffic_desk::on_alarm() {
  forget_listed();
  if (!move_) return;
  if (listener_->place().now() < lease_ends_) return alarm_->not_after(lease_ends_);
  const moving_stream* const first = move_->streams.empty() ? nullptr : &move_->streams.front();
  const bool has_moved =
      first != nullptr && parts_.tools->cluster->board->find(move_->account, first->name);
  if (is_holding_ && first != nullptr && !has_moved)
    log::error("Stream '{} > {}': its move from nats-server has broken off, and it may take no "
               "messages. Run `troupe migrate` again",
               move_->account, first->name);
  end(has_moved, [](const desk_answer&) {});
}

} // namespace troupe::jetstream
