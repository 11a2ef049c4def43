// The leafnodes block as connections use it: defaults filled in, certificates read, URLs parsed.
//
// Immutable; a reload makes another. Thread: any, but `make_leaf_rules` reads files.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/auth/auth_core.hpp"
#include "actors/leaf/leaf_core.hpp"
#include "actors/reactor/tls_context.hpp"
#include "protocol/peer/leaf_url.hpp"

namespace troupe {
struct node_policy;
}

namespace troupe::leaf {

struct remote_rules {
  size_t index = 0; // in the configuration
  config::leaf_remote_options options;
  std::vector<leaf_url> urls; // at least one
  leaf_settings settings;
  tls_context_ptr tls;    // without a tls block: for a hub that asks for TLS
  bool needs_tls = false; // by a tls block or by the scheme of a URL
  std::optional<leaf_url> proxy;
  tls_context_ptr proxy_tls; // nullptr: the proxy is reached in clear
};

struct leaf_rules {
  std::shared_ptr<const config::server_options> server;
  config::leaf_options options;
  leaf_info self;         // without what depends on the cluster or on the connection
  leaf_settings settings; // of accepted connections
  tls_context_ptr tls;    // of the listener; nullptr: none
  std::shared_ptr<const authenticator> auth, websocket_auth;
  std::shared_ptr<const authenticator> client_auth; // loads accounts in operator mode
  std::string system_account;
  std::vector<remote_rules> remotes; // those that are to be dialed
};
using leaf_rules_ptr = std::shared_ptr<const leaf_rules>;

/// `port`: where the listener is bound; 0: there is none.
result<leaf_rules_ptr> make_leaf_rules(const node_policy& policy, uint16_t port);

/// The border for a connection in `account`. `user`: the permissions of its login here.
domain_border border_of(const leaf_rules& rules, const std::string& account, const leaf_peer& peer,
                        const std::optional<config::permissions>& user);

} // namespace troupe::leaf
