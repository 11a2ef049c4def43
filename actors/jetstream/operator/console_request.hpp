// The body of `POST /ui/request`. Pure, and safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/operator/redrive_port.hpp"

namespace troupe::jetstream {

struct console_publish {
  std::string subject{}, headers{}, data{}; // `headers` is a whole block, or empty
  bool awaits_stream = false;               // it goes as a request, for a PubAck

  std::size_t size() const { return headers.size() + data.size(); }
};

struct console_kick {
  std::string server_id{};
  std::uint64_t cid = 0;
};

struct console_request {
  std::string subject{}, body{};
  std::optional<redrive_wishes> redrive{}; // instead; without an account
  std::uint64_t revision = 0; // not 0: `subject` is a key, to be deleted if this is its last one
  std::optional<console_publish> publish{};   // instead
  std::optional<console_kick> close_client{}; // instead
};

/// The gate takes the API's calls as an operator's. So these have no headers and one answer, send
/// nowhere else, and give an operator no more than a client.
/// An unknown member is an error: a misspelt filter would redrive or purge everything.
result<console_request> parse_console_request(std::string_view json);

} // namespace troupe::jetstream
