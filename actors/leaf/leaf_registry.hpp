// The leaf connections of each account: admits them, applies duplicates, limits and expiry, and
// tells the system account.
//
// On the supervisor's reactor.
#pragma once

#include <map>
#include <string>

#include "actors/leaf/leaf_member.hpp"
#include "actors/session/node_context.hpp"

namespace troupe::leaf {

class leaf_registry {
public:
  /// All outlive the registry; `rules` and `self` are always those in force.
  leaf_registry(node_context& node, const links::link_environment_ptr& links,
                const leaf_rules_ptr& rules, const leaf_info_ptr& self)
      : node_(node), links_(links), rules_(rules), self_(self) {}

  /// The final verdict on an accepted connection: admits or ends it.
  void conclude_login(leaf_member& link, const auth_decision& verdict);
  /// Admits the connection to the account, or ends it.
  void join(leaf_member& link, const std::string& account_name);
  /// Ends an admitted connection unless its user and account are as they were. Wider permissions
  /// apply in place; narrower ones end it, since messages under way would violate them.
  void renew(leaf_member& link);
  void on_end(leaf_member& link, closed_reason why);
  size_t size() const { return size_; }

private:
  /// Ends the connection that `link` replaces, or `link` itself if it closes a loop.
  void settle_conflicts(leaf_member& link, const std::string& account_name);
  void renew_user(leaf_member& link);
  void apply_bounds(leaf_member& link);
  void leave(leaf_member& link);
  void end(leaf_member& link, closed_reason why, std::string_view err) {
    link.close(*links_, why, err);
  }
  /// The same, with the text in the log.
  void refuse(leaf_member& link, closed_reason why, std::string_view text);

  node_context& node_;
  const links::link_environment_ptr& links_;
  const leaf_rules_ptr& rules_;
  const leaf_info_ptr& self_;
  std::map<std::string, std::map<link_id, leaf_member*>> members_; // by account and id
  size_t size_ = 0;
};

} // namespace troupe::leaf
