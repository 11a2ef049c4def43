#include "actors/raft/election.hpp"

#include <algorithm>
#include <utility>

#include "actors/raft/quorum.hpp"

namespace troupe::raft {
namespace {

constexpr core_time campaign_step = std::chrono::milliseconds{50};
constexpr core_time wait_for_present_leader = std::chrono::milliseconds{100};
constexpr core_time wait_for_preferred_leader = std::chrono::milliseconds{500};
constexpr core_time longest_wait_for_winners_disk = std::chrono::seconds{2};

core_time wait_for_fitter_voters(reluctance own) {
  if (own == reluctance::none) return {};
  return std::chrono::milliseconds{own < reluctance::hole ? 250 : 2000};
}

} // namespace

election::election(member_context& context, node_id preferred, core_time now)
    : context_(context), due_(now), random_(value(context.start) % std::minstd_rand::modulus) {
  const membership& members = context.log.members();
  if (preferred == context.self || members.voters == std::vector{context.self}) return;
  if (members.is_voter(preferred)) awaited_ = preferred;
  due_ += stagger({})
          + (awaited_ == preferred && preferred != node_id{} ? wait_for_preferred_leader
                                                             : wait_for_present_leader);
}

// An odd factor permutes the ids. A stream's group id is random, so the groups of a failed node
// spread over the others.
bool election::campaigns_earlier(node_id other) const {
  const std::uint64_t factor = value(context_.group) | 1;
  return value(other) * factor < value(context_.self) * factor;
}

core_time election::stagger(node_id gone) const {
  return wait_for_fitter_voters(context_.reluctant)
         + campaign_step * std::ranges::count_if(context_.log.members().voters, [&](node_id voter) {
             return campaigns_earlier(voter) && voter != gone && context_.is_up(voter);
           });
}

core_time election::retry_delay() {
  const core_time least = campaign_step * (1 << std::min(attempts_++ / 2, 4U));
  return least + least * static_cast<int>(random_() % 64) / 128;
}

void election::rest() {
  abandon();
  due_ = voted_at_ = never;
  awaited_ = {};
  attempts_ = 0;
  is_needed_ = false;
}

void election::abandon() {
  pre_votes_.clear();
  votes_.clear();
}

void election::hurry(core_time now) { due_ = std::min(due_, now + stagger({})); }

void election::await_successor(node_id successor, core_time now) {
  awaited_ = successor;
  due_ = now + wait_for_successors_campaign + stagger(successor);
}

bool election::may_campaign() const {
  const membership& members = context_.log.members();
  if (context_.log.checkpoint().is_receiving || members.voters.empty()) return false;
  if (members.voters == std::vector{context_.self}) return true;
  // A member that is no voter may have the only log that can win.
  return context_.is_up(context_.self) && (members.is_voter(context_.self) || is_needed_);
}

// The candidate's time runs from when the vote leaves. The winner is silent until its own vote is
// durable, and the time of this member's write is the estimate for that.
bool election::awaits_own_vote(core_time now) {
  if (voted_at_ == never) return false;
  if (!context_.log.has_kept_promises()) return true;
  const core_time took = now - std::exchange(voted_at_, never);
  due_ += took + std::min(took, longest_wait_for_winners_disk);
  return false;
}

void election::advance(node_id gone, core_time now) {
  if (awaits_own_vote(now)) return;
  if (due_ == never) due_ = now + stagger(gone);
  if (awaited_ != node_id{} && !context_.is_up(awaited_)) {
    awaited_ = {};
    hurry(now);
  }
  if (now < due_) return;
  awaited_ = {};
  due_ = now + retry_delay();
  if (now < abstains_until_) return;
  // While its own vote is not durable, another term would only add a write.
  if (may_campaign() && (votes_.empty() || context_.log.has_kept_promises())) poll(now);
}

void election::poll(core_time now) {
  open(pre_votes_, true, false);
  if (is_quorum(pre_votes_)) stand(false, now);
}

void election::stand(bool is_forced, core_time now) {
  if (!may_campaign()) return;
  const std::uint64_t step = context_.term_step, drawn = step > 1 ? random_() % step : 0;
  const term_number term{(value(context_.log.term()) / step + 1) * step + drawn};
  context_.log.set_vote({term, context_.self, context_.start});
  pre_votes_.clear();
  due_ = now + campaign_step + retry_delay();
  open(votes_, false, is_forced);
}

// A request leaves while the own vote is being written: a leader sends nothing before that write,
// and a crash ends the incarnation that the votes name.
void election::open(ballots& granted, bool is_pre, bool is_forced) {
  granted = {{context_.self, !context_.log.is_in_doubt()}};
  for (const node_id voter : context_.log.members().voters)
    if (voter != context_.self)
      context_.send(voter, vote_request{context_.log.last(), is_pre, is_forced});
  if (context_.log.is_in_doubt()) ask_learners(is_pre);
}

void election::ask_learners(bool is_pre) {
  for (const node_id learner : context_.log.members().learners)
    if (learner != context_.self)
      context_.send(learner, vote_request{context_.log.last(), is_pre, false});
}

void election::on_hello(node_id from) {
  if (!pre_votes_.empty() && context_.log.members().is_voter(from))
    context_.send(from, vote_request{context_.log.last(), true, false});
}

bool election::names(const ballots& granted, node_id holder) {
  return std::ranges::any_of(
      granted, [holder](const ballot& one) { return std::ranges::count(one.holders, holder) > 0; });
}

bool election::is_quorum(const ballots& granted) const {
  if (granted.empty()) return false;
  const auto standing = [&](node_id node) {
    const auto found = std::ranges::find(granted, node, &ballot::node);
    if (found == granted.end()) return voter_standing{};
    return voter_standing{1, found->is_sound || !context_.rules.doubts_votes};
  };
  const membership& members = context_.log.members();
  if (reached_by_majority(members.voters, standing) != 0) return true;
  for (const ballot& one : granted)
    if (!one.holders.empty() && reached_by_all(one.holders, standing) == 0) return false;
  // A learner may be a voter by entries that only it and the doubtful voters had.
  return reached_by_all(members.voters, standing) != 0
         && (members.learners.empty() || !context_.rules.asks_learners
             || reached_by_all(members.learners, standing) != 0);
}

bool election::has_majority_in_doubt() const {
  const membership& members = context_.log.members();
  const auto count = std::ranges::count_if(
      votes_, [&](const ballot& one) { return !one.is_sound && members.is_voter(one.node); });
  return count > std::ssize(members.voters) / 2;
}

bool election::may_vote_for(node_id candidate, incarnation of) const {
  const storage::vote_record& vote = context_.log.vote();
  if (vote.candidate == node_id{} || !context_.rules.votes_once) return true;
  return vote.candidate == candidate && (vote.of == of || !context_.rules.votes_name_incarnation);
}

bool election::vouches_for(node_id candidate, const raft_message& request) const {
  const std::optional<storage::vote_record>& recalled = context_.recalled;
  if (!recalled) return false;
  const term_number term = std::get<vote_request>(request.body).last.term;
  return term > recalled->term || *recalled == storage::vote_record{term, candidate, request.sender}
         || !context_.rules.vouches_by_term;
}

vote_answer election::on_request(node_id from, const raft_message& message, bool has_leader,
                                 core_time now) {
  const auto& request = std::get<vote_request>(message.body);
  vote_answer answer{message.sender, message.term, request.is_pre, false};
  if (has_leader) return answer;
  const auto theirs = log_rank(request.last), ours = log_rank(context_.log.last());
  // The state of a candidate in doubt may stand in for a log that it has lost, and lack a part.
  const bool is_fitter = theirs == ours && message.is_in_doubt && !context_.log.is_in_doubt()
                         && !context_.log.checkpoint().is_receiving;
  if ((theirs < ours && context_.rules.votes_by_log)
      || (is_fitter && context_.rules.prefers_sound_log)) {
    // The candidate has noticed the leader's end, so it will grant what it cannot get.
    is_needed_ = true;
    if (pre_votes_.empty() && votes_.empty() && attempts_ == 0) due_ = now;
    return answer;
  }
  if (message.term < context_.log.term()) return answer;
  if (!request.is_pre) {
    if (!may_vote_for(from, message.sender)) return answer;
    context_.log.set_vote({message.term, from, message.sender});
    pre_votes_.clear();
    voted_at_ = now;
    due_ = now + 4 * campaign_step + stagger(from) + retry_delay();
    awaited_ = {};
    if (request.is_forced) await_successor(from, now);
  } else if (pre_votes_.empty() || theirs > ours || campaigns_earlier(from)) {
    // Of two that ask at once, one yields, or they would split the vote.
    pre_votes_.clear();
    if (due_ != never) due_ = std::max(due_, now + campaign_step + stagger(from));
  }
  answer.is_granted = true;
  if (context_.log.is_in_doubt()) answer.holders = context_.holders;
  return answer;
}

void election::on_answer(node_id from, const raft_message& message, core_time now) {
  const auto& answer = std::get<vote_answer>(message.body);
  ballots& granted = answer.is_pre ? pre_votes_ : votes_;
  if (!answer.is_granted || granted.empty() || answer.asked_in != context_.log.term()
      || (answer.asker != context_.start && context_.rules.votes_name_incarnation)
      || std::ranges::find(granted, from, &ballot::node) != granted.end())
    return;
  if (message.is_in_doubt && std::ranges::all_of(granted, &ballot::is_sound))
    ask_learners(answer.is_pre);
  ballot cast{from, !message.is_in_doubt};
  const membership& members = context_.log.members();
  for (const node_id holder : answer.holders) {
    if (!context_.rules.asks_holders || !members.is_voter(from) || members.contains(holder)
        || holder == context_.self || names(granted, holder))
      continue;
    cast.holders.push_back(holder);
    context_.send(holder, vote_request{context_.log.last(), answer.is_pre, false});
  }
  granted.push_back(std::move(cast));
  if (answer.is_pre && is_quorum(granted) && !has_won()) stand(false, now);
}

} // namespace troupe::raft
