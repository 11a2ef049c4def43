// Compiles names of roles, and the claims for their templates, to `role_rights`.
//
// Any thread: a lock guards the table of rights in use, and is held for a look-up only.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <tuple>
#include <vector>

#include "actors/auth/role_rights.hpp"
#include "config/identity_options.hpp"
#include "protocol/auth/user_template.hpp"
#include "protocol/result.hpp"

namespace troupe {

class role_core {
public:
  explicit role_core(std::map<std::string, config::role_options> roles);

  /// Never nullptr: no names give rights that allow nothing. Equal roles and claims share one
  /// object. An entry whose template gets no plain token is left out.
  /// Errors: `unauthorized` for an unknown role, with the reason for the log.
  result<role_rights_ptr> compile(std::vector<std::string> names, const claim_lookup& claims = {},
                                  bool may_monitor = true) const;

  /// The JSON pointers that the templates of these roles read, sorted. A session keeps those
  /// claims to be compiled again after a reload.
  std::vector<std::string> claims_of(const std::vector<std::string>& names) const;

private:
  /// The roles, the values of their claims, and `may_monitor`.
  using rights_key = std::tuple<std::vector<std::string>, std::vector<std::string>, bool>;
  /// The rights in use for that key, or else `made`.
  role_rights_ptr intern(const rights_key& key, role_rights_ptr made) const;

  const std::map<std::string, config::role_options> roles_;
  std::map<std::string, std::vector<std::string>> pointers_; // by role
  mutable std::mutex lock_;
  mutable std::map<rights_key, std::weak_ptr<const role_rights>> in_use_;
  mutable size_t sweep_at_ = 0;
};

/// Whether a session may stay open when its rights change. nullptr: no roles, so no limits.
/// Otherwise `renewed` gives nothing, and `ending_of` no error.
bool keeps_rights(const role_rights_ptr& before, const role_rights_ptr& now);

} // namespace troupe
