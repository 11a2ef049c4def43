// The answers to the questions of `request_guard.hpp`, for one account on this node.
//
// Thread: the shard's reactor. Holds only references, so make one for each message.
#pragma once

#include "actors/auth/request_guard.hpp"
#include "actors/routing/shard_actor.hpp"
#include "actors/session/node_context.hpp"

namespace troupe {

class account_guard_port final : public guard_port {
public:
  /// `shard` is one of `account`.
  account_guard_port(const node_context& node, routing::account& account,
                     routing::shard_actor& shard)
      : node_(node), account_(account), shard_(shard) {}

  std::string_view account_name() const override { return account_.name(); }
  std::string_view scope_objection() const override { return account_.scopes().objection(); }
  size_t size_factor() const override;
  std::vector<std::string> destinations_of(std::string_view subject) const override;
  bool is_imported_api(std::string_view subject) const override;
  bool is_imported(std::string_view subject) const override;

private:
  const node_context& node_;
  routing::account& account_;
  routing::shard_actor& shard_;
};

} // namespace troupe
