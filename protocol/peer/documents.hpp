// The two JSON documents of routes and gateways: INFO and CONNECT.
//
// Pure. Members stand in the order in which they are written; those marked ? are left out when
// empty, zero or false. Read as protocol/json/fields.hpp says.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/client/connect.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// `gossip`: whether the server that is dialed because of this INFO tells its own peers about the
/// new route.
inline constexpr uint8_t gossip_usual = 0;
inline constexpr uint8_t gossip_disabled = 1;
inline constexpr uint8_t gossip_forced = 2;

/// `gateway_command`: the INFO is about a third cluster, or it brackets the whole interest of the
/// account in `gateway_payload`, which is in interest-only mode from then on.
inline constexpr uint8_t gateway_gossip = 1;
inline constexpr uint8_t gateway_interest_begins = 2;
inline constexpr uint8_t gateway_interest_complete = 3;

/// `proto` of servers that trace messages from others.
inline constexpr int32_t trace_protocol = 3;

struct peer_info {
  std::string server_id;
  std::string server_name;
  std::string version;
  int32_t proto = 0;
  std::string git_commit; // ?
  std::string go;
  std::string host;
  uint16_t port = 0;
  bool headers = false;
  bool auth_required = false; // ?
  bool tls_required = false;  // ?
  bool tls_verify = false;    // ?
  int32_t max_payload = 0;    // bytes
  bool jetstream = false;     // ?
  /// ? Where other servers reach this one, as a URL: advertised, or seen by the server that
  /// gossips.
  std::string ip;
  std::string nonce;                                 // ? without a meaning between servers
  std::string cluster;                               // ?
  bool cluster_dynamic = false;                      // ?
  std::string domain;                                // ?
  std::vector<std::string> connect_urls;             // ?
  std::vector<std::string> ws_connect_urls;          // ?
  bool lame_duck = false;                            // ? "ldm"
  std::string compression;                           // ?
  std::optional<subject_permission> import_subjects; // ? "import"
  std::optional<subject_permission> export_subjects; // ? "export"
  bool lnoc = false;                                 // ? LS+ is understood
  bool lnocu = false;                                // ? LS- names the leaf node's cluster
  bool ln = false;                        // ? leaf nodes without a cluster are announced by LS+ too
  bool info_on_connect = false;           // ?
  int32_t route_pool_size = 0;            // ? 0: a server without pools
  int32_t route_pool_index = 0;           // ? "route_pool_idx"
  std::string route_account;              // ? the route is dedicated to this account
  std::string account_request;            // ? "route_acc_add_reqid"
  uint8_t gossip = 0;                     // ? "gossip_mode"
  std::string gateway;                    // ?
  std::vector<std::string> gateway_urls;  // ?
  std::string gateway_url;                // ?
  uint8_t gateway_command = 0;            // ? "gateway_cmd"
  std::string gateway_payload;            // ? "gateway_cmd_payload", in base64
  bool gateway_reply_prefix = false;      // ? "gateway_nrp"
  bool gateway_interest_only = false;     // ? "gateway_iom"
  std::vector<std::string> leafnode_urls; // ?
  std::string
      troupe_jetstream;    // ? "on" or "off"; empty: nats-server, or Troupe without replication
  int32_t troupe_raft = 0; // ? 1: the server can replicate streams

  bool operator==(const peer_info&) const = default;
};

/// What the side that dialed says first.
struct peer_connect {
  bool echo = true;
  bool verbose = false;
  bool pedantic = false;
  std::string user; // ?
  std::string pass; // ?
  bool tls_required = false;
  bool headers = false;
  std::string name; // the server's id
  std::string cluster;
  bool cluster_dynamic = false; // ?
  bool lnoc = false;            // ?
  bool lnocu = false;           // ?
  bool ln = false;              // ?
  std::string gateway;          // ?
  std::string lang;             // ? of clients alone: one that has dialed the wrong port

  bool operator==(const peer_connect&) const = default;
};

/// Errors: `malformed`, the text begins with the operation's name.
result<peer_info> parse_peer_info(std::string_view json);
result<peer_connect> parse_peer_connect(std::string_view json);

std::string encode_peer_info(const peer_info& info);
std::string encode_peer_connect(const peer_connect& connect);

} // namespace troupe
