// Logins of leaf connections: the one that this server shows to a remote, and the check of a
// peer's.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/leaf/leaf_rules.hpp"
#include "actors/reactor/tls_session.hpp"
#include "protocol/auth/key_signer.hpp"

namespace troupe::leaf {

struct remote_login {
  std::string user, pass, jwt;
  std::optional<key_signer> key;

  void add_to(leaf_connect& connect, std::string_view nonce) const;
};

/// Reads the credentials file, so not on a reactor. Called for each dial: a renewed file needs no
/// reload.
result<remote_login> read_remote_login(const config::leaf_remote_options& remote,
                                       const leaf_url& url);

/// The facts of an accepted connection that its login depends on.
struct login_place {
  uint64_t id = 0;
  std::string host, nonce;
  const tls_session* tls = nullptr;
  bool websocket = false;
};

login_request login_request_of(const leaf_rules& rules, const leaf_connect& who,
                               const login_place& place);
auth_decision check_login(const leaf_rules& rules, const login_request& request);
const authenticator& authenticator_of(const leaf_rules& rules, bool websocket);
/// A refusal if the rules want a trusted proxy that the login did not come through.
std::optional<closed_reason> proxy_fault(const leaf_rules& rules, const std::string& proxy_key,
                                         bool required);
/// The account that a user's connection is bound to.
const std::string& account_of(const leaf_rules& rules, const user_rules& user);

} // namespace troupe::leaf
