// The header Nats-Stream-Source, which says where a sourced message came from:
//
//   <stream> <sequence> <filters> <destinations> <subject> [<identity>]
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

inline constexpr std::string_view stream_source_header = "Nats-Stream-Source";
inline constexpr std::string_view stream_identity_header = "Nats-Stream-Identity";

/// Tells a stream from an earlier one of the same name.
std::string stream_identity(const api_time& created);

/// Tells the sources of a stream apart: "<stream> <filters> <destinations>".
std::string source_key(const stream_source& source);

struct source_position {
  std::string key; // nats-server 2.9 wrote its first word only
  uint64_t sequence = 0;
  std::string identity{};
  bool operator==(const source_position&) const = default;
};

std::string write_source_header(const source_position& at, std::string_view subject);
std::optional<source_position> read_source_header(std::string_view value);

} // namespace troupe
