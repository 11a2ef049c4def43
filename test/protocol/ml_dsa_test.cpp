// These need OpenSSL 3.5. On an older system test/wire/test_ml_dsa.py runs them with one.
#include "protocol/auth/ml_dsa.hpp"

#include <cstdlib>
#include <string>
#include <utility>

#include "protocol/auth/claims_check.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

/// Without ML-DSA, the refusal is all that can be checked.
bool ml_dsa_is_refused() {
  const auto key = key_signer::generate(nkey_role::user, signature_algorithm::ml_dsa_44);
  if (key) return false;
  const bool is_required = has_ml_dsa() || std::getenv("TROUPE_REQUIRE_ML_DSA") != nullptr;
  CHECK_FALSE(is_required);
  CHECK(names_post_quantum_refusal(key.error().context));
  return true;
}

key_signer ml_dsa_signer(nkey_role role) {
  return *key_signer::generate(role, signature_algorithm::ml_dsa_44);
}

std::string issue_with_key(const key_signer& issuer, const std::string& type,
                           const std::string& subject, const std::string& key,
                           const std::string& signing_key = {}) {
  claims_data data;
  data.subject = subject;
  std::string nats = R"({"version":2,"type":")" + type + R"(","public_key":")" + key + "\"";
  if (!signing_key.empty()) nats += R"(,"signing_keys":[")" + signing_key + "\"]";
  return encode_jwt(data, nats + "}", issuer, 1);
}

key_directory directory_with(const key_signer& key) {
  key_directory out;
  out.emplace(key.id(), key.public_key());
  return out;
}

} // namespace

TEST_CASE("ML-DSA: a seed gives its key and signs under one context", "[auth][ml-dsa]") {
  if (ml_dsa_is_refused()) return;
  // Seeds and their IDs, from test/wire/harness/ml_dsa.py.
  const std::pair<const char*, const char*> known[] = {
      {"SUPQ2ADEMVTGO2DJNJVWY3LON5YHC4TTOR2XM53YPF5HW7D5PZ7YBAMCQPHYW",
       "UPQ2QNKLU7SUZURS4HBWCEBYP47ZOCCS5NEYLCRU7WI4574SFKR3G2DUXVQQ"},
      {"SUPQ3ADEMVTGO2DJNJVWY3LON5YHC4TTOR2XM53YPF5HW7D5PZ7YBAMCQPGU2",
       "UPQ3QLP6XR4MZD7IMBFWBQ653ZG32TFP44JYYN7VIN7YU47IBJYXMNAJ2ADO6DSPDVZW3YQ6VRXDNYF3OXJZW"},
      {"SUPQ5ADEMVTGO2DJNJVWY3LON5YHC4TTOR2XM53YPF5HW7D5PZ7YBAMCQOB7S",
       "UPQ5QGGMRADI67X3QLHYWSCXDX6EBJHH6VSYWKB6EV6XOVYSXKVUYJVCUA5AAGCTYZH6JX4MPTJM7JOKSYYCG6BTTWV"
       "DS2DKAOEVHJXFLXUKB5Y"},
  };
  for (const auto& row : known) {
    const auto key = key_signer::from_seed(row.first);
    REQUIRE(key);
    CHECK(key->id() == row.second);
    const std::string signature = key->sign("nonce", leaf_nonce_context);
    CHECK(verify_ml_dsa_nkey(key->public_key(), "nonce", signature, leaf_nonce_context));
    CHECK_FALSE(verify_ml_dsa_nkey(key->public_key(), "nonce", signature, client_nonce_context));
    CHECK_FALSE(verify_ml_dsa_nkey(key->public_key(), "nonce", signature, ""));
    CHECK_FALSE(verify_ml_dsa_nkey(key->public_key(), "other", signature, leaf_nonce_context));
    CHECK_FALSE(
        verify_ml_dsa_nkey(key->public_key(), "nonce", signature + "x", leaf_nonce_context));
    CHECK_FALSE(verify_ml_dsa_nkey(key->id(), "nonce", signature, leaf_nonce_context));
    CHECK_FALSE(key_signer::from_seed(key->id()));
  }
}

TEST_CASE("ML-DSA: each token is verified by the keys of its parent", "[auth][ml-dsa]") {
  if (ml_dsa_is_refused()) return;
  const key_signer op = ml_dsa_signer(nkey_role::operator_),
                   account = ml_dsa_signer(nkey_role::account);
  const key_signer signer = ml_dsa_signer(nkey_role::account),
                   user = ml_dsa_signer(nkey_role::user);
  const auto of_op = decode_operator_jwt(issue_with_key(op, "operator", op.id(), op.public_key()));
  REQUIRE(of_op);
  const auto of_account = decode_account_jwt(
      issue_with_key(op, "account", account.id(), account.public_key(), signer.public_key()),
      of_op->ml_dsa_keys);
  REQUIRE(of_account);
  CHECK(check_claims(*of_account, 1).empty());
  CHECK(of_account->may_sign(signer.id(), true));

  const std::string token = issue_with_key(signer, "user", user.id(), user.public_key());
  CHECK(decode_user_jwt(token, of_account->ml_dsa_keys));
  CHECK_FALSE(decode_user_jwt(token));
  CHECK_FALSE(decode_generic_jwt(token));
  CHECK_FALSE(decode_user_jwt(token, of_op->ml_dsa_keys));
  CHECK(check_jwt_algorithm(token, {"ML-DSA-44"}));
  CHECK_FALSE(check_jwt_algorithm(token, {"ML-DSA-65", "ed25519", "ed25519-nkey"}));

  const std::string body = token.substr(0, token.rfind('.'));
  const std::string forged = body + "." + base64url_encode(account.sign(body, ""));
  const auto previewed = preview_user_jwt(forged);
  REQUIRE(previewed);
  CHECK_FALSE(verify_previewed(forged, previewed->data, of_account->ml_dsa_keys));
}

TEST_CASE("ML-DSA: keys have to fit their subject and their issuer", "[auth][ml-dsa]") {
  if (ml_dsa_is_refused()) return;
  const key_signer op = ml_dsa_signer(nkey_role::operator_),
                   account = ml_dsa_signer(nkey_role::account);
  const key_signer user = ml_dsa_signer(nkey_role::user), other = ml_dsa_signer(nkey_role::user);
  const key_signer old_op = nkey_pair::generate(nkey_role::operator_);
  const key_signer old = nkey_pair::generate(nkey_role::account);
  int row = 0;
  for (const std::string& token :
       {issue_with_key(old, "user", user.id(), user.public_key()),
        issue_with_key(account, "user", user.id(), other.public_key()),
        issue_with_key(account, "user", user.id(), ""),
        issue_with_key(account, "user", user.public_key(), user.public_key()),
        issue_with_key(old_op, "account", old.id(), account.public_key()),
        issue_with_key(old_op, "account", old.id(), "", account.public_key()),
        issue_with_key(old_op, "operator", old_op.id(), "", op.public_key()),
        issue_with_key(op, "account", account.id(), user.public_key()),
        issue_with_key(op, "account", old.id(), "", account.id()),
        issue_with_key(op, "account", old.id(), account.public_key(), account.public_key())}) {
    ++row;
    INFO(row);
    CHECK_FALSE(preview_generic_jwt(token));
    CHECK_FALSE(check_jwt_algorithm(token, {}));
  }
  CHECK_FALSE(decode_user_jwt(issue_with_key(op, "user", user.id(), user.public_key()),
                              directory_with(op)));

  const auto moved = decode_account_jwt(
      issue_with_key(op, "account", old.id(), account.public_key()), directory_with(op));
  REQUIRE(moved);
  CHECK(moved->may_sign_unscoped(account.id(), false));
  CHECK_FALSE(moved->may_sign(account.id(), true));
  CHECK_FALSE(moved->may_sign(old.id(), false));
}

TEST_CASE("ML-DSA: a callout request brings the key of its server", "[auth][ml-dsa]") {
  if (ml_dsa_is_refused()) return;
  const key_signer server = ml_dsa_signer(nkey_role::server);
  authorization_request_claims request;
  request.server.public_key = server.public_key();
  CHECK(decode_authorization_request_jwt(encode_authorization_request(request, server, 1)));
  CHECK_FALSE(decode_authorization_request_jwt(
      encode_authorization_request(request, ml_dsa_signer(nkey_role::server), 1)));
}
