#include "actors/raft/leader_role.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "actors/raft/quorum.hpp"
#include "protocol/invariant.hpp"

namespace troupe::raft {
namespace {

constexpr core_time hand_over_patience = std::chrono::seconds{1};
constexpr core_time timeout_now_interval = std::chrono::milliseconds{100};
constexpr core_time longest_gathering = std::chrono::milliseconds{2};
/// No beat leaves meanwhile.
constexpr core_time max_wait_for_commit = group_beat / 4;
/// A reactor's timers have ticks of a millisecond, which could cost more than a faster sync.
constexpr core_time min_sync_for_waits = std::chrono::microseconds{700};

} // namespace

// Until a demotion is committed, its learner and a voter that has since forgotten it may have
// elected another leader. The rest of a pair is no majority either: a learner that is not told
// would have "all voters" as soon as the other one loses its data.
template <class Standing>
std::uint64_t leader_role::reached(const Standing& of) const {
  const member_log& log = context_.log;
  std::uint64_t by_all = reached_by_all(log.members().voters, of);
  for (const node_id learner : log.members().learners)
    if (context_.rules.asks_learners && log.history().at(log.committed()).is_voter(learner))
      by_all = std::min(by_all, of(learner).reached);
  if (log.members().voters.size() == 1 && context_.rules.demotes_pair_by_ack) return by_all;
  return std::max(by_all, reached_by_majority(log.members().voters, of));
}

leader_role::leader_role(member_context& context, std::uint64_t round)
    : context_(context), first_index_(context.log.last().index + 1),
      commit_at_beat_(context.log.committed()), commit_a_beat_ago_(commit_at_beat_), round_(round) {
  track_members();
  context.log.set_stand_in(false); // it has won, so no sound member has a better state
  // The log has to state the members that have elected a leader in doubt.
  if (context.log.is_in_doubt()) append_members(membership{context.log.members()});
  else append(entry_kind::empty, {});
}

const follower_progress* leader_role::find(node_id node) const {
  const auto found = std::ranges::find(followers_, node, &follower_progress::node);
  return found == followers_.end() ? nullptr : &*found;
}

follower_progress* leader_role::find(node_id node) {
  return const_cast<follower_progress*>(std::as_const(*this).find(node));
}

log_position leader_role::append(entry_kind kind, std::string body) {
  const log_position at{context_.log.last().index + 1, context_.log.term()};
  context_.log.append(
      {at, kind, body.empty() ? nullptr : std::make_shared<const std::string>(std::move(body))});
  return at;
}

// An entry that no follower can get would block all later ones, for as long as this member leads.
log_position leader_role::propose(std::string body, std::uint64_t publishes) {
  if (body.size() > context_.limits.entry)
    throw std::length_error("a change of " + std::to_string(body.size())
                            + " bytes is too large to replicate, and is dropped");
  const log_position at = append(entry_kind::command, std::move(body));
  last_command_ = at.index;
  batches_.on_publishes(publishes);
  return at;
}

void leader_role::append_members(const membership& members) {
  context_.log.tell_members(members);
  append(entry_kind::members, encode_members(members));
  track_members();
}

void leader_role::track_members() {
  std::erase_if(followers_, [&](const follower_progress& follower) {
    return !context_.log.members().contains(follower.node());
  });
  context_.for_others([&](node_id node) {
    if (find(node) == nullptr) followers_.emplace_back(node, context_.log.last().index + 1);
  });
}

bool leader_role::is_active_quorum(const std::vector<node_id>& voters,
                                   bool counts_catching_up) const {
  return 0 != reached_by_quorum(voters, [&](node_id node) {
           const follower_progress* follower = find(node);
           if (follower == nullptr) return voter_standing{1, !context_.log.is_in_doubt()};
           return voter_standing{follower->is_active(context_) ? 1U : 0U,
                                 follower->is_sound()
                                     || (counts_catching_up && follower->lacks_doubt_entry())};
         });
}

std::uint64_t leader_role::confirmed_round() const {
  if (!context_.rules.confirms_rounds) return round_;
  return reached([&](node_id node) {
    const follower_progress* follower = find(node);
    if (follower == nullptr) return voter_standing{round_, !context_.log.is_in_doubt()};
    return voter_standing{follower->round(), follower->is_sound()};
  });
}

log_index leader_role::held_by_all() const {
  log_index least = context_.log.last().index;
  for (const follower_progress& follower : followers_)
    if (follower.is_active(context_)) least = std::min(least, follower.acked());
  return least;
}

bool leader_role::has_lagging_voter() const {
  return std::ranges::any_of(followers_, [this](const follower_progress& follower) {
    return (follower.acked() < commit_a_beat_ago_ || follower.is_receiving())
           && context_.log.members().is_voter(follower.node());
  });
}

bool leader_role::is_current(const follower_progress& follower) const {
  return follower.is_following(context_) && follower.acked() >= commit_a_beat_ago_
         && follower.reluctant() < reluctance::hole;
}

core_time leader_role::deadline() const {
  if (gathering_until_ != never) return gathering_until_;
  core_time first = is_handing_over() ? std::min(hand_over_ends_, next_timeout_now_) : never;
  for (const follower_progress& follower : followers_)
    first = std::min(first, follower.deadline());
  return first;
}

bool leader_role::has_wanted_members() const {
  const membership& members = context_.log.members();
  return wanted_.empty() || (wanted_ == members.voters && observers_ == members.learners);
}

// An owner that is reluctant or changes its members looks for a successor at each beat.
bool leader_role::is_idle() const {
  return commit_a_beat_ago_ == context_.log.last().index && !is_handing_over()
         && context_.reluctant == reluctance::none
         && (wanted_.empty() || wanted_ == context_.log.members().voters);
}

bool leader_role::do_all_follow() const {
  return context_.log.members().voters.size() > 1
         && std::ranges::all_of(followers_, [this](const follower_progress& follower) {
              return follower.is_following(context_)
                     && follower.reluctant() <= reluctance::slow_disk;
            });
}

bool leader_role::is_resting() const {
  return is_idle() && std::ranges::all_of(followers_, [this](const follower_progress& follower) {
           return follower.is_resting() || !context_.is_up(follower.node());
         });
}

bool leader_role::on_answer(follower_progress& follower, const raft_message& message,
                            core_time now) {
  const auto& answer = std::get<append_answer>(message.body);
  member_log& log = context_.log;
  if (answer.matched > log.last().index || answer.round > round_) return false;
  follower.on_heard(context_, message);
  follower.on_answer(context_, answer, now);
  // A follower that is receiving can only install a state from its own checkpoint on.
  if (log.tail().holds(answer.committed)) log.commit_through(answer.committed.index);
  return true;
}

void leader_role::on_beat() {
  commit_a_beat_ago_ = std::exchange(commit_at_beat_, context_.log.committed());
  for (follower_progress& follower : followers_)
    if (context_.counts_silence_of(follower.node())) follower.on_beat();
}

void leader_role::beat_now() {
  for (follower_progress& follower : followers_)
    follower.beat_now();
}

void leader_role::hurry(node_id node) {
  follower_progress* follower = find(node);
  if (follower == nullptr || !follower->is_deferred()) return;
  follower->hurry();
  is_hurried_ = true;
}

void leader_role::commit() {
  member_log& log = context_.log;
  const bool trusts_all = !context_.rules.doubts_acks;
  const log_index acked{reached([&](node_id node) {
    const follower_progress* follower = find(node);
    if (follower == nullptr)
      return voter_standing{value(log.durable()), trusts_all || !log.is_in_doubt()};
    return voter_standing{value(follower->acked()), trusts_all || follower->is_sound()};
  })};
  if (acked >= first_index_ || !context_.rules.commits_own_term) log.commit_through(acked);
  if (log.is_in_doubt() && log.writable() >= first_index_) log.end_doubt(first_index_);
}

// The entry repeats the members, so that a sound member's log always has them.
void leader_role::answer_doubts() {
  if (std::ranges::none_of(followers_, &follower_progress::needs_doubt_entry)) return;
  if (context_.rules.doubt_needs_entry) append_members(membership{context_.log.members()});
  for (follower_progress& follower : followers_)
    if (follower.needs_doubt_entry()) follower.set_doubt_entry(context_.log.last().index);
}

bool leader_role::want_voters(std::vector<node_id> voters, std::vector<node_id> observers) {
  for (std::vector<node_id>* nodes : {&voters, &observers}) {
    std::ranges::sort(*nodes);
    nodes->erase(std::unique(nodes->begin(), nodes->end()), nodes->end());
    if (!nodes->empty() && nodes->front() == node_id{}) return false;
  }
  std::erase_if(observers, [&](node_id node) { return std::ranges::binary_search(voters, node); });
  if (voters.size() + observers.size() > most_members
      || (voters == wanted_ && observers == observers_))
    return false;
  wanted_ = std::move(voters);
  observers_ = std::move(observers);
  return true;
}

bool leader_role::promote_learner(membership& members) const {
  const auto ready = std::ranges::find_if(members.learners, [&](node_id node) {
    const follower_progress* learner = find(node);
    return learner != nullptr && is_wanted(node) && is_current(*learner)
           && learner->acked() >= context_.log.history().newest_since();
  });
  if (ready == members.learners.end()) return false;
  members.voters.insert(std::ranges::upper_bound(members.voters, *ready), *ready);
  members.learners.erase(ready);
  return true;
}

// A learner that is not wanted stays until it knows that it is no voter, if it can be told.
membership leader_role::with_wanted_learners() const {
  const membership& members = context_.log.members();
  membership next{members.voters, {}};
  for (const auto* nodes : {&wanted_, &observers_})
    std::ranges::set_difference(*nodes, next.voters, std::back_inserter(next.learners));
  for (const node_id node : members.learners)
    if (const follower_progress* learner = find(node);
        learner != nullptr && std::ranges::count(next.learners, node) == 0
        && learner->is_active(context_) && learner->acked() < context_.log.history().newest_since())
      next.learners.push_back(node);
  std::ranges::sort(next.learners);
  return next;
}

bool leader_role::demote_voter(membership& members) const {
  // The one that goes may have what those that stay are missing.
  for (const follower_progress& follower : followers_)
    if (is_wanted(follower.node()) && follower.is_active(context_)
        && follower.reluctant() >= reluctance::hole)
      return false;
  for (const node_id voter : members.voters) {
    if (voter == context_.self || is_wanted(voter)) continue;
    std::vector<node_id> rest = members.voters;
    std::erase(rest, voter);
    if (!is_active_quorum(rest, false)) continue;
    members.voters = std::move(rest);
    members.learners.insert(std::ranges::upper_bound(members.learners, voter), voter);
    return true;
  }
  return false;
}

// A leader never removes itself: it hands over, and its successor does.
void leader_role::change_members(core_time now) {
  const member_log& log = context_.log;
  const safety_rules& rules = context_.rules;
  if (is_handing_over() || (rules.changes_when_established && !is_established())
      || (rules.changes_singly && log.history().newest_since() > log.committed()))
    return;
  bool must_leave = !log.members().is_voter(context_.self);
  if (!must_leave && !has_wanted_members()) {
    membership next = with_wanted_learners();
    const bool only_observe = std::ranges::includes(observers_, next.learners);
    if (next != log.members() || (only_observe ? demote_voter(next) : promote_learner(next)))
      return append_members(next);
    must_leave = only_observe && !is_wanted(context_.self);
  }
  // The pause lets it serve between attempts that fail.
  if (must_leave && (hand_over_ends_ == core_time{} || now >= hand_over_ends_ + hand_over_patience))
    hand_over({}, now);
}

bool leader_role::hand_over(node_id to, core_time now) {
  const auto rank = [&](const follower_progress& follower) {
    // Among equals the next id on a ring wins, so that repeated step-downs reach every member.
    const std::uint64_t nearness = value(context_.self) - value(follower.node());
    return std::tuple{follower.is_following(context_), is_wanted(follower.node()),
                      -static_cast<int>(follower.reluctant()), follower.acked(), nearness};
  };
  const follower_progress* best = nullptr;
  for (const follower_progress& follower : followers_)
    if ((to == node_id{} || to == follower.node()) && follower.may_lead(context_)
        && (best == nullptr || rank(follower) > rank(*best)))
      best = &follower;
  if (best == nullptr) return false;
  successor_ = best->node();
  hand_over_ends_ = now + hand_over_patience;
  next_timeout_now_ = never;
  return true;
}

void leader_role::decide(core_time now) {
  // The successor has said meanwhile that its server stops too.
  if (const follower_progress* heir = find(successor_);
      heir != nullptr && heir->reluctant() == reluctance::leaving
      && context_.reluctant == reluctance::leaving)
    successor_ = {};
  if (is_handing_over() && now >= hand_over_ends_)
    context_.effects.late_successor = std::exchange(successor_, {});
  commit();
  answer_doubts();
  change_members(now);
}

bool leader_role::may_delay() const {
  return is_established() && !is_handing_over() && context_.reluctant == reluctance::none
         && !context_.log.is_in_doubt();
}

void leader_role::follow_batch(core_time now) {
  const member_log& log = context_.log;
  if (timed_end_ != log_index{} && log.durable() >= timed_end_) {
    batches_.on_sync(log.is_lazy() ? core_time{} : now - timed_since_);
    timed_end_ = {};
  }
  if (log.committed() >= batch_end_ && std::exchange(is_in_flight_, false)) batches_.on_commit(now);
}

void leader_role::begin_batch(core_time now) {
  batches_.on_batch(now);
  batch_sent_at_ = now;
  is_in_flight_ = true;
  if (timed_end_ != log_index{} || !context_.has_log) return;
  timed_end_ = batch_end_;
  timed_since_ = now;
}

core_time leader_role::gathers_until(core_time now) {
  const member_log& log = context_.log;
  if (!may_delay() || is_hurried_ || batch_end_ >= log.last().index
      || !log.has_only_entries_to_write()
      || log.tail().weight(batch_end_, log.last().index) >= most_gathered_bytes)
    return now;
  const bool awaits_publishers = batches_.sync_time() >= min_sync_for_waits
                                 && batches_.publishes_in_batch() > 0 && !batches_.is_paused(now);
  if (!is_in_flight_) return awaits_publishers && batches_.holds(now) ? batches_.hold_until() : now;
  const core_time for_syncs =
      awaits_publishers ? std::min(2 * batches_.sync_time(), max_wait_for_commit) : core_time{};
  return batch_sent_at_
         + std::max(for_syncs, context_.is_short_of_cpu ? longest_gathering : core_time{});
}

/// Those that have acked sooner make a quorum with the leader, whose own disk keeps up. Without a
/// log a checkpoint could drop the deferred entries.
bool leader_role::is_spare(const follower_progress& follower) const {
  if (!context_.has_log || context_.log.durable() < context_.log.committed()) return false;
  const membership& members = context_.log.members();
  const auto ahead = std::ranges::count_if(followers_, [&](const follower_progress& other) {
    return other.is_ahead_of(follower) && members.is_voter(other.node())
           && other.is_following(context_);
  });
  return ahead >= std::ssize(members.voters) / 2;
}

bool leader_role::send(core_time now) {
  follow_batch(now);
  if (is_in_flight_ && now >= gathering_until_ && !batches_.is_paused(now))
    batches_.on_late_commit(now);
  gathering_until_ = gathers_until(now);
  if (now < gathering_until_) return false;
  gathering_until_ = never;
  is_hurried_ = false;
  const log_index last = context_.log.last().index;
  const bool is_new_batch = std::exchange(batch_end_, last) != last;
  if (is_new_batch) begin_batch(now);
  const log_index held = context_.has_log && has_lagging_voter() ? log_index{} : held_by_all();
  const leader_facts facts{held, round_, is_established(), is_idle(), is_new_batch};
  for (follower_progress& follower : followers_)
    if (!saves_work() || !is_spare(follower) || !follower.defer(context_, facts, now))
      follower.flush(context_, facts, now);
  const follower_progress* successor = find(successor_);
  if (successor == nullptr || !successor->is_following(context_) || successor->acked() < last
      || context_.log.committed() < last) {
    next_timeout_now_ = never;
  } else if (next_timeout_now_ == never || now >= next_timeout_now_) {
    context_.send(successor_, timeout_now{});
    called_ = successor_;
    called_at_ = last;
    next_timeout_now_ = now + timeout_now_interval;
  }
  return true;
}

} // namespace troupe::raft
