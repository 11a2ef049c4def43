// /clientz: the clients of all servers of the cluster, with the options of /connz. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "http/endpoints/connz.hpp"

namespace troupe::http {

/// Each server sends its first `offset + limit` clients, so their sum is bounded.
inline constexpr std::int64_t max_clientz_depth = 2000;

struct clientz_options {
  connz_options clients;
  std::string server; // empty: all
};
result<clientz_options> parse_clientz(const query& params);

/// Returns the body of the CONNZ request to another server.
std::string clientz_question(const clientz_options& options);

struct server_clients {
  std::string name, server_id;
  std::string_view state;   // "ok", or why its clients are missing
  observe::wall_time now{}; // by its clock
  observe::connections_snapshot first{};
  std::uint64_t total = 0;
};

/// Filters and sorts one server's connections, and keeps the first `offset + limit`.
void keep_first_clients(const clientz_options& options, const observe::connections_snapshot& all,
                        server_clients& into);
/// Reads an answer to `clientz_question`, and returns false if it is none. A JWT is not read: it
/// was sent to the system account.
bool read_clients(const clientz_options& options, std::string_view answer, server_clients& into);

std::string render_clientz(const clientz_options& options,
                           const std::vector<server_clients>& servers, observe::wall_time now);

} // namespace troupe::http
