// The life cycle of an account in use: monitors its shards and its link shard, sends them new
// imports and mappings, tells the link directory when the account opens and ends, and ends the
// shards with itself.
//
// Pinned to the account's reactor. No message passes through it, and no login waits for it.
// Connections point into their shard, so a shard cannot be restarted: its failure ends this actor
// with the reason, and the node stops.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <memory>
#include <string>

#include "actors/routing/account.hpp"

namespace troupe::routing {

struct account_opened {
  std::weak_ptr<routing::account> account;
};
/// Another account of this name may have opened already.
struct account_ended {
  std::string name;
  std::weak_ptr<routing::account> account;
};
using account_watcher =
    caf::typed_actor<caf::reacts_to<account_opened>, caf::reacts_to<account_ended>>;

/// The configuration or the resolver has removed the account. Its sessions may still be closing.
struct account_dropped {};
struct shard_started {
  reactor_index on;
};
struct link_shard_started {
  shard_handle shard;
};

using account_handle =
    caf::typed_actor<caf::reacts_to<account_links_ptr>, caf::reacts_to<account_dropped>,
                     caf::reacts_to<shard_started>, caf::reacts_to<link_shard_started>>;

struct account_parts {
  std::string name;
  std::weak_ptr<routing::account> account; // its last reference ends the actor
  shard_peers_ptr shards;
  std::shared_ptr<const shard_environment> env;
};

class account_actor final : public pinned<account_handle::base> {
public:
  account_actor(caf::actor_config& cfg, account_parts parts);
  const char* name() const override { return "account"; }
  std::string fault_label() const { return parts_.name; }

  /// Its row in /actorz. On its reactor.
  observe::actor_snapshot describe();

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  void on_down(const caf::down_msg& down);
  void tell_end();

  account_parts parts_;
  account_watcher watcher_; // until it was told of the end
  shard_handle link_shard_;
  nanos started_{};
};

} // namespace troupe::routing

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::account_opened)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::account_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::account_dropped)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::shard_started)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::link_shard_started)
