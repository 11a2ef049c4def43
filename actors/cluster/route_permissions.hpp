// Which subjects pass between the servers of a cluster.
//
// Pure and immutable. As in nats-server the rules are about interest; only what is denied to the
// others is also held back message by message, since their wildcards may cover it.
#pragma once

#include <memory>
#include <string_view>

#include "actors/auth/permission_core.hpp"

namespace troupe::cluster {

class route_permissions {
public:
  explicit route_permissions(const config::permissions& rules)
      : written_(rules), rules_(permission_set::make(rules)) {}

  /// Whether other servers hear that somebody here wants this filter.
  bool imports(std::string_view filter) const { return rules_->publishes(filter); }
  /// Whether other servers get messages for this filter.
  bool exports(std::string_view filter) const { return rules_->subscribes(filter, {}); }
  /// Whether they get a message with this subject, in which a `>` is a token like any other.
  bool exports_message(std::string_view subject) const {
    return exports(subject) && (!subject.ends_with('>') || rules_->delivers(subject, {}));
  }

  bool operator==(const route_permissions& other) const { return written_ == other.written_; }

private:
  config::permissions written_;
  std::shared_ptr<const permission_set> rules_;
};
/// nullptr: all pass.
using route_permissions_ptr = std::shared_ptr<const route_permissions>;

} // namespace troupe::cluster
