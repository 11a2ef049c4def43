// What a server is told about the other clusters of its super-cluster, by the gateway block.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/security_options.hpp"

namespace troupe::config {

/// A cluster to dial. An entry with this cluster's own name is allowed, and is not dialed.
struct remote_gateway_options {
  std::string name;
  std::vector<std::string> urls;  // some with logins
  std::optional<tls_options> tls; // none: that of the gateway block

  bool operator==(const remote_gateway_options&) const = default;
};

/// Zeros stand for defaults, which `gateway_with_defaults` fills in.
struct gateway_options {
  std::string name; // of this cluster
  std::string host;
  int port = 0;           // 0: no gateways, random_port: the system chooses
  std::string user, pass; // the login that other clusters must present; both empty: none
  std::chrono::nanoseconds auth_timeout{};
  std::optional<tls_options> tls;
  std::string advertise;
  int64_t connect_retries = 0; // for discovered clusters
  bool connect_backoff = false;
  std::vector<remote_gateway_options> gateways;
  bool reject_unknown = false; // only the clusters in `gateways` may connect
  std::chrono::nanoseconds ping_interval{}, write_deadline{};
  std::string write_timeout; // "close": a link that takes nothing within the deadline ends
  int64_t ping_max = 0;

  bool operator==(const gateway_options&) const = default;
};

struct server_options;
/// The gateway block as the server uses it.
gateway_options gateway_with_defaults(const server_options& options);

} // namespace troupe::config
