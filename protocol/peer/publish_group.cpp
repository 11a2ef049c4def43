#include "protocol/peer/publish_group.hpp"

#include <array>
#include <charconv>

namespace troupe {
namespace {

constexpr std::size_t stamp_fields = 5, stamp_field_bytes = 17;

std::string with_stream_of(std::string_view prefix, std::string_view group) {
  static_assert(publish_group_prefix.size() == end_group_prefix.size());
  return std::string(prefix).append(group.substr(publish_group_prefix.size()));
}

} // namespace

std::string publish_group(std::uint64_t stream) {
  return std::string(publish_group_prefix) + std::to_string(stream);
}
std::string import_group(std::string_view group, std::uint64_t import) {
  return std::string(group).append("-").append(std::to_string(import));
}
std::string publish_group_of(std::string_view group) {
  return with_stream_of(publish_group_prefix, group);
}
std::string end_group_of(std::string_view group) { return with_stream_of(end_group_prefix, group); }
std::string publish_probe_subject(std::string_view group) {
  return with_stream_of(probe_prefix, group);
}
std::string leader_subject_of(std::string_view group, std::string_view node) {
  return with_stream_of("$NRG.T.L.", group).append(".").append(node);
}
std::string receipt_subject(std::uint64_t sender) { return "$NRG.T.R." + std::to_string(sender); }

void append_stamp(std::string& name, const publish_stamp& stamp) {
  char text[stamp_fields * stamp_field_bytes];
  char* at = text;
  for (const std::uint64_t field : {stamp.sender, stamp.number, stamp.number - stamp.previous,
                                    stamp.number - stamp.floor, stamp.tag}) {
    *at = ':';
    at = std::to_chars(at + 1, at + stamp_field_bytes, field, 16).ptr;
  }
  name.append(text, static_cast<std::size_t>(at - text));
}

std::optional<publish_stamp> read_stamp(std::string_view text) {
  std::array<std::uint64_t, stamp_fields> all{};
  const char *at = text.data(), *const end = at + text.size();
  for (std::uint64_t& field : all) {
    if (at == end || *at != ':') return std::nullopt;
    const std::from_chars_result read = std::from_chars(at + 1, end, field, 16);
    if (read.ec != std::errc{}) return std::nullopt;
    at = read.ptr;
  }
  const auto [sender, number, to_previous, to_floor, tag] = all;
  const publish_stamp stamp{sender, number, number - to_previous, number - to_floor, tag};
  if (at != end || !stamp.is_valid()) return std::nullopt;
  return stamp;
}

} // namespace troupe
