#include "storage/replica/patch.hpp"

#include <algorithm>

#include "storage/replica/entry_format.hpp"

namespace troupe::storage {
namespace {

constexpr size_t most_patch_steps = 32 * 1024, most_patch_bytes = 256 * 1024;

/// The first sequence in [from, end) of which the store knows nothing, with those that follow it.
/// None of them has a message.
sequence_range first_unknown(const std::vector<sequence_range>& unknown, stream_seq from,
                             stream_seq end) {
  const auto range = std::ranges::upper_bound(unknown, from, {}, end_of);
  if (range == unknown.end() || range->first >= end) return {end, 0};
  const stream_seq first = std::max(from, range->first);
  return {first, std::min(end, end_of(*range)) - first};
}

} // namespace

result<store_patch> read_patch(const stream_store& store, sequence_range wanted,
                               patch_content content, const std::vector<sequence_range>& unknown) {
  const stream_seq end = std::min(end_of(wanted), store.marks().next);
  if (wanted.first >= end) return store_patch{{{}, end_of(wanted), {}}, true};
  store_patch patch;
  std::string& bytes = patch.slice.bytes;
  stream_seq& at = patch.slice.next = wanted.first;
  // The asker of messages needs the rows also for expired ones, or its entries would not fit.
  const stream_seq front =
      content == patch_content::messages ? at : store.row_start(store.marks().live);
  // The removals may end within a row that the asker has yet to get, so it needs the cold mark.
  if (at < std::min(front, store.cold_end()))
    format::put_cold_range(bytes, {at, store.cold_log().progress().mark});
  for (size_t steps = 0; at < end && steps < most_patch_steps && bytes.size() < most_patch_bytes;
       ++steps) {
    if (at >= front && at < store.cold_end()) {
      at = std::min(store.cold_end(), end);
      format::put_cold_range(bytes, {at, store.cold_log().progress().mark});
      if (content == patch_content::messages) break;
      continue;
    }
    if (const stream_seq live = std::min(at < front ? front : store.next_live(at), end);
        live > at) {
      const sequence_range lacked = first_unknown(unknown, at, live);
      if (lacked.first == wanted.first) return store_patch{{{}, end_of(lacked), {}}, true};
      if (lacked.first == at) break;
      if (content == patch_content::removals) format::put_gone(bytes, {at, lacked.first - at});
      at = lacked.first;
      continue;
    }
    if (content == patch_content::messages) {
      const auto message = store.read(at);
      if (!message && message.error().code != errc::unavailable) return message.error();
      if (!message) {
        patch.slice.needs_read = at;
        break;
      }
      format::put_message(bytes, *message);
    }
    ++at;
  }
  return patch;
}

std::optional<uint64_t> check_patch(std::string_view bytes, sequence_range range,
                                    patch_content content) {
  const bool has_messages = content == patch_content::messages;
  uint64_t count = 0;
  format::effect effect;
  for (stream_seq next = range.first; !bytes.empty(); ++count) {
    if (!format::take_effect(bytes, effect)) return std::nullopt;
    if (!has_messages && effect.kind == format::effect_kind::id) continue;
    if (!has_messages && effect.kind == format::effect_kind::cold_range
        && effect.message.sequence <= end_of(range))
      continue;
    if (effect.message.sequence < next
        || effect.kind != (has_messages ? format::effect_kind::message : format::effect_kind::gone))
      return std::nullopt;
    next = effect.message.sequence + (has_messages ? 1 : effect.count);
    if (next > end_of(range)) return std::nullopt;
  }
  return count;
}

} // namespace troupe::storage
