#include "actors/jetstream/stream/sender_table.hpp"

#include <algorithm>
#include <string>

#include "protocol/invariant.hpp"

namespace troupe::jetstream {
namespace {

/// A receipt stays below the payload that a nats-server between two gateways takes.
constexpr std::size_t outcomes_per_receipt = 2048;
/// Far above what a sender has under way before it pauses its publishers.
constexpr std::size_t most_outcomes_of_sender = 1 << 18;

} // namespace

void sender_table::sender_state::raise_floor(std::uint64_t to) {
  if (to <= floor) return;
  floor = to;
  outcomes.erase(outcomes.begin(), std::ranges::find_if(outcomes, [to](const publish_outcome& one) {
                   return one.end() > to;
                 }));
}

std::vector<publish_outcome> sender_table::sender_state::slice(std::uint64_t from,
                                                               std::uint64_t through) const {
  std::vector<publish_outcome> out;
  for (auto at = std::ranges::upper_bound(outcomes, from, {}, &publish_outcome::end);
       at != outcomes.end() && std::max(from, at->number) <= through; ++at) {
    publish_outcome& part = out.emplace_back(*at);
    part.number = std::max(from, at->number);
    part.count = std::min(at->end(), through + 1) - part.number;
    part.seq += part.number - at->number;
  }
  return out;
}

std::vector<publish_receipt> sender_table::sender_state::receipts(std::uint64_t from) const {
  std::vector<publish_receipt> out;
  out.push_back({{}, from, released, floor});
  for (publish_outcome& one : slice(from, released)) {
    if (const auto& so_far = out.back().outcomes;
        so_far.size() >= outcomes_per_receipt && so_far.back().number != one.number) {
      out.back().through = one.number - 1;
      out.push_back({{}, one.number, released, floor});
    }
    out.back().outcomes.push_back(std::move(one));
  }
  return out;
}

sender_table::sender_state* sender_table::find(std::uint64_t sender) {
  if (latest_.first == sender) return latest_.second;
  const auto at = senders_.find(sender);
  if (at == senders_.end()) return nullptr;
  latest_ = {sender, &at->second};
  return latest_.second;
}

bool sender_table::make_room(nanos now) {
  if (senders_.size() < kept_senders) return true;
  const auto oldest =
      std::ranges::min_element(senders_, {}, [](const auto& one) { return one.second.used_at; });
  const sender_state& state = oldest->second;
  const bool has_room = senders_.size() < most_senders;
  if (state.accepted != state.released || (has_room && now - origin_ < state.used_at + idle_after))
    return has_room;
  complete_since_ = std::max(complete_since_, state.used_at);
  evicted_.push_back(oldest->first);
  senders_.erase(oldest);
  latest_ = {};
  return true;
}

// Messages.

bool sender_table::accept(const publish_stamp& stamp, nanos now) {
  sender_state* state = find(stamp.sender);
  if (state == nullptr) {
    if (stamp.previous >= stamp.floor || !make_room(now)) return false;
    state = &senders_[stamp.sender];
  }
  state->raise_floor(stamp.floor);
  const std::uint64_t last = std::max(state->accepted, state->floor - 1);
  if (stamp.number <= last || stamp.previous > last
      || state->outcomes.size() >= most_outcomes_of_sender)
    return false;
  state->accepted = stamp.number;
  state->used_at = now - origin_;
  return true;
}

void sender_table::add_stored(const publish_stamp& stamp, std::uint64_t seq) {
  std::vector<publish_outcome>& all = find(stamp.sender)->outcomes;
  if (!all.empty() && all.back().seq != 0 && all.back().end() == stamp.number
      && all.back().seq + all.back().count == seq)
    ++all.back().count;
  else all.push_back({stamp.number, 1, seq});
}

void sender_table::add_answer(const publish_stamp& stamp, std::string_view headers,
                              std::string_view body, bool confirms) {
  find(stamp.sender)
      ->outcomes.push_back({stamp.number, 1, 0, std::string(headers).append(body),
                            static_cast<std::uint32_t>(headers.size()), confirms});
}

void sender_table::finish(const publish_stamp& stamp) {
  sender_state& state = *find(stamp.sender);
  invariant(state.taken < stamp.number && stamp.number <= state.accepted);
  if (state.taken == state.sealed) changed_.push_back(stamp.sender);
  state.taken = stamp.number;
}

void sender_table::drop_unfinished() {
  for (auto& [id, state] : senders_)
    state.accepted = state.taken;
}

// Receipts.

std::vector<std::uint64_t> sender_table::senders() const {
  std::vector<std::uint64_t> all;
  all.reserve(senders_.size());
  for (const auto& [id, state] : senders_)
    all.push_back(id);
  return all;
}

std::uint64_t sender_table::seal(std::uint64_t sender) {
  sender_state& state = *find(sender);
  invariant(state.released <= state.sealed && state.sealed <= state.taken);
  state.sealed = state.taken;
  return state.sealed;
}

std::vector<publish_receipt> sender_table::release(std::uint64_t sender, std::uint64_t through,
                                                   std::string_view refusal) {
  sender_state* state = find(sender);
  if (state == nullptr || through < state->released) return {};
  invariant(through <= state->sealed);
  const std::uint64_t from = std::exchange(state->released, through) + 1;
  if (refusal.empty()) return state->receipts(from);
  // The later messages are lost with this write.
  std::vector<publish_outcome> all = state->slice(0, from - 1);
  for (publish_outcome& one : state->slice(from, state->taken)) {
    for (std::uint64_t n = one.number; one.confirms && n < one.end(); ++n)
      all.push_back({n, 1, 0, std::string(refusal), 0, false});
    if (!one.confirms) all.push_back(std::move(one));
  }
  state->outcomes = std::move(all);
  return state->receipts(from);
}

std::vector<publish_receipt> sender_table::release_all(std::uint64_t sender) {
  sender_state& state = *find(sender);
  state.released = seal(sender);
  return state.receipts(state.floor);
}

std::vector<publish_receipt> sender_table::answer_probe(const publish_stamp& probe,
                                                        std::uint64_t leadership, nanos now) {
  sender_state unknown;
  sender_state* const known = find(probe.sender);
  sender_state& state = known != nullptr ? *known : unknown;
  state.raise_floor(probe.floor);
  if (state.outcomes.empty()) state.outcomes.shrink_to_fit();
  std::vector<publish_receipt> out = state.receipts(probe.floor);
  out.back().status =
      leader_status{probe.tag, leadership, state.accepted, now - origin_ - complete_since_};
  return out;
}

bool sender_table::is_settled() const {
  return std::ranges::all_of(
      senders_, [](const auto& one) { return one.second.taken == one.second.released; });
}

// Records.

sender_record sender_table::record(std::uint64_t sender, std::uint64_t after, nanos now) const {
  sender_record out{sender, 0, 0, now - origin_, complete_since_};
  if (const auto at = senders_.find(sender); at != senders_.end()) {
    out.floor = at->second.floor;
    out.taken = at->second.taken;
    out.outcomes = at->second.slice(after + 1, out.taken);
  }
  return out;
}

void sender_table::load(sender_record record, nanos now) {
  origin_ = std::min(origin_, now - record.at);
  complete_since_ = std::max(complete_since_, record.complete_since);
  if (record.sender == 0) return;
  sender_state& state = senders_[record.sender];
  for (publish_outcome& one : record.outcomes)
    if (one.number > state.taken) state.outcomes.push_back(std::move(one));
  state.raise_floor(record.floor);
  state.accepted = state.taken = state.sealed = state.released = record.taken;
  state.used_at = record.at;
}

} // namespace troupe::jetstream
