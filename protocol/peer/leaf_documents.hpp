// The two JSON documents of leaf connections: INFO and CONNECT.
//
// Pure. Read as protocol/json/fields.hpp says.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/client/connect.hpp"
#include "protocol/result.hpp"

namespace troupe {

struct leaf_info {
  std::string server_id, server_name, version, go, host;
  int32_t proto = 0;
  uint16_t port = 0;
  bool headers = false;
  bool auth_required = false, tls_required = false, tls_verify = false;
  int32_t max_payload = 0;
  bool jetstream = false;
  int32_t api_level = 0;
  std::string ip; // host:port
  uint64_t client_id = 0;
  std::string nonce, cluster, domain, compression;
  std::vector<std::string> leafnode_urls, ws_connect_urls;
  bool info_on_connect = false; // an INFO will answer CONNECT
  bool connect_info = false;    // this is that answer, with the members below
  std::string remote_account;
  bool account_is_system = false;
  bool extends = false; // ours: the hub takes the sender into its JetStream cluster
  /// The subjects that the server that dialed may receive, and may send.
  std::optional<subject_permission> import_subjects, export_subjects;

  bool operator==(const leaf_info&) const = default;
};

struct leaf_connect {
  std::string version;
  std::string nkey, jwt, sig, user, pass, auth_token, proxy_sig;
  std::string server_id, name, cluster, domain;
  bool is_hub = false, headers = false, jetstream = false, isolate = false;
  std::vector<std::string> deny_pub; // the sender's deny_imports
  std::string compress_mode;
  std::string remote_account; // the sender's local one
  int32_t protocol = 0;
  std::string go;               // ours: the runtime, as in INFO
  std::string gateway, lang;    // of a gateway or a client that has dialed the wrong port
  bool takes_new_terms = false; // ours: it applies the permissions of a later INFO
  bool extends = false;         // ours: it asks to join the hub's JetStream cluster

  bool operator==(const leaf_connect&) const = default;
};

/// Errors: `malformed`.
result<leaf_info> parse_leaf_info(std::string_view json);
result<leaf_connect> parse_leaf_connect(std::string_view json);

/// Whole lines.
std::string leaf_info_line(const leaf_info& info);
std::string leaf_connect_line(const leaf_connect& connect);

/// Compares the three numbers of two versions; one that cannot be read counts as 0.
bool version_at_least(std::string_view version, std::string_view least);

} // namespace troupe
