// What a server is told about leaf nodes: those that connect to it, and its own remotes.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/cluster_options.hpp"
#include "config/security_options.hpp"

namespace troupe::config {

inline constexpr int default_leaf_port = 7422; // of URLs without one

/// An HTTP proxy through which a remote is dialed.
struct leaf_proxy_options {
  std::string url; // empty: none
  std::string user, pass;
  nanoseconds timeout{};
  std::optional<tls_options> tls; // of an https proxy
  bool operator==(const leaf_proxy_options&) const = default;
};

/// A server or cluster that this one dials.
struct leaf_remote_options {
  std::vector<std::string> urls; // as written, some with logins
  std::string account;           // the local one; empty: $G
  std::string credentials;       // a file with a JWT and a seed
  std::string nkey;              // a seed
  std::optional<tls_options> tls;
  std::vector<std::string> deny_imports, deny_exports;
  compression_wish compression;
  leaf_proxy_options proxy;
  nanoseconds first_info_timeout{}, dial_timeout{};
  bool no_randomize = false;
  bool hub = false; // this server is the hub although it dials
  bool ws_compression = false, ws_no_masking = false;
  bool isolate = false;           // the remote hears nothing of this server's other leaf nodes
  bool request_isolation = false; // this server hears nothing of the remote's
  bool disabled = false;
  bool ignore_discovered_servers = false;
  bool migrates_leaders = false; // jetstream_cluster_migrate
  nanoseconds leader_migrate_delay{};
  bool operator==(const leaf_remote_options&) const = default;
};

/// Zeros stand for defaults, which `leafnodes_with_defaults` fills in.
struct leaf_options {
  std::string host;
  int port = 0; // 0: no listener, random_port: the system chooses
  std::string advertise;
  bool no_advertise = false;
  // The authorization block; with nothing in it leaf nodes log in as clients do.
  std::string user, pass, nkey, account;
  std::vector<user_options> users;
  bool proxy_required = false;
  nanoseconds auth_timeout{};
  std::optional<tls_options> tls;
  std::string min_version;
  compression_wish compression;
  bool isolate = false;
  nanoseconds reconnect{}, dial_timeout{};
  nanoseconds ping_interval{}, write_deadline{};
  std::string write_timeout; // "close": a link that takes nothing within the deadline ends
  int64_t ping_max = 0;
  std::vector<leaf_remote_options> remotes;
  bool operator==(const leaf_options&) const = default;
};

struct server_options;

leaf_options leafnodes_with_defaults(const server_options& options);
/// A remote as messages name it, without secrets. URLs without a port get `default_port`, 0: none.
std::string shown_leaf_remote(const leaf_remote_options& remote, int default_port);
/// What makes a remote the same one after a reload: URLs, account and login. Holds secrets.
std::string identity_of(const leaf_remote_options& remote);

} // namespace troupe::config
