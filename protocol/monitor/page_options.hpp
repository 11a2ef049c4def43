// The options of the monitoring pages. page_records.hpp has their names in JSON and in a query.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

inline constexpr int64_t default_list_size = 1024;

enum class connection_state : uint8_t { open, closed, any };

struct connz_options {
  std::string sort;  // empty: by cid
  bool auth = false; // show users and accounts
  bool subs = false;
  bool subs_detail = false;
  int64_t offset = 0;
  int64_t limit = default_list_size;
  uint64_t cid = 0; // 0: all
  connection_state state = connection_state::open;
  std::string user;
  std::string account;
  std::string mqtt_client;
  std::string filter_subject; // only connections with a subscription that collides; needs `account`
  std::string search;         // ours: a part of name, address, user, account or reason
  bool may_see_jwts = false;  // with `auth`; the server sets it, and no request can
};

struct subsz_options {
  bool subs = false;
  int64_t offset = 0;
  int64_t limit = default_list_size;
  std::string account;
  std::string test;   // only subscriptions that a publish to this subject would reach
  std::string search; // ours: a part of subject, queue group or account
};

struct routez_options {
  bool subs = false;
  bool subs_detail = false;
};

struct gatewayz_options {
  std::string name; // only this remote gateway
  bool accounts = false;
  std::string account; // only this account; implies `accounts`
  bool subs = false;
  bool subs_detail = false;

  bool shows_accounts() const { return accounts || !account.empty(); }
};

struct leafz_options {
  bool subs = false;
  std::string account; // empty: all
};

struct accountz_options {
  std::string account; // empty: the names of all
};

struct accstatz_options {
  std::vector<std::string> accounts; // empty: all
  bool include_unused = false;       // those without a connection, too
};

struct jsz_options {
  std::string account; // empty: all
  bool accounts = false, streams = false, consumers = false, direct_consumers = false;
  bool config = false, leader_only = false, stream_leader_only = false, raft = false;
  int64_t offset = 0, limit = 0;
};

struct raftz_options {
  std::string account; // empty: the system account
  std::string group;   // empty: all
};

struct ipqueuesz_options {
  bool all = false;   // empty queues, too
  std::string filter; // only queues with this in their name
};

struct health_request {
  bool js_enabled = false, js_enabled_only = false, js_server_only = false, js_meta_only = false;
  bool leaf_remotes_connected = false, operators_valid = false;
  std::string account, stream, consumer;
  bool details = false;
};

} // namespace troupe
