#include "actors/jetstream/consumer/key_order.hpp"

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t matches_ahead_of_a_key = 32;
/// A key may always list so much, however long the lists of the others are.
constexpr std::size_t own_list_bytes = 64;
constexpr std::size_t notable_keys_of_a_kind = 10, most_compared_keys = 65'536;
constexpr std::size_t longest_shown_key = 256;
/// For each busy key. Beyond it the index is asked, which reads no bodies.
constexpr std::int64_t most_read_cost = 4096;
constexpr delivery_step budget_is_spent{delivery_step::outcome::more};

delivery_step read_first(stream_seq seq) { return {delivery_step::outcome::needs_read, seq}; }

/// Stored: see docs/internals/storage-format.md.
std::int64_t hash_of_key(std::string_view key) {
  const std::uint64_t both = std::uint64_t{fnv1a_32(key)} << 30 ^ fnv1a_32(key, 1);
  return -1 - static_cast<std::int64_t>(both);
}

std::size_t width_of(key_tokens tokens) {
  return static_cast<std::size_t>(std::bit_width(static_cast<std::uint32_t>(tokens)));
}

/// They match at least the subjects of the key.
std::vector<std::string> filters_of_key(std::string_view key, key_tokens tokens) {
  const token_buffer parts(key);
  std::string filter;
  for (const std::string_view part : parts)
    filter.append(filter.empty() ? "" : ".").append(part == any_tail ? any_token : part);
  if (parts.size() != width_of(tokens)) return {filter};
  return {filter, filter + ".>"};
}

} // namespace

std::string key_of(std::string_view subject, key_tokens tokens) {
  auto left = static_cast<std::uint32_t>(tokens);
  if (left == 0) return std::string(subject);
  std::string key;
  for (const std::string_view token : subject_tokens{subject}) {
    key.append((left & 1) != 0 ? token : any_token);
    if ((left >>= 1) == 0) return key;
    key += token_separator;
  }
  return std::string(subject);
}

key_order::key_order(consumer_host& host, ack_ledger& ledger, const message_cursor& cursor,
                     key_tokens tokens)
    : host_(host), ledger_(ledger), cursor_(cursor), tokens_(tokens) {
  ledger_.pending().for_each([this](const ack_ledger::message& m) { unread_.push_back(m.stream); });
  for (const auto& [seq, m] : ledger_.held())
    unread_.push_back(seq);
  std::ranges::sort(unread_, std::greater<>{});
  if (ledger_.held().empty()) return;
  scan_ = ledger_.held().begin()->first;
  scan_end_ = count_end_ = cursor_.position();
  has_guessed_ = true;
}

key_order::lane& key_order::lane_of(std::string_view subject) {
  const auto at = lanes_.try_emplace(key_of(subject, tokens_)).first;
  at->second.key = at->first;
  return at->second;
}

key_order::lane* key_order::find_lane(std::string_view subject) {
  const auto at = lanes_.find(key_of(subject, tokens_));
  return at == lanes_.end() ? nullptr : &at->second;
}

bool key_order::is_waiting(stream_seq seq, std::string_view subject) const {
  if (ledger_.held().empty() || seq < ledger_.held().begin()->first) return false;
  // In a work queue only this consumer's own acks ask, and no sweep would correct a guess.
  if (has_guessed_ && !host_.is_work_queue) return true;
  const auto at = lanes_.find(key_of(subject, tokens_));
  return at != lanes_.end() && at->second.held != stream_seq{} && seq >= at->second.held;
}

void key_order::describe(observe::job_snapshot& out) const {
  out.held_keys = ledger_.held().size();
  out.held_messages = waiting();
  out.has_seen_key = has_seen_key_;
  out.has_missed_key = has_missed_key_;
}

std::vector<observe::held_key> key_order::notable_keys() const {
  std::vector<const lane*> all;
  std::size_t compared = 0;
  for (auto at = lanes_.begin(); at != lanes_.end() && compared++ < most_compared_keys; ++at)
    if (at->second.held != stream_seq{}) all.push_back(&at->second);
  const auto oldest = [](const lane* in) { return in->unacked > 0 ? in->delivered : in->held; };
  const auto few_from = [&](auto at) {
    return std::ranges::next(at, notable_keys_of_a_kind, all.end());
  };
  const auto hot = few_from(all.begin()), end = few_from(hot);
  std::ranges::partial_sort(all, hot, {}, oldest);
  std::ranges::partial_sort(hot, end, all.end(), std::greater<>{}, &lane::behind);
  std::vector<observe::held_key> out;
  for (const lane* in : std::span(all.begin(), end)) {
    const ack_ledger::message* pending = ledger_.pending().find(oldest(in));
    out.push_back({std::string(in->key.substr(0, longest_shown_key)), in->behind + 1,
                   value(oldest(in)), pending != nullptr ? pending->deliveries : 0});
  }
  return out;
}

// The lanes.

void key_order::file(lane& in) {
  if (in.unacked > 0) return;
  if (in.held != stream_seq{}) ready_[in.held] = &in;
  else lanes_.erase(std::string(in.key));
}

void key_order::hold(lane& in, stream_seq seq) {
  ledger_.hold(seq, hash_of_key(in.key));
  in.held = seq;
  in.search = std::max(in.search, seq + 1);
}

void key_order::note(lane& in, stream_seq seq) {
  const std::size_t bytes = in.ahead.bytes();
  in.stands_at_own = bytes >= own_list_bytes && list_bytes_ >= host_.settings.key_list_bytes;
  in.search = in.stands_at_own ? seq : seq + 1;
  if (in.stands_at_own) in.knows_all = false;
  else in.ahead.push(seq);
  list_bytes_ += in.ahead.bytes() - bytes;
}

void key_order::drop_next(lane& in) {
  list_bytes_ -= in.ahead.bytes();
  in.ahead.pop();
  list_bytes_ += in.ahead.bytes();
}

stream_seq key_order::search_end(const lane& in) const {
  return is_scanning() ? scan_end_ : std::max(in.last, damaged_) + 1;
}

void key_order::offer(lane& in, stream_seq seq) {
  if (has_listed_all(in) && in.search <= seq) note(in, seq);
  in.last = seq;
}

void key_order::uncount(lane& in, stream_seq seq) {
  if (in.behind == 0 || (scan_ <= seq && seq < count_end_)) return;
  --in.behind;
  --behind_;
}

bool key_order::holds_back(stream_seq seq, std::string_view subject) {
  lane* const in = find_lane(subject);
  if (in == nullptr) return false;
  if (in->held == stream_seq{}) {
    hold(*in, seq);
    in->knows_all = true;
    return true;
  }
  ++in->behind;
  ++behind_;
  if (in->knows_all) note(*in, seq);
  if (in->knows_all) return true;
  if (is_scanning()) scan_end_ = seq + 1;
  else offer(*in, seq);
  return true;
}

void key_order::on_delivered(stream_seq seq, std::string_view subject) {
  lane& in = lane_of(subject);
  ++in.unacked;
  in.delivered = seq;
  if (!has_seen_key_)
    (token_buffer(subject).size() < width_of(tokens_) ? has_missed_key_ : has_seen_key_) = true;
  ready_.erase(in.held);
  pending_[seq] = &in;
}

void key_order::on_done(stream_seq seq) {
  const auto node = pending_.extract(seq);
  if (!node) return;
  --node.mapped()->unacked;
  file(*node.mapped());
}

key_order::progress key_order::find_successor(lane& in, std::int64_t& budget) {
  while (!in.ahead.empty() && !host_.store.contains(in.ahead.front())) {
    drop_next(in);
    if ((budget -= cost_of_search_step) <= 0) return budget_is_spent;
  }
  if (!in.ahead.empty() || in.knows_all) return std::nullopt;
  if (const progress stop = search_beside_scan(in, budget)) return stop;
  // The index finds one subject at once, but has to try all subjects for a key of tokens.
  if (tokens_ != key_tokens{})
    if (const progress stop = read_on(in, budget)) return stop;
  if (const progress stop = ask_index(in, budget)) return stop;
  in.knows_all = in.search >= search_end(in);
  return std::nullopt;
}

/// The index may answer long before the scan, but only for one key. So the scan gets as much work
/// as each search has taken, and all searches together cost about one scan.
key_order::progress key_order::search_beside_scan(lane& in, std::int64_t& budget) {
  while (is_scanning() && in.ahead.empty() && in.search < scan_end_) {
    const std::int64_t before = budget;
    const bool scans = scan_debt_ > 0;
    if (has_listed_all(in)) in.search = std::max(in.search, scan_);
    const progress stop = scans ? scan_one(budget) : ask_index(in, budget);
    scan_debt_ += scans ? budget - before : before - budget;
    if (stop) return stop;
  }
  return std::nullopt;
}

/// What it reads serves all lanes that have come as far, so a backlog is read about once for all.
key_order::progress key_order::read_on(lane& in, std::int64_t& budget) {
  const auto is_in_step = [this](const lane& one, stream_seq at) {
    return read_from_ <= one.search && (one.stands_at_own ? one.search == at : one.search <= at);
  };
  const stream_seq end = search_end(in);
  if (!in.ahead.empty() || in.search >= end) return std::nullopt;
  if (!is_in_step(in, read_end_)) read_from_ = read_end_ = in.search;
  in.stands_at_own = false;
  while (in.ahead.empty() && read_end_ < end
         && in.read_cost < most_read_cost * std::ssize(lanes_)) {
    in.search = read_end_;
    if (budget <= 0) return budget_is_spent;
    const stream_seq seq = host_.store.next_live(read_end_);
    if (seq >= end) {
      in.search = read_end_ = end;
      break;
    }
    const result<storage::message_view> m = host_.store.read(seq);
    if (!m && !is_gone_or_damaged(m.error())) return read_first(seq);
    read_end_ = seq + 1;
    const std::int64_t cost =
        cost_of_search_step + (m ? std::ssize(m->headers) + std::ssize(m->body) : 0);
    budget -= cost;
    in.read_cost += cost;
    lane* const of = m && cursor_.matches(m->subject) ? find_lane(m->subject) : nullptr;
    if (of != nullptr && of->held != stream_seq{} && !of->knows_all && is_in_step(*of, seq))
      note(*of, seq);
  }
  if (in.ahead.empty()) in.search = read_end_;
  return std::nullopt;
}

key_order::progress key_order::ask_index(lane& in, std::int64_t& budget) {
  using found = storage::search_result::outcome;
  const storage::stream_store& store = host_.store;
  const stream_seq end = search_end(in);
  if (!in.ahead.empty() || in.search >= end) return std::nullopt;
  read_from_ = read_end_ = {}; // the lane moves without read_on()
  in.stands_at_own = false;
  if (!in.find)
    in.find =
        std::make_unique<finder>(finder{storage::subject_filters(filters_of_key(in.key, tokens_)),
                                        storage::match_search(matches_ahead_of_a_key)});
  while (in.search < end) {
    const std::uint64_t steps = store.steps();
    const auto next = in.find->matches.next(store, in.find->filters, in.search, items_per_step);
    budget -= static_cast<std::int64_t>(store.steps() - steps + 1) * cost_of_search_step;
    in.search = next.what == found::none ? end : std::clamp(next.sequence, in.search, end);
    if (in.search == end) break;
    if (next.what == found::needs_read) return read_first(in.search);
    if (next.what == found::found) {
      const result<storage::message_view> m = store.read(in.search);
      if (!m && !is_gone_or_damaged(m.error())) return read_first(in.search);
      const bool is_own = m ? cursor_.matches(m->subject) && key_of(m->subject, tokens_) == in.key
                            : m.error().code == errc::malformed;
      in.find->matches.on_taken(store, in.find->filters, in.search);
      if (is_own) {
        note(in, in.search);
        break;
      }
      ++in.search;
    }
    if (budget <= 0) return budget_is_spent;
  }
  return std::nullopt;
}

void key_order::move_up(lane& in) {
  ready_.erase(in.held);
  gone_.erase(in.held);
  in.read_cost = 0;
  if (!in.ahead.empty()) {
    uncount(in, in.ahead.front());
    hold(in, in.ahead.front());
    drop_next(in);
  } else {
    behind_ -= std::exchange(in.behind, 0);
    in.held = {};
    in.find.reset();
  }
  file(in);
}

key_order::progress key_order::find_ready(stream_seq& seq, std::int64_t& budget) {
  if (ready_.empty()) return std::nullopt;
  if (const progress stop = find_successor(*ready_.begin()->second, budget)) return stop;
  seq = ready_.begin()->first;
  return std::nullopt;
}

bool key_order::take(stream_seq seq) {
  const auto at = ready_.find(seq);
  if (at == ready_.end()) return false;
  move_up(*at->second);
  return true;
}

// Removals.

bool key_order::on_removed(std::span<const stream_seq> gone, std::string_view subject) {
  if (ledger_.held().empty() || gone.back() < ledger_.held().begin()->first) return false;
  lane* const in = find_lane(subject);
  if (in == nullptr || in->held == stream_seq{}) return false;
  for (const stream_seq seq : gone) {
    if (seq == in->held) gone_[seq] = in;
    else if (in->held < seq && seq < cursor_.position()) uncount(*in, seq);
  }
  return !gone_.empty();
}

void key_order::on_emptied() {
  for (auto& [key, in] : lanes_)
    if (in.held != stream_seq{}) gone_[in.held] = &in;
}

// The start.

key_order::progress key_order::learn_keys(std::int64_t& budget) {
  for (; !unread_.empty(); unread_.pop_back()) {
    if ((budget -= cost_of_search_step) <= 0) return budget_is_spent;
    const stream_seq seq = unread_.back();
    const auto held = ledger_.held().find(seq);
    if (held == ledger_.held().end() && ledger_.pending().find(seq) == nullptr) continue;
    const result<storage::message_view> m = host_.store.read(seq);
    if (!m && !is_gone_or_damaged(m.error())) return read_first(seq);
    if (held == ledger_.held().end()) {
      if (m) on_delivered(seq, m->subject);
    } else if (!m) {
      keyless_[held->second.time] = seq;
    } else {
      lane& in = lane_of(m->subject);
      in.held = seq;
      in.search = seq + 1;
      file(in);
    }
  }
  return std::nullopt;
}

key_order::progress key_order::scan_one(std::int64_t& budget) {
  if ((budget -= cost_of_search_step) <= 0) return budget_is_spent;
  const stream_seq seq = host_.store.next_live(scan_);
  if (seq >= std::min(scan_end_, host_.store.marks().next)) {
    scan_ = scan_end_;
    return std::nullopt;
  }
  const result<storage::message_view> m = host_.store.read(seq);
  if (!m && !is_gone_or_damaged(m.error())) return read_first(seq);
  scan_ = seq + 1;
  if (!m) {
    damaged_ = seq;
    return std::nullopt;
  }
  budget -= std::ssize(m->headers) + std::ssize(m->body);
  if (!cursor_.matches(m->subject)) return std::nullopt;
  const auto lost =
      keyless_.empty() ? keyless_.end() : keyless_.find(hash_of_key(key_of(m->subject, tokens_)));
  if (lost != keyless_.end() && lost->second < seq) {
    lane& in = lane_of(m->subject);
    hold(in, seq);
    file(in);
    ledger_.ack(keyless_.extract(lost).mapped());
  } else if (lane* const in = find_lane(m->subject);
             in != nullptr && in->held != stream_seq{} && in->held < seq) {
    if (!in->knows_all) offer(*in, seq);
    if (seq >= count_end_) return std::nullopt;
    ++in->behind;
    ++behind_;
  }
  return std::nullopt;
}

key_order::progress key_order::prepare(std::int64_t& budget) {
  if (const progress stop = learn_keys(budget)) return stop;
  while (!keyless_.empty() && is_scanning())
    if (const progress stop = scan_one(budget)) return stop;
  for (const auto& [hash, seq] : std::exchange(keyless_, {}))
    ledger_.ack(seq);
  if (std::exchange(has_guessed_, false) && host_.sweep) host_.sweep();
  while (!gone_.empty()) {
    const auto [seq, in] = *gone_.begin();
    if (const progress stop = find_successor(*in, budget)) return stop;
    move_up(*in);
    ledger_.ack(seq);
  }
  return std::nullopt;
}

key_order::progress key_order::recount(std::int64_t& budget) {
  if (ledger_.held().empty()) scan_ = scan_end_;
  while (is_scanning())
    if (const progress stop = scan_one(budget)) return stop;
  return std::nullopt;
}

} // namespace troupe::jetstream
