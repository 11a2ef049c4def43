#include "test/sim/toy_scenario.hpp"

#include <algorithm>
#include <array>
#include <exception>

namespace troupe::raft::toy {
namespace {

enum class toy_fault : std::uint8_t {
  crash,
  restart,
  power_cut,
  stop,
  wipe,
  damage,
  doubt_all,
  isolate,
  cut_one_way,
  heal,
  pause,
  hold_disk,
  hold_commands,
  change_voters,
  hand_over,
  begin_receiving,
  count
};

class toy_scenario {
public:
  toy_scenario(std::uint64_t seed, const safety_rules& rules, bool is_traced)
      : group_(draw_options(seed), seed) {
    group_.options.rules = rules;
    group_.options.is_traced = is_traced;
    // A seed that leaves out some faults finds more with the others.
    while (faults_.size() < 8)
      faults_.push_back(
          static_cast<toy_fault>(group_.below(static_cast<unsigned>(toy_fault::count))));
    faults_.push_back(toy_fault::heal);
  }

  void run() {
    for (unsigned n = 1; n <= toy_nodes; ++n)
      group_.after(group_.up_to(100ms), [this, n] { group_[n].start(); });
    const core_time pace = group_.below(2) == 0 ? 30ms : 120ms;
    for (int step = 0; step < 150; ++step) {
      group_.run(group_.up_to(group_.below(4) == 0 ? 2ms : pace));
      if (group_.below(4) == 0) inject(faults_[group_.below(faults_.size())]);
      else work();
    }
    settle();
  }

  const toy_checker& checker() const { return group_.checker; }

private:
  static toy_options draw_options(std::uint64_t seed) {
    test::event_queue dice{~seed};
    const auto one_of = [&](auto... choices) {
      return std::array{choices...}.at(dice.below(sizeof...(choices)));
    };
    toy_options options;
    options.voters = one_of(1U, 2U, 3U, 3U, 3U, 4U, 5U);
    options.preferred = one_of(0U, 1U, options.voters);
    options.has_log = dice.below(6) != 0;
    options.uses_codec = dice.below(8) == 0;
    options.limits = {one_of(1U, 300U), one_of(200U, 2000U), one_of(0U, 1000U), one_of(300U, 3000U),
                      one_of(2500U, 9000U)};
    if (options.limits.kept == 0) options.catchup = 500;
    options.delay = one_of(1ms, 5ms, 30ms);
    options.sync = one_of(1ms, 10ms, 80ms);
    options.noticing = one_of(2ms, 50ms, 1500ms);
    options.loss = one_of(0U, 10U, 150U);
    options.repeats = one_of(0U, 50U);
    options.stragglers = one_of(0U, 20U, 150U);
    options.is_lazy = dice.below(4) == 0;
    options.is_short_of_cpu = dice.below(2) == 0;
    options.keeps_votes = !options.has_log && dice.below(4) != 0;
    return options;
  }

  /// The leader half of the time, else mostly a voter.
  unsigned pick() {
    if (const unsigned leader = group_.leader(); leader != 0 && group_.below(2) == 0) return leader;
    const auto& voters = group_.checker.members.voters;
    if (group_.below(8) == 0) return 1 + static_cast<unsigned>(group_.below(toy_nodes));
    return static_cast<unsigned>(value(voters[group_.below(voters.size())]));
  }

  void work() {
    for (unsigned n = 1; n <= toy_nodes; ++n) {
      toy_replica& replica = group_[n];
      if (group_.below(3) == 0) replica.read();
      for (auto left = group_.below(3); left > 0; --left)
        replica.publish(8 + group_.below(group_.below(8) == 0 ? 900 : 50), group_.below(5) != 0);
      if (group_.below(12) == 0) replica.checkpoint();
      if (group_.below(12) != 0) continue;
      replica.sync_lazy_writes();
      replica.disk.retire();
    }
    tell_wish();
  }

  void tell_wish() {
    for (unsigned n = 1; n <= toy_nodes; ++n)
      if (group_[n].core && !group_[n].is_paused && group_[n].core->want_voters(wanted_))
        group_[n].turn();
  }

  /// The fault model: a minority of each set of voters that a node goes by or that has made the
  /// last commit, or one of two that are both still members.
  bool may_lose_data(unsigned victim) {
    const auto survives = [&](const membership& members) {
      const auto lost = std::ranges::count_if(members.voters, [&](node_id n) {
        const toy_replica& replica = group_[static_cast<unsigned>(value(n))];
        return value(n) == victim || replica.has_lost_data || is_receiving(replica);
      });
      const auto size = std::ssize(members.voters);
      const bool is_current_pair = size == 2 && group_.checker.members.contains(members.voters[0])
                                   && group_.checker.members.contains(members.voters[1]);
      return lost <= (is_current_pair ? 1 : (size - 1) / 2);
    };
    for (unsigned n = 1; n <= toy_nodes; ++n) {
      if (group_[n].core && !survives(group_[n].log().members())) return false;
      if (!survives(group_[n].disk.newest_members.value_or(membership{}))) return false;
    }
    return survives(group_.checker.members) && survives(group_.checker.committers);
  }

  static bool is_receiving(const toy_replica& replica) {
    return (replica.core && replica.core->needs_transfer())
           || (replica.disk.checkpoint && replica.disk.checkpoint->is_receiving);
  }

  void bring_down(unsigned n, toy_fault how) {
    const bool loses =
        how == toy_fault::wipe || how == toy_fault::damage || !group_.options.has_log;
    if (loses && !may_lose_data(n)) return;
    toy_replica& replica = group_[n];
    if (how == toy_fault::stop && !replica.is_paused) replica.stop();
    const bool may_lose = may_lose_data(n);
    replica.crash(group_.below(2) * group_.below(4));
    if (may_lose) replica.lose_lazy_writes();
    else replica.sync_lazy_writes();
    if (how == toy_fault::wipe) replica.wipe();
    if (how == toy_fault::damage) {
      replica.disk.damage(group_.below(3));
      replica.has_lost_data = true;
    }
    if (how == toy_fault::doubt_all && replica.disk.checkpoint)
      replica.disk.checkpoint->is_in_doubt = true;
    group_.after(group_.up_to(how == toy_fault::crash ? 2s : 20ms),
                 [&replica] { replica.start(); });
  }

  void change_voters() {
    wanted_.clear();
    for (auto left = 1 + group_.below(6); left > 0; --left)
      wanted_.push_back(node_id{1 + group_.below(toy_nodes)});
    std::ranges::sort(wanted_);
    wanted_.erase(std::unique(wanted_.begin(), wanted_.end()), wanted_.end());
    tell_wish();
  }

  void inject(toy_fault fault) {
    const unsigned n = pick();
    toy_replica& replica = group_[n];
    const bool runs = replica.core && !replica.is_paused;
    const core_time span = group_.up_to(group_.below(2) == 0 ? 200ms : 1500ms);
    group_.trace("fault " + std::to_string(static_cast<int>(fault)) + " at " + std::to_string(n));
    switch (fault) {
    case toy_fault::power_cut:
    case toy_fault::doubt_all:
      for (unsigned each = 1; each <= toy_nodes; ++each)
        if (group_.below(4) != 0) bring_down(each, fault);
      return;
    case toy_fault::isolate:
      group_.is_cut = {};
      for (unsigned peer = 1; peer <= toy_nodes; ++peer)
        group_.is_cut.at(n).at(peer) = group_.is_cut.at(peer).at(n) = peer != n;
      return group_.on_topology();
    case toy_fault::cut_one_way:
      group_.is_cut.at(n).at(pick()) = true;
      return group_.on_topology();
    case toy_fault::heal:
      return group_.heal();
    case toy_fault::pause:
      replica.is_paused = replica.core != nullptr;
      group_.after(span, [&replica] { replica.resume(); });
      return group_.on_topology();
    case toy_fault::hold_disk:
      replica.holds_disk = true;
      return group_.after(span, [&replica] { replica.release_disk(); });
    case toy_fault::hold_commands:
      replica.holds_commands = true;
      return group_.after(2 * span, [&replica] {
        replica.holds_commands = false;
        replica.turn();
      });
    case toy_fault::change_voters:
      return change_voters();
    case toy_fault::hand_over:
      if (runs) replica.core->hand_over(node_id{group_.below(3)}, group_.time);
      return replica.turn();
    case toy_fault::begin_receiving:
      if (!runs || replica.core->is_leader() || !may_lose_data(n)) return;
      replica.has_whole_state = true;
      replica.core->begin_receiving();
      return replica.turn();
    default:
      return bring_down(n, fault);
    }
  }

  void settle() {
    group_.options.loss = group_.options.repeats = group_.options.stragglers = 0;
    group_.trace("the faults end");
    group_.heal();
    group_.run(10s);
    const unsigned leader = group_.leader();
    demand(leader != 0, "no leader ten seconds after the last fault");
    for (unsigned n = 1; n <= toy_nodes; ++n)
      demand(!group_[leader].log().members().contains(node_id{n}) || group_[n].core->is_current(),
             "a member is not current ten seconds after the last fault");
    for (int i = 0; i < 40 && !wanted_.empty() && group_.checker.members != membership{wanted_, {}};
         ++i) {
      tell_wish();
      group_.run(250ms);
    }
    demand(wanted_.empty() || group_.checker.members == membership{wanted_, {}},
           "the voters are not the wanted ones");
    const log_index answered = group_.checker.last_answered();
    demand(group_.leader() != 0 && group_[group_.leader()].publish(), "the leader does not serve");
    group_.run(1s);
    demand(group_.checker.last_answered() > answered, "a publish gets no answer");
    for (const node_id voter : group_.checker.members.voters)
      demand(group_[static_cast<unsigned>(value(voter))].sum == group_.checker.last_sum(),
             "a voter lacks an answered write");
  }

  toy_group group_;
  std::vector<toy_fault> faults_;
  std::vector<node_id> wanted_;
};

} // namespace

toy_outcome run_toy_seed(std::uint64_t seed, const safety_rules& rules, bool is_traced) {
  toy_scenario scenario{seed, rules, is_traced};
  toy_outcome outcome;
  try {
    scenario.run();
  } catch (const std::exception& violation) {
    outcome.fault = violation.what();
  }
  outcome.paths = scenario.checker().paths;
  return outcome;
}

} // namespace troupe::raft::toy
