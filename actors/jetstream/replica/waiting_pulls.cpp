#include "actors/jetstream/replica/waiting_pulls.hpp"

#include <cstdint>

#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/line_word.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_known_pulls = 64 << 10, most_pulls_of_inbox = 512;
constexpr std::size_t longest_pull_text = 256, most_inboxes_between_lists = 4096;
constexpr std::chrono::milliseconds pull_list_interval{1000}, time_to_reconnect{1000};
constexpr std::chrono::milliseconds wait_for_original_pull{100};
/// A leader records the subjects of its first pulls, to tell them from those that were lost.
constexpr std::chrono::seconds record_pulls_for{60};
constexpr std::size_t max_recorded_pulls = 4096;
constexpr unsigned max_failed_hand_ins = 8;
constexpr std::chrono::nanoseconds rest_of_expired_pull{1};

pull_inbox with_rest_of_time(pull_inbox inbox, std::chrono::nanoseconds now) {
  for (pull_rest& one : inbox.pulls)
    if (one.left.expires.count() != 0)
      one.left.expires = std::max(one.left.expires - now, rest_of_expired_pull);
  return inbox;
}

std::size_t hash_of_reply(std::string_view reply) { return std::hash<std::string_view>{}(reply); }

/// True if it has grown.
bool widen_inbox(pull_inbox& inbox, std::int64_t batch, std::int64_t bytes) {
  const bool grows = batch > inbox.batch || bytes > inbox.max_bytes;
  inbox.batch = std::max(inbox.batch, batch);
  inbox.max_bytes = std::max(inbox.max_bytes, bytes);
  return grows;
}

} // namespace

// nats.js ignores the 409, but all clients subtract the counts of a timeout from what they await.
// It asks for too much if they exceed that, so under a limit they come in halves.
std::vector<std::string> statuses_to_end(const pull_inbox& inbox, bool has_limits) {
  if (inbox.batch <= 0) return {status_headers(pull_statuses::leadership_change)};
  const status_line& timeout = pull_statuses::request_timeout;
  if (!has_limits || inbox.batch == 1)
    return {status_headers(timeout, inbox.batch, inbox.max_bytes)};
  const std::int64_t batch = inbox.batch / 2, bytes = inbox.max_bytes / 2;
  return {status_headers(timeout, batch, bytes),
          status_headers(timeout, inbox.batch - batch, inbox.max_bytes - bytes)};
}

waiting_pulls::known_inbox*
waiting_pulls::find_or_add(std::string_view reply, std::string_view consumer, delivery_mark mark) {
  if (const auto at = known_.find(reply); at != known_.end()) return &at->second;
  if (reply.empty() || std::max(reply.size(), consumer.size()) > longest_pull_text
      || !is_line_word(reply) || known_.size() >= most_known_pulls)
    return nullptr;
  return &known_.emplace(reply, known_inbox{{std::string(consumer), mark, {}}, term_})
              .first->second;
}

void waiting_pulls::add_pull(known_inbox& to, pull_rest rest, nanos now) {
  pull_request& left = rest.left;
  if (!to.is_certain || pulls_ >= most_known_pulls || to.inbox.pulls.size() >= most_pulls_of_inbox
      || left.priority.group.size() + left.priority.id.size() > longest_pull_text
      || left.expires < nanos{})
    return drop_pulls(to);
  if (left.expires != nanos{}) left.expires = nanos(later_by(now.count(), left.expires));
  to.inbox.pulls.push_back(std::move(rest));
  ++pulls_;
}

void waiting_pulls::drop_pulls(known_inbox& of) {
  pulls_ -= std::exchange(of.inbox.pulls, {}).size();
  of.is_certain = false;
}

waiting_pulls::inbox_map waiting_pulls::take_over(raft::term_number previous,
                                                  raft::term_number term, nanos now) {
  const auto has_expired = [](const pull_rest& one) {
    return one.left.expires == rest_of_expired_pull;
  };
  inbox_map all;
  for (auto& [reply, known] : known_) {
    pull_inbox& inbox = all[reply] = with_rest_of_time(std::move(known.inbox), now);
    if (known.term < previous || (!has_last_list_ && std::ranges::any_of(inbox.pulls, has_expired)))
      inbox.pulls.clear();
  }
  const bool follows_handover = has_last_list_ && term_ >= previous;
  *this = {};
  term_ = entered_term_ = term;
  list_at_ = nanos::min();
  records_until_ = now + record_pulls_for;
  is_leading_ = true;
  follows_handover_ = follows_handover;
  return all;
}

bool waiting_pulls::settle(std::string_view reply) {
  return settled_.size() < 2 * most_known_pulls && settled_.insert(hash_of_reply(reply)).second;
}

bool waiting_pulls::may_be_lost(std::string_view reply, nanos age, nanos now) const {
  // A busy leader stops recording early, and can still tell about the pulls from before that.
  const bool is_recorded = (recorded_ == max_recorded_pulls ? now - age : now) < records_until_;
  return !follows_handover_ && is_recorded && !known_.contains(reply)
         && !settled_.contains(hash_of_reply(reply));
}

void waiting_pulls::on_lost(std::string_view reply, std::string_view consumer,
                            const pull_request& request, nanos now) {
  if (lost_.size() >= most_known_pulls || reply.size() > longest_pull_text) return;
  lost_until_ = now + wait_for_original_pull;
  pull_inbox& inbox = lost_[std::string(reply)];
  inbox.consumer = consumer;
  if (request.idle_heartbeat > nanos{})
    widen_inbox(inbox, std::max<std::int64_t>(request.batch, 1), request.max_bytes);
}

void waiting_pulls::keep_awaited(std::string_view reply, const pull_inbox& inbox) {
  if (const auto at = known_.find(reply); at != known_.end())
    widen_inbox(at->second.inbox, inbox.batch, inbox.max_bytes);
}

void waiting_pulls::on_pull(const pull_event& event, nanos now) {
  if (now < records_until_ && settle(event.reply) && ++recorded_ == max_recorded_pulls)
    records_until_ = now;
  known_inbox* known = find_or_add(event.reply, event.consumer, event.mark);
  if (known == nullptr) return;
  if (const auto back = absent_.find(event.reply); back != absent_.end()) absent_.erase(back);
  if (const auto found = lost_.find(event.reply); found != lost_.end()) lost_.erase(found);
  pull_inbox& inbox = known->inbox;
  const pull_request* request = event.request;
  const bool grows =
      request != nullptr && request->idle_heartbeat > nanos{}
      && widen_inbox(inbox, std::max<std::int64_t>(request->batch, 1), request->max_bytes);
  if (known->is_certain || grows) untold_.emplace(event.reply);
  known->is_recent = true;
  if (request == nullptr || request->no_wait || event.mark != inbox.mark
      || event.consumer != inbox.consumer) {
    inbox.mark = {}; // the next list is too early to vouch for it
    drop_pulls(*known);
  } else {
    add_pull(*known, {*request}, now);
  }
}

void waiting_pulls::on_absent(std::string reply, pull_inbox inbox, nanos now) {
  if (absent_.size() >= most_known_pulls) return;
  absent_.emplace(std::move(reply), std::move(inbox));
  absent_until_ = now + time_to_reconnect;
}

bool waiting_pulls::wants_list(nanos stalled_since, nanos now) {
  if (now < list_at_ && added_ < most_inboxes_between_lists) return false;
  list_at_ = now + pull_list_interval;
  return stalled_since > now - pull_list_interval / 2;
}

pulls_note waiting_pulls::take_list(const std::vector<carried_pull>& waiting, bool is_last,
                                    nanos now) {
  constexpr std::int64_t most_awaited = INT32_MAX;
  known_map before = std::exchange(known_, {});
  pulls_ = added_ = 0;
  untold_.clear();
  for (const carried_pull& one : waiting) {
    known_inbox* known = find_or_add(one.reply, one.consumer, one.mark);
    if (known == nullptr) continue;
    const pull_request& left = one.rest.left;
    const auto old = before.find(one.reply);
    const bool is_quiet =
        old != before.end() && old->second.inbox.mark == one.mark && !left.no_wait;
    if ((is_last || is_quiet) && known->inbox.consumer == one.consumer)
      add_pull(*known, one.rest, now);
    else drop_pulls(*known);
    if (left.idle_heartbeat <= nanos{}) continue;
    known->inbox.batch += std::clamp<std::int64_t>(left.batch, 1, most_awaited);
    known->inbox.max_bytes += std::clamp<std::int64_t>(left.max_bytes, 0, most_awaited);
  }
  for (const auto& [reply, old] : before) {
    // Its last deliveries, or its next request, may be under way.
    if (old.is_recent && !is_last && !known_.contains(reply))
      if (known_inbox* known = find_or_add(reply, old.inbox.consumer, {}))
        known->is_certain = known->is_recent = false;
    keep_awaited(reply, old.inbox);
  }
  list_at_ = known_.empty() ? nanos::max() : now + pull_list_interval;
  has_last_list_ = is_last;
  pulls_note note{true, {}, term_, {}, is_last};
  for (const auto& [reply, known] : known_) {
    note.replies.push_back(reply);
    note.inboxes.push_back(with_rest_of_time(known.inbox, now));
  }
  return note;
}

std::optional<pulls_note> waiting_pulls::take_changes(nanos now) {
  if (untold_.empty()) return std::nullopt;
  added_ += untold_.size();
  list_at_ = std::min(list_at_, now + pull_list_interval);
  pulls_note note{false, {}, term_};
  for (const std::string& reply : std::exchange(untold_, {}))
    if (const auto at = known_.find(reply); at != known_.end()) {
      note.replies.push_back(reply);
      note.inboxes.push_back(with_rest_of_time(at->second.inbox, now));
    }
  return note;
}

void waiting_pulls::enter_term(raft::term_number term) {
  if (term <= entered_term_) return;
  entered_term_ = term;
  is_leading_ = false;
  records_until_ = nanos::min();
  settled_ = std::unordered_set<std::size_t>();
  handed_in_.clear();
  lost_.clear();
  if (known_.empty()) return;
  failed_sends_ = 0;
  for_leader_ = {};
  for (const auto& [reply, known] : known_) {
    const pull_inbox& inbox = known.inbox;
    for_leader_.replies.push_back(reply);
    for_leader_.inboxes.push_back({inbox.consumer, {}, {}, inbox.batch, inbox.max_bytes});
  }
}

const pulls_note* waiting_pulls::note_for_leader(raft::term_number term) {
  enter_term(term);
  return for_leader_.replies.empty() ? nullptr : &for_leader_;
}

void waiting_pulls::on_note_sent(bool has_left) {
  if (has_left || ++failed_sends_ == max_failed_hand_ins) for_leader_ = {};
}

// A leader's last notes may arrive after its term has ended, and even behind a newer list.
void waiting_pulls::on_note(pulls_note note, bool is_from_leader, nanos now) {
  const bool is_newest = is_from_leader || (note.term != raft::term_number{} && note.term >= term_);
  if (is_newest) {
    enter_term(note.term);
    term_ = note.term;
    has_last_list_ = note.is_last;
  }
  if (is_newest && note.is_complete) {
    known_.clear();
    pulls_ = 0;
  }
  note.inboxes.resize(std::min(note.replies.size(), most_known_pulls + most_inboxes_between_lists));
  for (std::size_t i = 0; i < note.inboxes.size(); ++i) {
    pull_inbox& told = note.inboxes[i];
    if (const auto old = known_.find(note.replies[i]); old != known_.end()) {
      if (!is_newest) continue;
      drop_pulls(old->second);
      known_.erase(old);
    }
    known_inbox* known = find_or_add(note.replies[i], told.consumer, told.mark);
    if (known == nullptr) continue;
    known->is_certain = is_newest && !told.pulls.empty();
    widen_inbox(known->inbox, told.batch, told.max_bytes);
    if (is_leading_ && !is_newest && !follows_handover_ && handed_in_.size() < most_known_pulls)
      handed_in_.emplace(note.replies[i], known->inbox);
    for (pull_rest& one : told.pulls)
      add_pull(*known, std::move(one), now);
  }
}

} // namespace troupe::jetstream
