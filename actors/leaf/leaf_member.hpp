// A leaf connection as its supervisor knows it. On the supervisor's reactor.
#pragma once

#include <memory>
#include <string>

#include "actors/leaf/leaf_protocol.hpp"
#include "actors/links/link_set.hpp"

namespace troupe::leaf {

struct dialed_remote {
  std::string identity; // `config::identity_of`
  std::string local_account;
};

struct leaf_member : links::supervised_link {
  peer_address address;
  observe::wall_time start{};
  std::unique_ptr<const dialed_remote> remote; // nullptr: accepted
  bool is_websocket = false;
  leaf_peer_ptr peer; // from the login or the welcome on

  // Its standing in its account; `leaf_registry` keeps it.
  routing::account_ptr account; // nullptr: not admitted
  user_rules_ptr user;          // nullptr: this server has dialed
  std::string shown_user, proxy_key;
  domain_border border;

  bool is_dialed() const { return remote != nullptr; }
  bool is_open() const { return account && !is_closing; }
  std::string label() const { return label_of(id, address, is_websocket); }
};

using leaf_links = links::link_set<leaf_link_actor, leaf_member>;

} // namespace troupe::leaf
