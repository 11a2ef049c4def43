// The seeds of a toy group, and a script for each safety rule that seeds rarely need. Each script
// holds with all rules and fails without its own.
#include <algorithm>
#include <array>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "test/catch.hpp"
#include "test/sim/seed_search.hpp"
#include "test/sim/toy_scenario.hpp"

namespace troupe::raft::toy {
namespace {

/// Node 1 runs, and the script speaks for all others.
struct puppets : toy_group {
  explicit puppets(const safety_rules& rules, unsigned voters = 3, bool has_log = true)
      : toy_group({.voters = voters,
                   .has_log = has_log,
                   .rules = rules,
                   .noticing = 100000h,
                   .keeps_votes = !has_log}) {
    passes = [this](unsigned, unsigned, const raft_message& message) {
      said.push_back(message);
      return false;
    };
    one.start();
    run(5ms);
  }

  template <class Body>
  void tell(unsigned from, std::uint64_t term, Body body, bool is_in_doubt = false) {
    const incarnation sender{from + (is_in_doubt ? 100U : 0U)};
    one.receive(from, {term_number{term}, sender, is_in_doubt, std::move(body)});
    run(5ms);
  }
  /// Commands with these terms follow `previous`.
  void append(unsigned from, std::uint64_t term, log_position previous,
              std::initializer_list<unsigned> terms) {
    append_request request;
    request.previous = previous;
    request.last = previous.index;
    for (const unsigned each : terms) {
      request.last = request.last + 1;
      request.entries.push_back({{request.last, term_number{each}},
                                 entry_kind::command,
                                 std::make_shared<std::string>("x")});
    }
    tell(from, term, request);
  }
  void ack(unsigned from, log_index index, bool is_in_doubt = false, std::uint64_t round = 0) {
    tell(from, term(), append_answer{start(), index, index, {}, round, false, {}}, is_in_doubt);
  }
  void grant(unsigned from, bool is_in_doubt = false) {
    tell(from, term(), vote_answer{start(), one.log().term(), true, true}, is_in_doubt);
    tell(from, term(), vote_answer{start(), one.log().term(), false, true}, is_in_doubt);
  }
  /// Waits for a pre-vote of node 1.
  void await_campaign() {
    for (said.clear(); last<vote_request>() == nullptr;)
      run(5ms);
  }
  void elect() {
    await_campaign();
    grant(2);
    invariant(one.core->is_leader());
  }
  void restart() {
    one.crash();
    one.start();
    run(5ms);
  }
  /// Returns whether node 1 grants that candidate a vote that counts as sound.
  bool vouches_for(unsigned from, std::uint64_t last_term) {
    said.clear();
    tell(from, 9, vote_request{{log_index{1}, term_number{last_term}}, false, true});
    return std::ranges::any_of(said, [](const raft_message& message) {
      const auto* vote = std::get_if<vote_answer>(&message.body);
      return vote != nullptr && vote->is_granted && !message.is_in_doubt;
    });
  }

  template <class Body>
  const Body* last() const {
    for (auto message = said.rbegin(); message != said.rend(); ++message)
      if (const auto* body = std::get_if<Body>(&message->body)) return body;
    return nullptr;
  }
  incarnation start() const { return one.core->note({}, {}).message.sender; }
  std::uint64_t term() const { return value(one.log().term()); }
  log_index end() const { return one.log().last().index; }

  toy_replica& one = (*this)[1];
  std::vector<raft_message> said;
};

void vote_waits_for_its_write(const safety_rules& rules) {
  puppets p{rules};
  p.one.holds_disk = true;
  p.tell(2, 1, vote_request{});
  demand(p.last<vote_answer>() == nullptr, "a vote has left before its write");
  p.one.release_disk();
  p.run(5ms);
  invariant(p.last<vote_answer>() != nullptr && p.last<vote_answer>()->is_granted);
}

void old_write_vouches_for_no_new_entry(const safety_rules& rules) {
  puppets p{rules};
  p.append(2, 1, {}, {1});
  p.one.holds_disk = true;
  p.append(2, 1, p.one.log().last(), {1});
  p.append(3, 2, {log_index{1}, term_number{1}}, {2});
  p.one.core->on_written();
  demand(p.one.log().durable() == log_index{1}, "a replaced entry counts as durable");
}

// Node 3 has another entry of term 2 at index 1, and can still win with the vote of node 2.
void figure_8(const safety_rules& rules) {
  puppets p{rules};
  p.append(2, 1, {}, {1});
  p.tell(3, 2, vote_request{{}, false, true});
  p.elect();
  p.ack(2, log_index{1});
  p.tell(3, 4, vote_request{{log_index{1}, term_number{2}}, false, true});
  p.append(3, 4, {}, {2, 4});
  invariant(p.one.log().last().term == term_number{4});
}

void deposed_leader_confirms_no_read(const safety_rules& rules) {
  toy_group group{{.rules = rules}};
  group.start_voters();
  group.options.noticing = 100000h;
  group.passes = [](unsigned from, unsigned to, const raft_message&) {
    return from != 1 && to != 1;
  };
  group[1].is_paused = true;
  group.run(5s);
  invariant(group[group.leader()].publish());
  group.run(50ms);
  group[1].resume();
  invariant(group[1].read());
  group.run(50ms);
}

// Else two leaders could each change the same members, with quorums that do not meet.
void change_waits_for_the_term(const safety_rules& rules) {
  puppets p{rules};
  p.elect();
  p.one.core->want_voters(ids({1, 2}));
  p.run(200ms);
  demand(p.one.log().members().voters.size() == 3, "the members have changed before a commit");
  p.ack(2, p.end());
  invariant(p.one.log().members() == membership{ids({1, 2}), ids({3})});
}

// Two of the voters 1, 2 and 3 would commit beside the majority 3, 4 and 5.
void change_waits_for_the_last_one(const safety_rules& rules) {
  puppets p{rules, 5};
  p.await_campaign();
  p.grant(2);
  p.grant(3);
  p.grant(2);
  p.ack(2, p.end());
  p.ack(3, p.end());
  p.one.core->want_voters(ids({1, 2, 3}));
  p.one.turn();
  p.ack(4, p.end());
  invariant(!p.one.log().members().is_voter(node_id{4}));
  demand(p.one.log().members().is_voter(node_id{5}), "two changes are under way");
}

void doubtful_ack_makes_no_majority(const safety_rules& rules) {
  puppets p{rules};
  p.elect();
  p.ack(2, p.end(), true);
  p.ack(2, p.end(), true);
  demand(p.one.log().committed() == log_index{}, "an ack in doubt has made a majority");
  p.ack(3, p.end());
  invariant(p.one.log().committed() == p.end());
}

// The others may have elected another leader with the vote that node 2 has forgotten.
void stale_leader_ends_no_doubt(const safety_rules& rules) {
  toy_group group{{.rules = rules}};
  group.start_voters();
  group.passes = [](unsigned from, unsigned to, const raft_message&) {
    return from != 3 && to != 3;
  };
  group[2].wipe();
  group[2].start();
  group.run(1s);
  demand(group[2].log().is_in_doubt(), "a doubt has ended without a quorum");
  group.passes = nullptr;
  group.run(2s);
  invariant(!group[2].log().is_in_doubt());
}

void forgetful_candidate_gets_no_second_vote(const safety_rules& rules) {
  puppets p{rules};
  const vote_request request{{log_index{1}, term_number{1}}};
  p.tell(2, 2, request);
  invariant(p.last<vote_answer>()->is_granted);
  p.tell(2, 2, request, true);
  demand(!p.last<vote_answer>()->is_granted, "two incarnations have the vote of one term");
}

// Nodes 2 and 3 have not heard of the demotion. They may have gone on, before node 2 was wiped.
void pair_needs_its_learner(const safety_rules& rules) {
  puppets p{rules};
  p.elect();
  p.ack(2, p.end());
  p.one.core->want_voters(ids({1, 2}));
  p.one.turn();
  const log_index before = p.one.log().committed();
  p.ack(2, {}, true);
  p.ack(2, p.end(), true);
  demand(p.one.log().committed() == before, "two of three have committed, one in doubt");
  p.one.crash();
  p.one.start();
  p.await_campaign();
  p.grant(2, true);
  demand(!p.one.core->is_leader(), "two of three have elected, one in doubt");
  p.grant(3);
  p.grant(2, true);
  invariant(p.one.core->is_leader());
}

void one_of_two_hears_of_its_demotion(const safety_rules& rules) {
  puppets p{rules, 2};
  p.elect();
  p.ack(2, p.end());
  const log_index before = p.one.log().committed();
  p.one.core->want_voters(ids({1}));
  p.one.turn();
  p.run(100ms);
  invariant(p.one.log().members().voters == ids({1}));
  demand(p.one.log().committed() == before, "one of two voters has demoted the other alone");
  p.ack(2, before + 1);
  p.run(100ms);
  invariant(p.one.log().members() == membership{ids({1}), {}});
  invariant(p.one.log().committed() == p.end());
}

// Node 1 has missed that the group moved to node 4, and that 2 and 3 have joined again, empty.
void former_voters_need_the_present_ones(const safety_rules& rules) {
  puppets p{rules};
  p.await_campaign();
  for (const bool is_pre : {true, false}) {
    const std::uint64_t term = p.term();
    for (const unsigned from : {2U, 3U})
      p.tell(from, term, vote_answer{p.start(), term_number{term}, is_pre, true, ids({1, 2, 3, 4})},
             true);
    demand(p.term() == term && !p.one.core->is_leader(),
           "empty replicas have elected a member that lags");
    p.tell(4, term, vote_answer{p.start(), term_number{term}, is_pre, true});
  }
  invariant(p.one.core->is_leader());
}

void doubtful_candidate_needs_a_longer_log(const safety_rules& rules) {
  const auto is_granted = [&](log_index last, bool is_in_doubt) {
    puppets p{rules};
    p.append(2, 1, {}, {1});
    p.tell(3, 2, vote_request{{last, term_number{1}}, false, true}, is_in_doubt);
    return p.last<vote_answer>()->is_granted;
  };
  invariant(is_granted(log_index{1}, false));
  demand(!is_granted(log_index{1}, true), "a log in doubt has won against an equal, sound one");
  invariant(is_granted(log_index{2}, true));
}

void stand_in_ends_with_the_next_entry(const safety_rules& rules) {
  const auto writes_after = [&](bool wins) {
    core_setup setup;
    setup.self = node_id{1};
    setup.start = incarnation{1};
    setup.first.members.voters = {node_id{1}};
    if (!wins) setup.first.members.voters.push_back(node_id{2});
    setup.is_up = [](node_id) { return true; };
    setup.rules = rules;
    raft_core core{setup, {}};
    const log_position files{log_index{7}, term_number{1}};
    core.stand_in(files, {}, {});
    append_request append;
    append.previous = files;
    append.last = files.index + 1;
    append.entries.push_back({{append.last, term_number{2}}, entry_kind::empty, nullptr});
    if (!wins) core.on_message(node_id{2}, {term_number{2}, incarnation{2}, false, append}, {});
    return core.flush({}).writes;
  };
  const storage::log_write own = writes_after(true).back(), other = writes_after(false).back();
  invariant(own.entries.size() == 1);
  invariant(own.checkpoint && !own.checkpoint->stands_in && !own.checkpoint->is_receiving);
  demand(other.entries.empty(), "a stand-in follows another leader without a transfer");
  invariant(other.checkpoint && other.checkpoint->is_receiving);
}

void lost_lazy_write_makes_no_majority(const safety_rules& rules) {
  toy_group group({.rules = rules, .is_lazy = true});
  group.start_voters();
  group.passes = [](unsigned, unsigned to, const raft_message&) { return to != 3; };
  invariant(group[1].publish());
  group.run(10ms);
  group[2].crash();
  group[2].lose_lazy_writes();
  group.passes = nullptr;
  group.connect_only({2, 3});
  group[2].start();
  group.run(5s);
  group.heal();
  group.run(5s);
  demand(group[3].sum == group.checker.last_sum() && group[3].sum != 0, "a write is lost");
}

// Node 3 may have committed entries of term 2 with node 1.
void recalled_term_refuses_an_older_leader(const safety_rules& rules) {
  puppets p{rules, 3, false};
  p.append(3, 2, {}, {2});
  p.restart();
  p.said.clear();
  p.append(2, 1, {}, {1});
  demand(p.last<append_answer>() == nullptr, "a restarted member follows a deposed leader");
}

// Node 2 has lost the election of term 2, and has only the first entry of its winner.
void loser_gets_no_sound_vote(const safety_rules& rules) {
  puppets p{rules, 3, false};
  p.tell(2, 2, vote_request{{}, false, true});
  p.append(3, 2, {}, {2, 2});
  p.restart();
  demand(!p.vouches_for(2, 2), "a candidate passes for the leader of its term");
}

void sound_vote_needs_all_forgotten_entries(const safety_rules& rules) {
  const auto is_sound = [&](unsigned candidate, std::uint64_t last_term) {
    puppets p{rules, 3, false};
    p.append(3, 2, {}, {2, 2});
    p.restart();
    return p.vouches_for(candidate, last_term);
  };
  invariant(is_sound(3, 2) && is_sound(2, 3));
  demand(!is_sound(2, 2) && !is_sound(3, 1), "a vote counts for a log that may lack a commit");
}

void wiped_member_recalls_no_vote(const safety_rules& rules) {
  puppets p{rules, 3, false};
  p.append(2, 5, {}, {5});
  p.one.wipe();
  p.restart();
  p.append(3, 2, {}, {2});
  p.restart();
  demand(!p.vouches_for(3, 2), "a record that lacks a term counts");
}

using rule_switch = bool safety_rules::*;

constexpr std::array<std::pair<rule_switch, void (*)(const safety_rules&)>, 19> rule_scripts{{
    {&safety_rules::syncs_before_vote, vote_waits_for_its_write},
    {&safety_rules::cuts_pending_writes, old_write_vouches_for_no_new_entry},
    {&safety_rules::commits_own_term, figure_8},
    {&safety_rules::confirms_rounds, deposed_leader_confirms_no_read},
    {&safety_rules::changes_when_established, change_waits_for_the_term},
    {&safety_rules::changes_singly, change_waits_for_the_last_one},
    {&safety_rules::doubts_acks, doubtful_ack_makes_no_majority},
    {&safety_rules::doubt_needs_entry, stale_leader_ends_no_doubt},
    {&safety_rules::votes_name_incarnation, forgetful_candidate_gets_no_second_vote},
    {&safety_rules::asks_learners, pair_needs_its_learner},
    {&safety_rules::asks_holders, former_voters_need_the_present_ones},
    {&safety_rules::demotes_pair_by_ack, one_of_two_hears_of_its_demotion},
    {&safety_rules::prefers_sound_log, doubtful_candidate_needs_a_longer_log},
    {&safety_rules::doubts_lazy_log, lost_lazy_write_makes_no_majority},
    {&safety_rules::replaces_stand_in, stand_in_ends_with_the_next_entry},
    {&safety_rules::recalls_term, recalled_term_refuses_an_older_leader},
    {&safety_rules::records_leader, loser_gets_no_sound_vote},
    {&safety_rules::vouches_by_term, sound_vote_needs_all_forgotten_entries},
    {&safety_rules::doubts_partial_votes, wiped_member_recalls_no_vote},
}};
constexpr std::array rules_of_seeds{
    &safety_rules::votes_once,         &safety_rules::votes_by_log,
    &safety_rules::syncs_before_ack,   &safety_rules::checks_previous_term,
    &safety_rules::doubts_votes,       &safety_rules::forgets_progress,
    &safety_rules::doubts_own_members, &safety_rules::install_keeps_entries};
static_assert(rule_scripts.size() + rules_of_seeds.size() == sizeof(safety_rules));

safety_rules all_rules_but(rule_switch rule) {
  safety_rules rules;
  rules.*rule = false;
  return rules;
}

} // namespace

TEST_CASE("raft group: all properties hold under random faults", "[raft]") {
  const test::seed_search search{"RAFT", 1500}; // a tenth of them may miss a rare path
  decltype(toy_outcome::paths) paths{};
  for (std::uint64_t seed = search.first; seed <= search.last; ++seed) {
    const toy_outcome outcome = run_toy_seed(seed, {}, search.only != 0);
    if (!outcome.fault.empty()) FAIL(outcome.fault << "; for a trace set RAFT_SEED=" << seed);
    for (std::size_t i = 0; i < paths.size(); ++i)
      paths.at(i) += outcome.paths.at(i);
  }
  for (std::size_t i = 0; i < paths.size() && search.is_whole(); ++i) {
    INFO("how often " << toy_path_names.at(i));
    CHECK(paths.at(i) > 0);
  }
}

TEST_CASE("raft group: each script holds, and fails without its safety rule", "[raft]") {
  for (std::size_t i = 0; i < rule_scripts.size(); ++i) {
    INFO("script " << i);
    CHECK_NOTHROW(rule_scripts.at(i).second({}));
    CHECK_THROWS_AS(rule_scripts.at(i).second(all_rules_but(rule_scripts.at(i).first)),
                    toy_violation);
  }
}

TEST_CASE("raft group: a seed fails without any one of the other safety rules",
          "[raft][thorough]") {
  for (std::size_t i = 0; i < rules_of_seeds.size(); ++i) {
    std::uint64_t seed = 1;
    while (seed < 1500 && run_toy_seed(seed, all_rules_but(rules_of_seeds.at(i))).fault.empty())
      ++seed;
    INFO("rule " << i << ", seed " << seed);
    CHECK(seed < 1500);
    CHECK(run_toy_seed(seed).fault.empty());
  }
}

TEST_CASE("raft group: absurd messages are refused and strangers ignored", "[raft]") {
  puppets p{{}};
  p.elect();
  p.ack(2, p.end());
  raft_core& core = *p.one.core;
  const auto takes = [&](unsigned from, std::uint64_t term, auto body) {
    return core.on_message(node_id{from}, {term_number{term}, incarnation{from}, false, body},
                           p.time);
  };
  append_request conflict;
  conflict.last = log_index{1};
  conflict.entries = {{{log_index{1}, term_number{2}}, entry_kind::empty, nullptr}};
  CHECK_FALSE(takes(2, 2, conflict));
  CHECK_FALSE(takes(2, 1, append_request{}));
  CHECK_FALSE(takes(2, std::uint64_t{1} << 53, hello{}));
  CHECK_FALSE(takes(2, 1, append_answer{p.start(), log_index{9}, log_index{9}, {}, 0, false, {}}));
  CHECK_FALSE(takes(2, 1, append_answer{p.start(), {}, {}, {}, 5, false, {}}));
  CHECK(takes(6, 9, append_request{}));
  CHECK(takes(6, 9, hello{}));
  CHECK(takes(6, 9, vote_request{{log_index{9}, term_number{9}}, false, true}));
  CHECK(takes(3, 9, vote_request{{log_index{9}, term_number{9}}, false, false}));
  CHECK(core.is_leader());
  CHECK(p.term() == 1);
}

TEST_CASE("raft group: an absurd transfer, wish or command changes nothing", "[raft]") {
  toy_group group{{.limits = {.entry = 100}}};
  group.start_voters();
  raft_core& follower = *group[2].core;
  const log_position at = follower.log().last();
  for (const membership& members : {membership{ids({1, 2, 2}), {}},
                                    {ids({0, 1, 2}), {}},
                                    {ids({1, 2}), ids({2})},
                                    {{}, ids({2})}})
    CHECK_FALSE(follower.install(at, members, {}, group.time));
  for (const log_position beyond :
       {log_position{log_index{UINT64_MAX}, at.term}, {at.index + 1, term_number{UINT64_MAX}}})
    CHECK_FALSE(follower.install(beyond, {ids({1, 2, 3}), {}}, {}, group.time));

  raft_core& leader = *group[1].core;
  std::vector<node_id> crowd;
  while (crowd.size() <= most_members)
    crowd.push_back(node_id{crowd.size() + 1});
  CHECK_FALSE(leader.want_voters(crowd));
  CHECK_FALSE(leader.want_voters(ids({0, 1})));
  CHECK_THROWS_AS(leader.propose_applied(std::string(101, 'x')), std::length_error);
  REQUIRE(group[1].publish(100));
  group.run(50ms);
  CHECK(follower.applied().index == at.index + 1);
}

} // namespace troupe::raft::toy
