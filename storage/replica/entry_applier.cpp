#include "storage/replica/entry_applier.hpp"

#include <format>
#include <string>

#include "protocol/codec/field_codec.hpp"
#include "protocol/invariant.hpp"

namespace troupe::storage {
namespace {

std::string digest_text(const format::store_digest& digest) {
  return std::to_string(digest.messages) + " messages of " + std::to_string(digest.bytes)
         + " bytes in the sequences " + std::to_string(value(digest.first)) + " to "
         + std::to_string(value(digest.last))
         + (digest.cold_end == stream_seq{} ? ""
                                            : std::format(" (cold before {}, rows {:x})",
                                                          value(digest.cold_end), digest.row_sum));
}

error lacks_sequences(stream_seq next, stream_seq wanted) {
  return {errc::io_failed, "this replica lacks the sequences " + std::to_string(value(next))
                               + " to " + std::to_string(value(wanted) - 1)};
}

result<void> apply_removal(stream_store& store, const message_view& message, bool erase) {
  if (!store.contains(message.sequence)) {
    if (erase) invariant(!store.erase_removed(message.sequence)); // a slice has only removed it
    return {};
  }
  if (!store.fits_subject(message.sequence, message.subject))
    return error{errc::io_failed, "message " + std::to_string(value(message.sequence))
                                      + " has another subject than on the leader"};
  const auto gone = store.remove(message.sequence, message.subject, erase);
  return gone ? result<void>{} : gone.error();
}

} // namespace

format::store_digest digest_of(const stream_store& store) {
  const store_state now = store.totals();
  return {now.first,
          now.last,
          now.messages,
          now.bytes,
          now.last_time,
          store.cold_end(),
          store.cold_log().progress().row_sum};
}

result<void> compare_digest(const stream_store& store, const format::store_digest& leader) {
  format::store_digest own = digest_of(store);
  own.last_time = leader.last_time; // which shows no loss
  if (own == leader) return {};
  return error{errc::io_failed,
               "this replica has " + digest_text(own) + ", the leader " + digest_text(leader)};
}

void set_store_mark(stream_store& store, raft::log_position at,
                    const format::store_digest& leader) {
  if (store.totals().last == leader.last) store.set_mark(at, leader.last_time);
  else store.set_mark(at);
}

std::optional<cold_change> cold_change_of(const format::effect& effect) {
  if (effect.kind != format::effect_kind::cold) return std::nullopt;
  return decode_fields<cold_change>(effect.message.body);
}

std::optional<stream_seq> cold_erasure_of(const format::effect& effect) {
  const auto change = cold_change_of(effect);
  if (!change || !std::holds_alternative<cold_removed>(*change)) return std::nullopt;
  return erased_by(*change).value_or(stream_seq{});
}

std::vector<planned_removal> removals_of(std::string_view entry) {
  using format::effect_kind;
  using kind = planned_removal::kind;
  std::vector<planned_removal> all;
  for (format::effect effect; !entry.empty() && format::take_effect(entry, effect);) {
    const message_view& m = effect.message;
    if (effect.kind == effect_kind::remove) all.push_back({kind::message, m.sequence, m.subject});
    if (effect.kind == effect_kind::erase) all.push_back({kind::erasure, m.sequence, m.subject});
    if (effect.kind == effect_kind::first) all.push_back({kind::front, m.sequence});
    if (const auto erased = cold_erasure_of(effect)) all.push_back({kind::cold, *erased});
  }
  return all;
}

result<void> apply_effect(stream_store& store, const format::effect& effect,
                          const apply_listener& listener) {
  using format::effect_kind;
  const message_view& message = effect.message;
  const stream_seq next = store.marks().next;
  switch (effect.kind) {
  case effect_kind::message:
    if (message.sequence > next) return lacks_sequences(next, message.sequence);
    if (message.sequence < next) return {};
    if (listener.before_message) listener.before_message(message);
    store.append(message.subject, message.headers, message.body, message.time);
    if (listener.on_message) listener.on_message(message);
    return {};
  case effect_kind::skip:
    if (message.sequence > next) return lacks_sequences(next, message.sequence);
    if (const stream_seq end = end_of(effect.range()); end > next)
      store.skip(end - next, message.time);
    return {};
  case effect_kind::remove:
  case effect_kind::erase:
    return apply_removal(store, message, effect.kind == effect_kind::erase);
  case effect_kind::id:
    if (listener.on_id) listener.on_id(message.body, message.sequence, message.time);
    return {};
  case effect_kind::first:
    store.remove_before(message.sequence).value();
    return {};
  case effect_kind::cold: {
    const auto change = cold_change_of(effect);
    if (!change) return error{errc::malformed, "the leader has sent a malformed cold change"};
    store.set_paging(true); // its configuration may lag behind the log
    const auto missing = store.apply_cold(*change);
    if (!missing) return missing.error();
    if (!*missing) return {};
    return error{errc::malformed, "the leader has sent a cold change in the wrong place"};
  }
  default:
    return error{errc::malformed, "the leader has sent an effect in the wrong place"};
  }
}

} // namespace troupe::storage
