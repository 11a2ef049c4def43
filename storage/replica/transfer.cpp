// Transfers: slices of the messages, then a snapshot of the consumers.
//
// A slice never moves the follower beyond the snapshot's last sequence, so the entries behind the
// snapshot bring all later messages. It may have removals of those entries already.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/invariant.hpp"
#include "storage/replica/entry_applier.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/replica/erasure_list.hpp"
#include "storage/replica/replica_files.hpp"

namespace troupe::storage {
namespace {

/// Messages that a slice passes on the leader, and effects or removals in one step of a follower.
constexpr size_t most_slice_steps = 32 * 1024, most_applied_steps = 2048;
/// So many neighbouring messages that the follower has too count as one.
constexpr size_t present_per_step = 32;

/// `progress`: where the next effect begins, and how many sequences of it are done at least.
struct slice_progress {
  uint32_t offset = 0, done = 0;

  static slice_progress of(uint64_t packed) {
    return {static_cast<uint32_t>(packed), static_cast<uint32_t>(packed >> 32)};
  }
  uint64_t packed() const { return uint64_t{done} << 32 | offset; }
};

error lacks_earlier_slice(stream_seq next) {
  return {errc::malformed,
          "a part of the transfer is missing, from sequence " + std::to_string(value(next))};
}

/// Removes the store's messages in the range and uses up the rest. `none` when that is done.
result<search_result> apply_gone(stream_store& store, sequence_range gone, uint32_t& done,
                                 size_t& steps) {
  using outcome = search_result::outcome;
  const stream_marks& marks = store.marks();
  const stream_seq end = end_of(gone);
  if (gone.first > marks.next) return lacks_earlier_slice(marks.next);
  if (gone.first <= marks.live)
    if (const auto missing = store.remove_before(store.row_start(end)).needs_read)
      return search_result{outcome::needs_read, *missing};
  // Cold messages go only by their entries.
  const stream_seq from = gone.first + std::min<uint64_t>(done, gone.count);
  for (stream_seq at = store.next_live(std::max(from, store.cold_end()));
       at < std::min(end, marks.next); at = store.next_live(at)) {
    done = static_cast<uint32_t>(std::min<uint64_t>(at - gone.first, UINT32_MAX));
    if (++steps > most_applied_steps) return search_result{outcome::more, at};
    const auto removal = store.remove(at);
    if (removal) continue;
    if (removal.error().code != errc::unavailable) return removal.error();
    return search_result{outcome::needs_read, at};
  }
  if (end > marks.next) store.skip(end - marks.next, marks.last_time);
  return search_result{};
}

result<void> apply_slice_effect(stream_store& store, const format::effect& effect,
                                const apply_listener& listener) {
  using format::effect_kind;
  if (effect.kind == effect_kind::id) return apply_effect(store, effect, listener);
  if (effect.kind != effect_kind::message && effect.kind != effect_kind::needs)
    return error{errc::malformed, "a slice has an effect of an entry"};
  const stream_seq next = store.marks().next;
  if (effect.message.sequence > next) return lacks_earlier_slice(next);
  return effect.kind == effect_kind::needs ? result<void>{} : apply_effect(store, effect, listener);
}

} // namespace

result<transfer_slice> replica_files::read_slice(stream_seq from, stream_seq theirs,
                                                 stream_seq last, std::size_t most_bytes) const {
  const stream_marks& marks = store_.marks();
  invariant(last < marks.next);
  const stream_seq end = last + 1, first = std::min(store_.row_start(marks.live), end);
  transfer_slice slice;
  stream_seq& at = slice.next = std::max(from, first);
  format::put_first(slice.bytes, first);
  // Also if the front has passed the range: `first` may then be within a row of a later entry.
  if (const stream_seq local = std::min(store_.cold_end(), end); from < local) {
    format::put_cold_range(slice.bytes, {local, cold_mark()});
    at = std::max(at, local);
  }
  if (at < end) format::put_needs(slice.bytes, std::max(at, std::min(theirs, last) + 1));
  for (size_t steps = 0; at < end && steps < most_slice_steps; ++steps) {
    if (steps > 0 && slice.bytes.size() >= most_bytes) break;
    if (const stream_seq live = std::min(store_.next_live(at), end); live > at) {
      format::put_gone(slice.bytes, {at, live - at});
      at = live;
      continue;
    }
    if (at <= theirs) {
      const uint64_t reach =
          std::min(std::min(theirs, last) + 1 - at, (most_slice_steps - steps) * present_per_step);
      const stream_seq gap = store_.next_gap(at, at + reach);
      steps += (gap - std::exchange(at, gap) - 1) / present_per_step;
      continue;
    }
    const auto message = store_.read(at);
    if (!message && message.error().code != errc::unavailable) return message.error();
    if (!message) {
      slice.needs_read = at;
      break;
    }
    format::put_message(slice.bytes, *message);
    ++at;
  }
  if (slice.needs_read == from) slice.bytes.clear();
  return slice;
}

result<search_result> replica_files::apply_slice(std::string_view slice, std::uint64_t& progress,
                                                 const apply_listener& listener) {
  invariant(!is_leading_);
  if (slice.size() > UINT32_MAX) return error{errc::malformed, "a slice exceeds 4 GiB"};
  slice_progress at = slice_progress::of(progress);
  invariant(at.offset <= slice.size());
  search_result step;
  format::effect effect;
  for (size_t steps = 0; at.offset < slice.size(); ++steps) {
    if (steps >= most_applied_steps) {
      step.what = search_result::outcome::more;
      break;
    }
    std::string_view rest = slice.substr(at.offset);
    if (auto done = format::take_effect(rest, effect); !done) return done.error();
    if (effect.kind == format::effect_kind::gone) {
      const auto removal = apply_gone(store_, effect.range(), at.done, steps);
      if (!removal) return removal.error();
      step = *removal;
      if (step.what != search_result::outcome::none) break;
    } else if (effect.kind == format::effect_kind::first) {
      const stream_seq first = store_.row_start(effect.message.sequence);
      if (const auto missing = store_.remove_before(first).needs_read) {
        step = {search_result::outcome::needs_read, *missing};
        break;
      }
    } else if (effect.kind == format::effect_kind::cold_range) {
      if (effect.message.sequence > store_.marks().next) {
        step.what = search_result::outcome::found;
        break;
      }
    } else if (auto done = apply_slice_effect(store_, effect, listener); !done) {
      return done.error();
    }
    at = {static_cast<uint32_t>(slice.size() - rest.size()), 0};
  }
  progress = at.packed();
  return step;
}

std::string replica_files::snapshot() const {
  std::string bytes;
  format::put_consumers(bytes, encode_consumers(entries()));
  format::put_digest(bytes, digest_of(store_));
  if (store_.cold_log().record_number() > 0)
    format::put_cold_range(bytes, {store_.cold_end(), cold_mark()});
  return bytes;
}

result<std::optional<stream_seq>> replica_files::install(raft::log_position at,
                                                         std::string_view snapshot) {
  const auto cold = format::find_cold_range(snapshot);
  if (cold && lacks(*cold)) return error{errc::malformed, "the transfer lacks its cold messages"};
  format::effect consumers, end, range;
  for (format::effect* effect : {&consumers, &end})
    if (auto done = format::take_effect(snapshot, *effect); !done) return done.error();
  if (cold) (void)format::take_effect(snapshot, range);
  if (consumers.kind != format::effect_kind::consumers || end.kind != format::effect_kind::digest
      || !snapshot.empty())
    return error{errc::malformed, "the leader has sent a malformed snapshot"};
  const stream_seq next = std::max(store_.marks().next, end.digest.first);
  if (next <= end.digest.last) return lacks_earlier_slice(next);
  consumer_replay theirs;
  if (auto done = theirs.apply_entry(consumers.message.body); !done) return done.error();
  const std::vector<listed_erasure> erasures = listed_erasures(theirs);
  const stream_seq first = store_.row_start(end.digest.first);
  std::vector<planned_removal> removals{{planned_removal::kind::front, first}};
  // The store's mark and its erasures survive a crash together. The node's log may still have a
  // message that the store has erased.
  for (const listed_erasure& one : erasures)
    if (one.entry > store_.mark().index)
      removals.push_back({planned_removal::kind::erasure, one.sequence});
  return change_store(removals, [&]() -> result<void> {
    if (auto done = log_.install(at, consumers.message.body); !done) return done;
    has_consumers_ = true;
    has_erasure_ = has_erasure_ || !erasures.empty();
    store_.remove_before(first).value();
    for (const planned_removal& one : std::span{removals}.subspan(1))
      invariant(!store_.erase_removed(one.sequence));
    set_store_mark(store_, at, end.digest);
    return {};
  });
}

} // namespace troupe::storage
