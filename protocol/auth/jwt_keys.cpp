#include "protocol/auth/jwt_keys.hpp"

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "protocol/auth/post_quantum.hpp"
#include "protocol/json/reader.hpp"

namespace troupe {
namespace {

using json_values = std::vector<simdjson::dom::element>;

/// The members of these names in each object, with lists flattened. As in the reader, case does not
/// matter; a name that stands twice gives both values.
json_values members_named(const json_values& objects, std::initializer_list<const char*> names) {
  json_values out;
  for (const simdjson::dom::element& one : objects) {
    simdjson::dom::object object;
    if (one.get(object) != simdjson::SUCCESS) continue;
    for (const simdjson::dom::key_value_pair& member : object) {
      if (std::ranges::none_of(names, [&](auto name) { return same_field_name(member.key, name); }))
        continue;
      simdjson::dom::array list;
      if (member.value.get(list) != simdjson::SUCCESS) out.push_back(member.value);
      else
        for (const simdjson::dom::element entry : list)
          out.push_back(entry);
    }
  }
  return out;
}

std::string_view text_or_empty(const simdjson::dom::element& value) {
  std::string_view text;
  return value.get(text) == simdjson::SUCCESS ? text : std::string_view();
}

bool has_ml_dsa_prefix(std::string_view key) { return is_ml_dsa(algorithm_of_key(key)); }

error unbound_key(const char* why) { return {errc::unauthorized, why}; }

/// A chain is as weak as its weakest signature, so only ML-DSA vouches for ML-DSA.
result<void> check_vouched_key(const claims_data& data, const std::string& key, nkey_role role) {
  if (!is_ml_dsa(data.algorithm))
    return unbound_key("classical issuer cannot sign a post-quantum subject or key: "
                       "sign the JWT with an ML-DSA key");
  if (ml_dsa_role(key, post_quantum_form::public_key) != role)
    return unbound_key("public_key and signing_keys need whole ML-DSA keys of the subject's role");
  return {};
}

result<void> check_subject_key(const claims_data& data, const std::string& key, nkey_role role) {
  if (!has_ml_dsa_prefix(data.subject) && !has_ml_dsa_prefix(key)) return {};
  if (auto fine = check_vouched_key(data, key, role); !fine) return fine;
  if (role == nkey_role::account || nkey_id(key) == data.subject) return {};
  return unbound_key("public_key does not match subject ID: issue the JWT for the ID of that key");
}

result<void> bind_operator_keys(operator_claims& claims) {
  constexpr nkey_role role = nkey_role::operator_;
  if (auto fine = check_subject_key(claims.data, claims.public_key, role); !fine) return fine;
  const bool is_classical = !has_ml_dsa_prefix(claims.data.subject);
  if (!is_classical) claims.ml_dsa_keys.emplace(claims.data.subject, claims.public_key);
  for (const std::string& key : claims.signing_keys) {
    if (!has_ml_dsa_prefix(key)) continue;
    if (is_classical)
      return unbound_key("classical operator cannot have post-quantum signing keys: "
                         "add an ML-DSA operator");
    if (auto fine = check_vouched_key(claims.data, key, role); !fine) return fine;
    claims.ml_dsa_keys.emplace(nkey_id(key), key);
  }
  return {};
}

result<void> bind_account_keys(account_claims& claims) {
  constexpr nkey_role role = nkey_role::account;
  if (auto fine = check_subject_key(claims.data, claims.public_key, role); !fine) return fine;
  if (has_ml_dsa_prefix(claims.public_key)) {
    claims.public_key_id = nkey_id(claims.public_key);
    claims.ml_dsa_keys.emplace(claims.public_key_id, claims.public_key);
  }
  decltype(claims.signing_keys) by_id;
  for (const auto& [key, scope] : claims.signing_keys) {
    const std::string id = nkey_id(key);
    by_id.emplace(id, scope);
    if (!has_ml_dsa_prefix(key)) continue;
    if (auto fine = check_vouched_key(claims.data, key, role); !fine) return fine;
    if (!claims.ml_dsa_keys.emplace(id, key).second)
      return unbound_key("the account's public_key cannot also be listed in signing_keys");
  }
  claims.signing_keys = std::move(by_id);
  return {};
}

} // namespace

result<void> bind_ml_dsa_keys(any_claims& claims) {
  if (auto* one = std::get_if<operator_claims>(&claims)) return bind_operator_keys(*one);
  if (auto* one = std::get_if<account_claims>(&claims)) return bind_account_keys(*one);
  if (const auto* one = std::get_if<user_claims>(&claims))
    return check_subject_key(one->data, one->public_key, nkey_role::user);
  return {};
}

result<bool> check_claim_keys(const simdjson::dom::element& claims) {
  bool found_ml_dsa = false;
  const json_values nats = members_named({claims}, {"nats"});
  const json_values subjects = members_named({claims}, {"sub"});
  const json_values own_keys = members_named(nats, {"public_key"});
  for (const json_values& keys :
       {members_named({claims}, {"iss"}), subjects, own_keys,
        members_named(nats, {"issuer_account", "system_account", "signing_keys"}),
        members_named(members_named(nats, {"signing_keys"}), {"key"}),
        members_named(members_named(nats, {"authorization"}),
                      {"xkey", "auth_users", "allowed_accounts"})})
    for (const simdjson::dom::element& key : keys) {
      if (auto usable = check_key_supported(text_or_empty(key)); !usable) return usable.error();
      found_ml_dsa = found_ml_dsa || has_ml_dsa_prefix(text_or_empty(key));
    }
  for (const simdjson::dom::element& key : own_keys) {
    if (key.is_null() || (key.is_string() && text_or_empty(key).empty())) continue;
    if (has_ml_dsa_prefix(text_or_empty(key))) continue;
    if (subjects.size() != 1 || text_or_empty(key) != text_or_empty(subjects.front()))
      return error{errc::unauthorized,
                   "public_key does not match classical subject: issue the JWT without public_key"};
  }
  return found_ml_dsa;
}

} // namespace troupe
