// The answers of nats-server's API, as far as a migration needs them.
//
// Pure, and safe on any bytes. Errors are those of `api_response::outcome`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/migrate/migration_calls.hpp"
#include "protocol/jetstream/client/api_pager.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/source_header.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

struct foreign_state {
  std::uint64_t messages = 0, bytes = 0, first = 0, last = 0;
  std::int64_t last_time = 0;
  std::uint64_t gaps = 0;             // sequences between first and last without a message
  std::vector<std::uint64_t> deleted; // those, if they were asked for
};

struct foreign_stream {
  stream_config config;
  std::int64_t created = 0;
  foreign_state state;
  bool tells_positions = false; // since nats-server 2.15
  std::vector<source_position> positions;
  bool has_idle_origin = false; // a mirror or source has no working consumer
  bool has_group = false, is_growing = false;
};

struct foreign_consumer {
  std::string name;
  consumer_config config;
  std::int64_t created = 0;
  consumer_summary summary;
  std::uint64_t undelivered = 0;
  bool is_paused = false;
};

struct foreign_message {
  std::uint64_t sequence = 0;
  std::int64_t time = 0;
  std::string subject, headers, body;
};

struct foreign_server {
  std::string name, version;
  std::uint64_t clients = 0, leaf_nodes = 0, gateways = 0;
};

bool is_release_at_least(std::string_view version, std::uint64_t major, std::uint64_t minor);

result<foreign_stream> read_foreign_stream(std::string_view json);
result<foreign_consumer> read_foreign_consumer(std::string_view json);
/// A consumer that does not answer is an error.
result<std::vector<foreign_consumer>> read_foreign_consumers(const page_source& pages);
result<foreign_message> read_foreign_message(std::string_view json);
/// From VARZ.
result<foreign_server> read_foreign_server(std::string_view json);
/// From ROUTEZ: the ids of the servers, each once.
result<std::vector<std::string>> read_foreign_routes(std::string_view json);
/// From JSZ.
result<std::vector<std::string>> read_foreign_accounts(std::string_view json);

/// The headers of a call in the system account. Of `client_headers` only those pass that the API
/// reads: another one could name another account.
std::string foreign_call_headers(std::string_view account, std::string_view server,
                                 std::string_view cluster, std::string_view client_headers = {});

} // namespace troupe::jetstream
