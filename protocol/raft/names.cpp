#include "protocol/raft/names.hpp"

#include <cstdint>

#include "protocol/subject/account_functions.hpp"
#include "protocol/text.hpp"

namespace troupe::raft {

node_id node_id_of(std::string_view server_name) {
  std::uint64_t id = 0;
  for (const char c : account_hash(server_name))
    id = id << 8 | static_cast<std::uint8_t>(c);
  return node_id{id};
}

std::string to_text(node_id node) {
  std::string text;
  for (int shift = 56; shift >= 0; shift -= 8) {
    const auto c = static_cast<char>(value(node) >> shift);
    text += is_letter(c) || is_digit(c) ? c : '0';
  }
  return text;
}

lane_number lane_of(std::string_view account, std::string_view stream) {
  std::uint32_t hash = 2166136261; // FNV-1a
  for (const std::string_view part : {account, std::string_view("\n"), stream})
    for (const char c : part)
      hash = (hash ^ static_cast<std::uint8_t>(c)) * 16777619;
  return static_cast<lane_number>(hash ^ hash >> 8 ^ hash >> 16 ^ hash >> 24);
}

} // namespace troupe::raft
