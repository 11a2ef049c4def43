#include <algorithm>
#include <utility>
#include <variant>

#include "test/sim/toy_group.hpp"

namespace troupe::raft::toy {
namespace {

std::uint64_t sum_with(std::uint64_t sum, std::string_view command) {
  return sum * 1000003 + std::hash<std::string_view>{}(command);
}

std::uint64_t sum_in(const storage::checkpoint_record& checkpoint) {
  return checkpoint.state.empty() ? 0 : std::stoull(checkpoint.state);
}

} // namespace

void toy_replica::start() {
  if (core) return;
  const toy_options& options = group_.options;
  core_setup setup;
  setup.group = options.group;
  setup.self = node_id{number_};
  setup.start = start_ = incarnation{group_.below(UINT64_MAX) + 1};
  setup.has_log = options.has_log;
  setup.keeps_votes = options.keeps_votes;
  synced_.reset();
  setup.stored = disk.load();
  setup.first.is_in_doubt = was_wiped_ || number_ > options.voters;
  if (!setup.first.is_in_doubt) {
    for (unsigned n = 1; n <= options.voters; ++n)
      setup.first.members.voters.push_back(node_id{n});
  } else if (!options.has_log && group_.checker.members.contains(setup.self)) {
    setup.first.members = group_.checker.members;
  }
  setup.preferred_leader = node_id{options.preferred};
  setup.load = [this](node_id) { return group_.options.load; };
  setup.is_up = [this](node_id node) { return sees_up.at(value(node)); };
  setup.rules = options.rules;
  setup.limits = options.limits;
  setup.budgets.memory = std::make_shared<memory_budget>(options.catchup);
  sees_up.fill(true);
  group_.trace("start " + std::to_string(number_));
  core = std::make_unique<raft_core>(std::move(setup), group_.time);
  core->want_lazy(options.is_lazy);
  core->set_short_of_cpu(options.is_short_of_cpu);
  sum = sum_in(log().checkpoint());
  checked_ = log().committed();
  was_in_doubt_ = log().is_in_doubt();
  group_.on_topology();
  turn();
}

void toy_replica::crash(std::size_t kept) {
  if (!core) return;
  group_.trace("crash " + std::to_string(number_));
  for (std::size_t i = 0; i < std::min(kept, writes_.size()); ++i)
    store(writes_[i]);
  if (kept < writes_.size()) group_.checker.count(toy_path::lost_write);
  if (!group_.options.has_log) has_lost_data = was_wiped_ = true;
  core.reset();
  start_ = {};
  writes_.clear();
  deferred_.clear();
  proposals_.clear();
  reads_.clear();
  led_term_ = {};
  armed_ = never;
  is_syncing_ = is_paused = holds_disk = holds_commands = false;
  group_.on_topology();
}

void toy_replica::store(const storage::log_write& write) {
  if (!write.is_lazy) synced_.reset();
  else if (!synced_) synced_ = disk;
  disk.apply(write);
}

void toy_replica::lose_lazy_writes() {
  if (!synced_) return;
  disk = *synced_;
  synced_.reset();
  has_lost_data = true;
  group_.checker.count(toy_path::lost_lazy_write);
}

void toy_replica::sync_lazy_writes() {
  synced_.reset();
  if (core) core->on_synced();
}

void toy_replica::stop() {
  if (!core) return;
  for (const addressed_message& last : core->stop())
    group_.send(number_, last);
  crash(SIZE_MAX);
}

void toy_replica::wipe() {
  crash();
  group_.trace("wipe " + std::to_string(number_));
  disk = {};
  has_lost_data = was_wiped_ = true;
}

void toy_replica::later(core_time delay, std::function<void()> what) {
  if (!core) return;
  group_.after(delay, [this, of = start_, what = std::move(what)] {
    if (of != start_) return;
    if (is_paused) return deferred_.push_back(what);
    what();
    turn();
  });
}

// One turn takes all that has waited.
void toy_replica::resume() {
  if (!std::exchange(is_paused, false)) return;
  for (const auto& what : std::exchange(deferred_, {}))
    what();
  turn();
  group_.on_topology();
}

void toy_replica::receive(unsigned from, const raft_message& message) {
  if (!core) return;
  if (is_paused) return deferred_.push_back([this, from, message] { receive(from, message); });
  const std::uint64_t cuts = log().cuts();
  // A member that has forgotten its term may hear a leader from before its checkpoint.
  demand(core->on_message(node_id{from}, message, group_.time) || log().is_in_doubt(),
         "a member's message counts as malformed");
  if (log().cuts() != cuts) group_.checker.count(toy_path::replaced_entries);
  if (core->is_leader() || group_.below(4) != 0) return turn();
  later(group_.up_to(200us), [] {}); // more may join this turn
}

void toy_replica::turn() {
  if (!core || is_paused) return;
  carry_out(core->flush(group_.time));
  demand(core->deadline() > group_.time, "the deadline has passed already");
  observe();
  answer_clients();
  apply();
  ask_for_transfer();
  arm();
}

void toy_replica::arm() {
  const bool has_work = core->waits_for_flush() && !holds_commands;
  const core_time due = has_work ? std::min(group_.time + 1ms, core->deadline()) : core->deadline();
  if (due >= armed_) return;
  armed_ = due;
  later(due - group_.time, [this, due] {
    if (armed_ == due) armed_ = never;
  });
}

void toy_replica::carry_out(core_effects effects) {
  toy_checker& checker = group_.checker;
  for (const addressed_message& what : effects.messages) {
    const auto& body = what.message.body;
    const auto* answer = std::get_if<append_answer>(&body);
    const auto* request = std::get_if<vote_request>(&body);
    if (answer != nullptr && answer->refusal) checker.count(toy_path::refusal);
    if (answer != nullptr && answer->acked < std::min(answer->matched, log().durable())
        && holds_commands)
      checker.count(toy_path::slow_owner);
    if (const auto* vote = std::get_if<vote_answer>(&body);
        vote != nullptr && vote->is_granted && !what.message.is_in_doubt && log().is_in_doubt())
      checker.count(toy_path::vouched_vote);
    if (request != nullptr && request->is_forced) checker.count(toy_path::hand_over);
    if (std::holds_alternative<resignation>(body)) checker.count(toy_path::resignation);
    if (group_.below(4000) < group_.options.loss) core->on_unsent(what, group_.time);
    else group_.send(number_, what);
  }
  for (storage::log_write& write : effects.writes)
    writes_.push_back(std::move(write));
  sync_next();
  for (const read_order& order : effects.reads)
    order_read(order);
}

void toy_replica::sync_next() {
  if (writes_.empty() || holds_disk || std::exchange(is_syncing_, true)) return;
  const core_time least = group_.options.least_sync;
  later(least + group_.up_to(group_.options.sync - least),
        [this, count = 1 + group_.below(2 * writes_.size())] {
          is_syncing_ = false;
          for (std::size_t i = 0; i < count && !writes_.empty() && !holds_disk; ++i) {
            store(writes_.front());
            writes_.pop_front();
            core->on_written();
          }
        });
}

void toy_replica::release_disk() {
  holds_disk = false;
  turn();
}

void toy_replica::order_read(const read_order& order) {
  group_.checker.count(order.reader == node_id{} ? toy_path::read_for_owner
                                                 : toy_path::read_for_follower);
  const auto entries = disk.read(order.from, order.most_bytes);
  if (entries.empty()) group_.checker.count(toy_path::dropped_entries);
  later(group_.up_to(std::min<core_time>(group_.options.sync, 5ms)), [this, order, entries] {
    demand(core->on_read(order, entries), "the log lacks an entry behind the checkpoint");
  });
}

void toy_replica::observe() {
  toy_checker& checker = group_.checker;
  // A leader sends and commits nothing before its own vote is durable.
  if (core->is_leader() && log().has_kept_promises()) checker.on_leader(log(), start_);
  checker.on_commit(log(), std::exchange(checked_, log().committed()));
  if (log().is_in_doubt()) return;
  if (std::exchange(was_in_doubt_, false)) checker.count(toy_path::end_of_doubt);
  has_lost_data = false;
}

void toy_replica::answer_clients() {
  const term_number led = core->is_leader() ? log().term() : term_number{};
  if (std::exchange(led_term_, led) != led) {
    reads_.clear();
    if (std::exchange(proposals_, {}).empty()) return;
    group_.checker.count(toy_path::rewind);
    core->rewind();
    sum = sum_in(log().checkpoint());
  }
  std::erase_if(proposals_, [&](const proposal& p) {
    if (p.at.index <= log().committed()) group_.checker.on_applied(p.at.index, p.sum);
    return p.at.index <= log().committed();
  });
  std::erase_if(reads_, [&](const waiting_read& read) {
    if (read.round > core->confirmed_round()) return false;
    demand(read.is_fresh, "a read has missed an answered write");
    group_.checker.count(toy_path::confirmed_read);
    ++confirmed_reads;
    return true;
  });
}

void toy_replica::apply() {
  if (holds_commands) return;
  while (const log_entry* command = core->next_command()) {
    sum = sum_with(sum, *command->body);
    group_.checker.on_applied(command->at.index, sum);
    core->pop_command();
  }
}

bool toy_replica::publish(std::size_t bytes, bool is_applied) {
  if (!core || is_paused || !core->may_serve()) return false;
  std::string command = std::to_string(group_.below(1000000));
  command.resize(bytes, '.');
  if (is_applied) {
    sum = sum_with(sum, command);
    proposals_.push_back(
        {core->propose_applied(std::move(command), group_.options.publishes), sum});
  } else {
    core->propose(std::move(command));
  }
  turn();
  return true;
}

bool toy_replica::read() {
  if (!core || is_paused || !core->may_serve()) return false;
  reads_.push_back({core->begin_round(), core->applied().index >= group_.checker.last_answered()});
  turn();
  return true;
}

void toy_replica::checkpoint() {
  if (!core || is_paused || log().checkpoint().is_receiving
      || core->applied().index > log().storable())
    return;
  core->checkpoint(core->applied(), std::to_string(sum), false);
  turn();
}

void toy_replica::ask_for_transfer() {
  const auto leader = static_cast<unsigned>(value(core->leader()));
  if (has_whole_state && leader == 0 && core->is_receiving()) {
    // Its log may be the only one that can win.
    const storage::checkpoint_record own = log().checkpoint();
    demand(core->install(own.at, own.members, own.state, group_.time), "the checkpoint is refused");
    sum = sum_in(own);
    later(0ms, [] {});
  }
  if (!core->needs_transfer() || leader == 0 || holds_transfer || group_.time < next_ask_) return;
  next_ask_ = group_.time + 100ms;
  later(100ms, [] {});
  core->begin_receiving();
  later(0ms, [] {});
  if (!core->is_receiving() || group_.is_cut.at(number_).at(leader)) return;
  sum = 0xbad;
  toy_replica& source = group_[leader];
  source.later(group_.up_to(group_.options.delay),
               [this, &source, of = start_] { source.send_state(*this, of); });
}

void toy_replica::send_state(toy_replica& to, incarnation of) const {
  if (to.start_ != of || !core->is_leader()) return;
  const log_position at = log().tail().position(std::min(core->applied().index, log().committed()));
  group_.trace("state of " + std::to_string(number_) + " at " + std::to_string(value(at.index)));
  const std::uint64_t state = group_.checker.sum_at(at.index);
  to.later(group_.up_to(20 * group_.options.delay),
           [&to, at, state, members = log().history().at(at.index)] {
             if (!to.core->is_receiving()
                 || !to.core->install(at, members, std::to_string(state), to.group_.time))
               return;
             to.group_.trace("install " + std::to_string(to.number_) + " at "
                             + std::to_string(value(at.index)));
             to.sum = state;
             to.group_.checker.count(toy_path::transfer);
             if (to.log().last().index > at.index)
               to.group_.checker.count(toy_path::transfer_before_last);
           });
}

} // namespace troupe::raft::toy
