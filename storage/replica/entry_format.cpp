#include "storage/replica/entry_format.hpp"

#include <string>
#include <string_view>

#include "protocol/codec/field_codec.hpp"
#include "storage/bytes.hpp"
#include "storage/segment/segment_format.hpp"

namespace troupe::storage::format {
namespace {

/// Kind, sequence, time and three sizes. They are fixed, since each message has them.
constexpr size_t message_head_bytes = 25;
/// Above the largest message, and below what a record can hold.
constexpr uint32_t most_body_bytes = 128 << 20;

void put_kind(std::string& out, effect_kind kind, stream_seq sequence) {
  out += static_cast<char>(kind);
  put_number(out, value(sequence));
}

/// The sequences from `first` on are those of messages that can exist.
bool are_sequences(stream_seq first, uint64_t count) {
  return first != stream_seq{} && count <= max_sequence - first;
}

bool take_message_fields(byte_reader& in, message_view& message) {
  const std::string_view head = in.bytes(message_head_bytes - 1);
  if (!in.ok()) return false;
  message.sequence = stream_seq{get<uint64_t>(head.data())};
  message.time = get<int64_t>(head.data() + 8);
  message.subject = in.bytes(get<uint16_t>(head.data() + 16));
  message.headers = in.bytes(get<uint16_t>(head.data() + 18));
  message.body = in.bytes(get<uint32_t>(head.data() + 20));
  return are_sequences(message.sequence, 1) && message.body.size() <= most_body_bytes;
}

bool take_digest_fields(byte_reader& in, store_digest& digest) {
  digest = {stream_seq{in.number()}, stream_seq{in.number()}, in.number(), in.number(),
            in.fixed<int64_t>()};
  return digest.last < max_sequence && are_sequences(digest.first, 0)
         && digest.first <= digest.last + 1;
}

bool take_effect_fields(byte_reader& in, effect& into) {
  message_view& message = into.message;
  if (into.kind == effect_kind::message) return take_message_fields(in, message);
  if (into.kind == effect_kind::digest) return take_digest_fields(in, into.digest);
  if (into.kind == effect_kind::cold_digest) {
    into.kind = effect_kind::digest;
    if (!take_digest_fields(in, into.digest)) return false;
    into.digest.cold_end = stream_seq{in.number()};
    into.digest.row_sum = in.fixed<uint64_t>();
    return into.digest.cold_end <= into.digest.last + 1;
  }
  if (into.kind == effect_kind::consumers || into.kind == effect_kind::cold) {
    message.body = in.sized();
    return true;
  }
  message.sequence = stream_seq{in.number()};
  switch (into.kind) {
  case effect_kind::skip:
  case effect_kind::gone:
    into.count = in.number();
    if (into.kind == effect_kind::skip) message.time = in.fixed<int64_t>();
    return into.count > 0 && are_sequences(message.sequence, into.count);
  case effect_kind::remove:
  case effect_kind::erase:
    message.subject = in.sized();
    return are_sequences(message.sequence, 1) && message.subject.size() <= UINT16_MAX;
  case effect_kind::id:
    message.time = in.fixed<int64_t>();
    message.body = in.sized();
    return are_sequences(message.sequence, 1);
  case effect_kind::cold_range:
    into.count = in.number();
    return message.sequence <= max_sequence;
  case effect_kind::first:
  case effect_kind::needs:
    return are_sequences(message.sequence, 0);
  default:
    return false;
  }
}

} // namespace

void put_message(std::string& out, const message_view& message) {
  char head[message_head_bytes];
  put(head, effect_kind::message);
  put(head + 1, value(message.sequence));
  put(head + 9, message.time);
  put(head + 17, static_cast<uint16_t>(message.subject.size()));
  put(head + 19, static_cast<uint16_t>(message.headers.size()));
  put(head + 21, static_cast<uint32_t>(message.body.size()));
  out.append(head, sizeof head)
      .append(message.subject)
      .append(message.headers)
      .append(message.body);
}

void put_skip(std::string& out, sequence_range skipped, int64_t time) {
  put_kind(out, effect_kind::skip, skipped.first);
  put_number(out, skipped.count);
  put_fixed(out, time);
}

void put_removal(std::string& out, stream_seq sequence, std::string_view subject, bool erase) {
  put_kind(out, erase ? effect_kind::erase : effect_kind::remove, sequence);
  put_sized(out, subject);
}

void put_first(std::string& out, stream_seq first) { put_kind(out, effect_kind::first, first); }

void put_id(std::string& out, std::string_view id, stream_seq sequence, int64_t time) {
  put_kind(out, effect_kind::id, sequence);
  put_fixed(out, time);
  put_sized(out, id);
}

void put_consumers(std::string& out, std::string_view changes) {
  out += static_cast<char>(effect_kind::consumers);
  put_sized(out, changes);
}

void put_cold(std::string& out, const cold_change& change) {
  out += static_cast<char>(effect_kind::cold);
  put_sized(out, encode_fields(change));
}

void put_digest(std::string& out, const store_digest& digest) {
  const bool is_cold = digest.cold_end != stream_seq{};
  put_kind(out, is_cold ? effect_kind::cold_digest : effect_kind::digest, digest.first);
  for (const uint64_t number : {value(digest.last), digest.messages, digest.bytes})
    put_number(out, number);
  put_fixed(out, digest.last_time);
  if (!is_cold) return;
  put_number(out, value(digest.cold_end));
  put_fixed(out, digest.row_sum);
}

void put_cold_range(std::string& out, cold_range range) {
  put_kind(out, effect_kind::cold_range, range.end);
  put_number(out, value(range.mark));
}

void put_gone(std::string& out, sequence_range gone) {
  put_kind(out, effect_kind::gone, gone.first);
  put_number(out, gone.count);
}

void put_needs(std::string& out, stream_seq next) { put_kind(out, effect_kind::needs, next); }

result<void> take_effect(std::string_view& bytes, effect& into) {
  byte_reader in{bytes};
  into.kind = in.fixed<effect_kind>();
  if (into.kind > effect_kind::cold_range)
    return error{errc::unavailable, "the leader has sent an effect of kind "
                                        + std::to_string(static_cast<unsigned>(into.kind))
                                        + ", which needs a newer release; upgrade this node"};
  if (!take_effect_fields(in, into) || !in.ok())
    return error{errc::malformed, "the leader has sent a malformed effect"};
  bytes = in.rest();
  return {};
}

std::optional<cold_range> find_cold_range(std::string_view bytes) {
  effect one;
  for (int i = 0; i < 3 && !bytes.empty() && take_effect(bytes, one); ++i)
    if (one.kind == effect_kind::cold_range)
      return cold_range{one.message.sequence, raft::log_index{one.count}};
  return std::nullopt;
}

} // namespace troupe::storage::format
