#include "actors/leaf/leaf_login.hpp"

#include <sodium.h>

#include <algorithm>

#include "actors/auth/signature.hpp"
#include "config/parser.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/auth/post_quantum.hpp"

namespace troupe::leaf {
namespace {

constexpr std::string_view over_websocket = "LEAFNODE_WS";

} // namespace

void remote_login::add_to(leaf_connect& connect, std::string_view nonce) const {
  connect.user = user;
  connect.pass = pass;
  if (pass.empty()) connect.auth_token = user;
  if (!key) return;
  connect.jwt = jwt;
  if (jwt.empty()) connect.nkey = key->public_key();
  connect.sig = base64url_encode(key->sign(nonce, leaf_nonce_context));
}

result<remote_login> read_remote_login(const config::leaf_remote_options& remote,
                                       const leaf_url& url) {
  remote_login login{url.user, url.pass, {}, {}};
  if (auto key = key_signer::from_seed(remote.nkey)) login.key = *key;
  if (remote.credentials.empty()) return login;
  const std::string file = "LeafNode Remote Credentials file " + go_quote(remote.credentials);
  auto text = config::read_text_file(remote.credentials, config::system_environment());
  if (!text) return error{text.error().code, "Error reading " + file + ": " + text.error().context};
  login.jwt = find_decorated_jwt(*text).value_or("");
  const auto key = key_signer::from_seed(find_decorated_seed(*text).value_or(""));
  // In a file without a JWT the first block is the seed, which must never be sent.
  const bool has_jwt = std::ranges::count(login.jwt, '.') == 2;
  sodium_memzero(text->data(), text->size());
  if (!key && names_post_quantum_refusal(key.error().context))
    return error{key.error().code, file + ": " + key.error().context};
  if (!has_jwt || !key)
    return error{errc::malformed, file + " malformed: it needs a user's JWT and seed"};
  login.key = *key;
  return login;
}

const authenticator& authenticator_of(const leaf_rules& rules, bool websocket) {
  return websocket ? *rules.websocket_auth : *rules.auth;
}

login_request login_request_of(const leaf_rules& rules, const leaf_connect& who,
                               const login_place& place) {
  login_request request;
  request.who.nkey = who.nkey;
  request.who.jwt = who.jwt;
  request.who.sig = who.sig;
  request.who.user = who.user;
  request.who.pass = who.pass;
  request.who.auth_token = who.auth_token;
  request.who.proxy_sig = who.proxy_sig;
  request.who.name = who.name;
  request.who.version = who.version;
  request.who.protocol = who.protocol;
  request.nonce = place.nonce;
  request.connection_type = place.websocket ? over_websocket : "LEAFNODE";
  request.host = place.host;
  request.client_id = place.id;
  if (!who.proxy_sig.empty())
    request.proxy_key = signing_proxy(*rules.server, who.proxy_sig, place.nonce);
  if (place.tls == nullptr) return request;
  request.certificate = place.tls->identity;
  if (authenticator_of(rules, place.websocket).asks_services())
    request.tls = std::make_shared<authorization_request_claims::client_tls>(
        describe_for_service(*place.tls));
  return request;
}

std::optional<closed_reason> proxy_fault(const leaf_rules& rules, const std::string& proxy_key,
                                         bool required) {
  if (proxy_key.empty()) {
    if (required || rules.options.proxy_required) return closed_reason::proxy_required;
  } else if (!trusts_proxy(*rules.server, proxy_key)) {
    return closed_reason::proxy_not_trusted;
  }
  return std::nullopt;
}

auth_decision check_login(const leaf_rules& rules, const login_request& request) {
  const bool strange_proxy = !request.who.proxy_sig.empty() && request.proxy_key.empty()
                             && !rules.server->trusted_proxies.empty();
  const std::optional<closed_reason> fault = strange_proxy
                                                 ? closed_reason::proxy_not_trusted
                                                 : proxy_fault(rules, request.proxy_key, false);
  if (!fault)
    return authenticator_of(rules, request.connection_type == over_websocket).check(request);
  auth_decision refusal = auth_decision::refuse(std::string(to_text(*fault)));
  refusal.reason = *fault;
  return refusal;
}

const std::string& account_of(const leaf_rules& rules, const user_rules& user) {
  return rules.auth->required() || rules.options.account.empty() ? user.account
                                                                 : rules.options.account;
}

} // namespace troupe::leaf
