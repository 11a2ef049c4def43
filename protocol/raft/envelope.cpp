#include "protocol/raft/envelope.hpp"

#include <bit>
#include <cstring>
#include <type_traits>

#include "protocol/raft/names.hpp"

namespace troupe::raft {
namespace {

constexpr std::string_view presence_suffix = ".up";

struct envelope_layout {
  std::uint8_t level, kind, reactor, spare_byte;
  std::uint32_t spare, total, offset;
  std::uint64_t domain, sender, sender_start, receiver_start, position, group;
};
static_assert(std::endian::native == std::endian::little, "envelopes are little endian");
static_assert(sizeof(envelope_layout) == envelope_bytes);
static_assert(std::has_unique_object_representations_v<envelope_layout>);

} // namespace

void write_envelope(char* to, const envelope& head) {
  const envelope_layout raw{.level = static_cast<std::uint8_t>(head.level),
                            .kind = static_cast<std::uint8_t>(head.kind),
                            .reactor = head.reactor,
                            .spare_byte = 0,
                            .spare = 0,
                            .total = head.total,
                            .offset = head.offset,
                            .domain = value(head.domain),
                            .sender = value(head.sender),
                            .sender_start = value(head.sender_start),
                            .receiver_start = value(head.receiver_start),
                            .position = head.position,
                            .group = value(head.group)};
  std::memcpy(to, &raw, sizeof raw);
}

std::optional<envelope> read_envelope(std::string_view payload) {
  if (payload.size() < envelope_bytes) return std::nullopt;
  envelope_layout raw{};
  std::memcpy(&raw, payload.data(), sizeof raw);
  const std::size_t piece = payload.size() - envelope_bytes;
  if (!speaks_level(raw.level) || raw.kind > static_cast<std::uint8_t>(envelope_kind::ack)
      || raw.reactor >= max_reactors || raw.spare_byte != 0 || raw.spare != 0)
    return std::nullopt;
  const auto kind = static_cast<envelope_kind>(raw.kind);
  if (piece > most_piece_bytes || raw.total > most_message_bytes || raw.offset + piece > raw.total
      || (raw.total != 0 && (piece == 0 || kind != envelope_kind::piece)))
    return std::nullopt;
  return envelope{.kind = kind,
                  .reactor = raw.reactor,
                  .domain = domain_id{raw.domain},
                  .sender = node_id{raw.sender},
                  .sender_start = incarnation{raw.sender_start},
                  .receiver_start = incarnation{raw.receiver_start},
                  .position = raw.position,
                  .group = group_id{raw.group},
                  .total = raw.total,
                  .offset = raw.offset,
                  .level = raw.level};
}

std::string lane_subject(node_id node, lane_number lane) {
  return std::string(subject_prefix) + to_text(node) + '.' + std::to_string(value(lane));
}

std::string presence_subject(node_id node) {
  return std::string(subject_prefix) + to_text(node) + std::string(presence_suffix);
}

bool is_presence_subject(std::string_view subject) {
  return subject.starts_with(subject_prefix) && subject.ends_with(presence_suffix);
}

/// The domain is hashed as a server's name is, so that any text gives one token.
std::string beat_subject(std::string_view jetstream_domain) {
  return std::string(subject_prefix) + "beat." + to_text(node_id_of(jetstream_domain));
}

std::string beat_filter() { return std::string(subject_prefix) + "beat.*"; }

} // namespace troupe::raft
