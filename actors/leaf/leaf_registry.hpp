// The leaf connections of each account: admits them, applies duplicates, limits and expiry, and
// tells the system account.
//
// On the links' reactor.
#pragma once

#include <map>
#include <string>

#include "actors/leaf/leaf_link.hpp"
#include "actors/session/node_context.hpp"

namespace troupe::leaf {

class leaf_registry {
public:
  /// Both outlive the registry; `rules` are always those in force.
  leaf_registry(node_context& node, const leaf_rules_ptr& rules) : node_(node), rules_(rules) {}

  /// The final verdict on an accepted connection: admits or ends it.
  void conclude_login(leaf_link& link, const auth_decision& verdict);
  /// Admits the connection to the account, or ends it.
  void join(leaf_link& link, const std::string& account_name);
  /// Ends an admitted connection unless its user and account are as they were. A connection whose
  /// permissions changed ends too: the peer learns of them only in a handshake.
  void renew(leaf_link& link);
  void on_end(leaf_link& link, closed_reason why);
  size_t size() const { return size_; }

private:
  /// Ends the connection that `link` replaces, or `link` itself if it closes a loop.
  void settle_conflicts(leaf_link& link, const std::string& account_name);
  void renew_user(leaf_link& link);
  void apply_bounds(leaf_link& link);
  void leave(leaf_link& link);

  node_context& node_;
  const leaf_rules_ptr& rules_;
  std::map<std::string, std::map<uint64_t, leaf_link*>> members_; // by account and id
  size_t size_ = 0;
};

} // namespace troupe::leaf
