// Whom operator mode trusts: the keys that may sign accounts, from operators' claims or from the
// list of keys in the configuration.
//
// Pure and immutable. Thread: any.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "config/options.hpp"
#include "protocol/result.hpp"

namespace troupe {

struct operator_trust {
  /// Errors: `malformed` for an operator's token that does not hold.
  static result<operator_trust> make(const config::operator_options& options,
                                     const std::string& system_account);

  bool trusts(std::string_view issuer) const { return keys.count(issuer) > 0; }
  /// Why no operator of this trusted key is valid now; empty if one is.
  std::string time_fault(std::string_view issuer, int64_t now_s) const;
  /// Whether the account issued by this key must name its signing keys, instead of signing users
  /// itself.
  bool strict(std::string_view issuer) const { return strict_keys.count(issuer) > 0; }
  bool admits(std::string_view account) const {
    return pinned.empty() || pinned.count(account) > 0;
  }

  std::set<std::string, std::less<>> keys;  // their IDs
  key_directory ml_dsa_keys;                // known, but trusted only if in `keys`
  std::set<std::string, std::less<>> strict_keys;
  std::set<std::string, std::less<>> strict_operators;  // their identity keys
  std::multimap<std::string, claims_data, std::less<>> operators;  // by each of their trusted keys
  std::set<std::string, std::less<>> pinned;  // accounts that may log in; empty: all
  std::string system_account;
  std::string default_sentinel;
  std::vector<std::string> algorithms;  // allowed_algorithms
};

}  // namespace troupe
