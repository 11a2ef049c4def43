// The body of `POST /ui/request`. Pure, and safe on any bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/operator/redrive_port.hpp"

namespace troupe::jetstream {

struct console_request {
  std::string subject{}, body{};
  std::optional<redrive_wishes> redrive{}; // instead; without an account
  std::uint64_t revision = 0; // not 0: `subject` is a key, to be deleted if this is its last one
};

/// The gate takes these calls as an operator's. So there are no headers, and only calls that have
/// one answer, send nowhere else, and give an operator no more than a client.
/// An unknown member is an error: a misspelt filter would redrive or purge everything.
result<console_request> parse_console_request(std::string_view json);

} // namespace troupe::jetstream
