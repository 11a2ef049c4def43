// The part of `request_guard.hpp` for subjects below `$JS.`, and the checks that both parts share.
// Private to them; pure.
#pragma once

#include <string>
#include <string_view>

#include "actors/auth/request_guard.hpp"
#include "actors/auth/role_rights.hpp"

namespace troupe {

/// Each check returns the refusal, or an empty text.
struct role_checks {
  const user_rules& user;
  const guard_port& port;
  const role_rights& rights = *user.roles;

  /// `the role lacks read "a.>" on stream "S"`; either name may be empty.
  static std::string lacks(std::string_view right, std::string_view name,
                           std::string_view stream = {});
  /// Adds the field or header that has asked for the right.
  static std::string for_field(std::string_view field, std::string why);

  std::string manage(std::string_view stream) const;
  /// An empty filter is `>`.
  std::string read(std::string_view stream, std::string_view filter) const;
  /// By roles and permissions, for a subject that a header or a body names.
  std::string publish(std::string_view subject) const;
  /// For a subject or filter to which others send for the user; an empty one needs no right.
  std::string destination(std::string_view subject) const;
};

guard_verdict guard_jetstream(const role_checks& checks, std::string_view subject,
                              std::string_view body);

inline constexpr std::string_view foreign_api_refusal =
    "no role reaches the JetStream API of another domain or account";

} // namespace troupe
