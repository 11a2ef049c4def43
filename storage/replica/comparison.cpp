#include "storage/replica/comparison.hpp"

#include <algorithm>

#include "storage/replica/entry_format.hpp"

namespace troupe::storage {
namespace {

std::string removed_only_here(stream_seq sequence) {
  return "it has removed message " + std::to_string(value(sequence)) + ", which the leader has";
}

/// Its sequences come from its configuration.
bool is_unused_store(const stream_store& store) {
  return store.totals().messages == 0 && store.mark() == raft::log_position{};
}

/// The leader has all messages from `at` to before `end`.
std::string compare_presence(const stream_store& store, stream_seq at, stream_seq end) {
  end = std::min(end, store.marks().next);
  const stream_seq gap = store.next_gap(at, end);
  return gap < end ? removed_only_here(gap) : std::string();
}

result<slice_comparison> compare_sample(const stream_store& store, const message_view& theirs) {
  const auto own = store.read(theirs.sequence);
  if (!own && own.error().code == errc::unavailable) return slice_comparison{{}, theirs.sequence};
  if (!own) return own.error();
  if (own->time == theirs.time && own->subject == theirs.subject && own->headers == theirs.headers
      && own->body == theirs.body)
    return slice_comparison{};
  return slice_comparison{"its message " + std::to_string(value(theirs.sequence))
                          + " is not the leader's"};
}

} // namespace

result<void> add_sample(const stream_store& store, stream_seq from, stream_seq theirs,
                        transfer_slice& slice) {
  stream_seq newest{};
  const stream_seq end = std::min({theirs, slice.next - 1, store.marks().next - 1}) + 1;
  for (stream_seq at = store.next_live(std::max(from, store.cold_end())); at < end;
       at = store.next_live(newest + 1))
    newest = store.next_gap(at, end) - 1;
  if (newest == stream_seq{}) return {};
  const auto sample = store.read(newest);
  if (sample) format::put_message(slice.bytes, *sample);
  else if (sample.error().code == errc::unavailable) slice = {{}, from, newest};
  else return sample.error();
  return {};
}

result<slice_comparison> compare_slice(const stream_store& store, std::string_view slice,
                                       stream_seq from, stream_seq next, bool is_behind) {
  using format::effect_kind;
  slice_comparison out;
  if (from >= store.marks().next || is_unused_store(store)) return out;
  message_view sample;
  format::effect effect;
  while (!slice.empty() && out.difference.empty()) {
    if (auto done = format::take_effect(slice, effect); !done) return done.error();
    if (effect.kind == effect_kind::message) sample = effect.message;
    if (effect.kind == effect_kind::first || effect.kind == effect_kind::cold_range)
      from = std::max(from, effect.message.sequence);
    if (effect.kind != effect_kind::gone || !is_behind) continue;
    out.difference = compare_presence(store, from, effect.message.sequence);
    from = std::max(from, end_of(effect.range()));
  }
  if (is_behind && out.difference.empty()) out.difference = compare_presence(store, from, next);
  if (out.difference.empty() && sample.sequence >= store.cold_end()
      && store.contains(sample.sequence))
    return compare_sample(store, sample);
  return out;
}

std::string compare_snapshot(const stream_store& store, std::string_view snapshot) {
  const store_state own = store.totals();
  if (is_unused_store(store)) return {};
  format::effect effect;
  while (effect.kind != format::effect_kind::digest)
    if (!format::take_effect(snapshot, effect)) return {}; // `install` refuses it
  if (own.last > effect.digest.last)
    return "its last sequence is " + std::to_string(value(own.last)) + ", and the leader's "
           + std::to_string(value(effect.digest.last));
  return own.first > effect.digest.first ? removed_only_here(effect.digest.first) : std::string();
}

} // namespace troupe::storage
