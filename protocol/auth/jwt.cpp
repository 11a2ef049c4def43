#include "protocol/auth/jwt.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>

#include <sodium.h>

#include "protocol/auth/claims_read.hpp"
#include "protocol/auth/claims_write.hpp"
#include "protocol/auth/jwt_keys.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

error bad_jwt(std::string why) { return {errc::malformed, std::move(why)}; }

struct parts {
  std::string_view header, claims, signature;
  /// What version 2 signs.
  std::string_view signed_text;
};

result<parts> split(std::string_view token) {
  if (token.size() > max_jwt_bytes)
    return error{errc::limit_exceeded, "token size " + std::to_string(token.size())
                                           + " exceeds maximum of " + std::to_string(max_jwt_bytes)
                                           + " bytes: token too large"};
  const size_t first = token.find('.');
  const size_t second = first == std::string_view::npos ? first : token.find('.', first + 1);
  if (second == std::string_view::npos || token.find('.', second + 1) != std::string_view::npos)
    return bad_jwt("expected 3 chunks");
  return parts{token.substr(0, first), token.substr(first + 1, second - first - 1),
               token.substr(second + 1), token.substr(0, second)};
}

result<signature_algorithm> read_header(std::string_view chunk) {
  const auto json = base64url_decode(chunk);
  if (!json) return bad_jwt("JWT header is not base64url");
  json_reader reader;
  const auto document = reader.read(*json);
  if (!document) return bad_jwt("JWT header is not JSON");
  std::string_view type, alg;
  simdjson::dom::object object;
  if (document->get(object) != simdjson::SUCCESS) return bad_jwt("JWT header is not an object");
  for (const auto& [name, value] : object) {
    // Both change what the signature means (RFC 7515 4.1.11, RFC 7797).
    if (name == "crit")
      return bad_jwt("jwt: critical header parameter \"crit\" is not supported; issue the JWT without it");
    if (bool encoded = false; name == "b64" && (value.get(encoded) != simdjson::SUCCESS || !encoded))
      return bad_jwt("jwt: unencoded payload option \"b64\" is not supported; issue the JWT without it");
    std::string_view* wanted = same_field_name(name, "typ")   ? &type
                               : same_field_name(name, "alg") ? &alg
                                                              : nullptr;
    if (wanted && value.get(*wanted) != simdjson::SUCCESS)
      return bad_jwt("JWT header has a field of the wrong type");
  }
  if (lower_case(type) != "jwt") return bad_jwt("JWT header: not a supported type");
  const auto algorithm = find_algorithm(alg);
  if (!algorithm) return bad_jwt("JWT header: unexpected algorithm");
  if (is_ml_dsa(*algorithm) && !has_ml_dsa()) return post_quantum_refusal(alg);
  return *algorithm;
}

/// A token before its signature is checked. `claims` lies in the reader.
struct opened_token {
  parts chunks;
  signature_algorithm algorithm = signature_algorithm::ed25519; // of the header
  bool involves_ml_dsa = false;                                 // in the header or in a key
  simdjson::dom::element claims;

  bool is_legacy() const { return algorithm == signature_algorithm::legacy; }
};

result<opened_token> open_token(std::string_view token, json_reader& reader) {
  const auto p = split(token);
  if (!p) return p.error();
  const auto algorithm = read_header(p->header);
  if (!algorithm) return algorithm.error();
  const auto json = base64url_decode(p->claims);
  if (!json) return bad_jwt("JWT claims are not base64url");
  const auto document = reader.read(*json);
  if (!document) return bad_jwt("JWT claims are not JSON");
  const auto has_keys = check_claim_keys(*document);
  if (!has_keys) return has_keys.error();
  return opened_token{*p, *algorithm, *has_keys || is_ml_dsa(*algorithm), *document};
}

bool signs_claims_only(const opened_token& token, const unverified_claims& read) {
  return std::holds_alternative<generic_claims>(read.claims) ? token.is_legacy() : read.version <= 1;
}

/// The claims with their algorithm and their keys; no signature is checked.
result<unverified_claims> read_opened_token(const opened_token& token) {
  auto out = read_claims(token.claims);
  if (!out) return out;
  if (is_ml_dsa(token.algorithm) && out->version != 2)
    return error{errc::unauthorized, "post-quantum JWT requires version 2"};
  // Version 1 does not sign its header, so anybody can put the newer name there.
  const auto algorithm = signs_claims_only(token, *out) ? signature_algorithm::legacy : token.algorithm;
  std::visit([&](auto& one) { one.data.algorithm = algorithm; }, out->claims);
  if (!token.involves_ml_dsa) return out;
  const signature_algorithm of_issuer = algorithm_of_key(data_of(out->claims).issuer);
  if (of_issuer != (is_ml_dsa(algorithm) ? algorithm : signature_algorithm::ed25519))
    return error{errc::unauthorized, "JWT header does not match issuer algorithm"};
  if (auto bound = bind_ml_dsa_keys(out->claims); !bound) return bound.error();
  return out;
}

using roles = std::initializer_list<nkey_role>;

/// Who may issue what; an empty list means anybody.
roles issuers_of(const any_claims& claims) {
  static constexpr roles operators{nkey_role::operator_};
  static constexpr roles accounts{nkey_role::account};
  static constexpr roles either{nkey_role::account, nkey_role::operator_};
  static constexpr roles servers{nkey_role::server};
  switch (claims.index()) {
  case 0: return operators;
  case 1:
  case 3: return either;
  case 2:
  case 5: return accounts;
  case 4: return servers;
  default: return {};
  }
}

result<void> check_issuer_role(const any_claims& claims, nkey_role role) {
  const roles allowed = issuers_of(claims);
  if (allowed.size() > 0 && std::find(allowed.begin(), allowed.end(), role) == allowed.end())
    return error{errc::unauthorized, "JWT issuer's key is of a role that may not issue such claims"};
  return {};
}

/// As far as the token alone allows: the issuer's role, and an Ed25519 signature.
result<void> verify(const parts& p, const any_claims& claims, bool old) {
  if (is_ml_dsa(data_of(claims).algorithm)) {
    const auto role = ml_dsa_role(data_of(claims).issuer, post_quantum_form::id);
    if (!role) return bad_jwt("JWT issuer is not the ID of an ML-DSA key");
    return check_issuer_role(claims, *role);
  }
  const auto signature = base64url_decode(p.signature);
  if (!signature) return bad_jwt("JWT signature is not base64url");
  const auto issuer = decode_public_nkey(data_of(claims).issuer);
  if (!issuer) return bad_jwt("JWT issuer is not a public nkey");
  if (auto fine = check_issuer_role(claims, issuer->role); !fine) return fine;
  const auto* raw = reinterpret_cast<const uint8_t*>(signature->data());
  if (!verify_nkey(issuer->key, old ? p.claims : p.signed_text, {raw, signature->size()}))
    return error{errc::unauthorized,
                 std::string("claim failed ") + (old ? "V1" : "V2") + " signature verification"};
  return {};
}

result<any_claims> preview_jwt(std::string_view token) {
  json_reader reader;
  const auto opened = open_token(token, reader);
  if (!opened) return opened.error();
  auto claims = read_opened_token(*opened);
  if (!claims) return claims.error();
  const bool old = signs_claims_only(*opened, *claims);
  if (auto fine = verify(opened->chunks, claims->claims, old); !fine) return fine.error();
  return std::move(claims->claims);
}

/// The key that the claims offer for their own signature, under the ID that it hashes to.
key_directory enclosed_issuer_key(const any_claims& claims) {
  key_directory out;
  if (const auto* one = std::get_if<operator_claims>(&claims))
    out.emplace(nkey_id(one->public_key), one->public_key);
  if (const auto* one = std::get_if<authorization_request_claims>(&claims))
    out.emplace(nkey_id(one->server.public_key), one->server.public_key);
  return out;
}

template <class T>
result<T> claims_as(result<any_claims> claims, const char* otherwise) {
  if (!claims) return claims.error();
  T* wanted = std::get_if<T>(&*claims);
  if (!wanted) return bad_jwt(otherwise);
  return std::move(*wanted);
}

/// An id that only has to differ when the claims do.
std::string id_of(const claims_data& d, std::string_view nats_json) {
  std::string text;
  json_writer w(text);
  w.begin_object();
  write_members(w, d);
  w.end_object();
  text += nats_json;
  std::array<uint8_t, crypto_hash_sha256_BYTES> hash{};
  crypto_hash_sha256(hash.data(), reinterpret_cast<const unsigned char*>(text.data()), text.size());
  return base32_encode(hash);
}

} // namespace

// -- base64 ----------------------------------------------------------------------------------------

std::string base64url_encode(std::string_view bytes) {
  constexpr int variant = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
  std::string out(sodium_base64_encoded_len(bytes.size(), variant), '\0');
  sodium_bin2base64(out.data(), out.size(), reinterpret_cast<const unsigned char*>(bytes.data()),
                    bytes.size(), variant);
  out.pop_back(); // the terminating zero
  return out;
}

std::optional<std::string> base64url_decode(std::string_view text) {
  // libsodium takes some bytes above 0x7f for digits.
  const auto is_digit = [](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'
           || c == '_';
  };
  if (!std::all_of(text.begin(), text.end(), is_digit)) return {};
  std::string out(text.size() / 4 * 3 + 3, '\0');
  size_t written = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(out.data()), out.size(), text.data(),
                        text.size(), nullptr, &written, nullptr,
                        sodium_base64_VARIANT_URLSAFE_NO_PADDING)
      != 0)
    return {};
  out.resize(written);
  return out;
}

// -- decoding --------------------------------------------------------------------------------------

result<void> verify_previewed(std::string_view token, const claims_data& data,
                              const key_directory& known) {
  if (!is_ml_dsa(data.algorithm)) return {};
  const auto key = known.find(data.issuer);
  if (key == known.end())
    return error{errc::unauthorized, "JWT issuer " + data.issuer + " is not trusted: its key is not known"};
  const auto p = split(token);
  if (!p) return p.error();
  const auto signature = base64url_decode(p->signature);
  if (!signature) return bad_jwt("JWT signature is not base64url");
  if (verify_ml_dsa_nkey(key->second, p->signed_text, *signature, {})) return {};
  return error{errc::unauthorized, "claim failed V2 signature verification"};
}

result<any_claims> decode_jwt(std::string_view token, const key_directory& known) {
  auto claims = preview_jwt(token);
  if (!claims || !is_ml_dsa(data_of(*claims).algorithm)) return claims;
  const key_directory own = enclosed_issuer_key(*claims);
  if (auto fine = verify_previewed(token, data_of(*claims), own.empty() ? known : own); !fine)
    return fine.error();
  return claims;
}

result<operator_claims> decode_operator_jwt(std::string_view token) {
  return claims_as<operator_claims>(decode_jwt(token), "not operator claim");
}
result<account_claims> decode_account_jwt(std::string_view token, const key_directory& known) {
  return claims_as<account_claims>(decode_jwt(token, known), "not account claim");
}
result<user_claims> decode_user_jwt(std::string_view token, const key_directory& known) {
  return claims_as<user_claims>(decode_jwt(token, known), "not user claim");
}
result<activation_claims> decode_activation_jwt(std::string_view token, const key_directory& known) {
  return claims_as<activation_claims>(decode_jwt(token, known), "not activation claim");
}
result<authorization_request_claims> decode_authorization_request_jwt(std::string_view token) {
  return claims_as<authorization_request_claims>(decode_jwt(token),
                                                 "not an authorization request claim");
}
result<authorization_response_claims> decode_authorization_response_jwt(
    std::string_view token, const key_directory& known) {
  return claims_as<authorization_response_claims>(decode_jwt(token, known),
                                                  "not an authorization response claim");
}

result<account_claims> preview_account_jwt(std::string_view token) {
  return claims_as<account_claims>(preview_jwt(token), "not account claim");
}
result<user_claims> preview_user_jwt(std::string_view token) {
  return claims_as<user_claims>(preview_jwt(token), "not user claim");
}
result<activation_claims> preview_activation_jwt(std::string_view token) {
  return claims_as<activation_claims>(preview_jwt(token), "not activation claim");
}

result<generic_claims> preview_generic_jwt(std::string_view token) {
  json_reader reader;
  const auto opened = open_token(token, reader);
  if (!opened) return opened.error();
  if (opened->involves_ml_dsa)
    if (const auto typed = read_opened_token(*opened); !typed) return typed.error();
  auto claims = read_generic_claims(opened->claims);
  if (!claims) return claims.error();
  claims->data.algorithm = opened->algorithm;
  // The legacy name may also head a token of version 2.
  const any_claims any{*claims};
  if (auto fine = verify(opened->chunks, any, opened->is_legacy()); !fine)
    if (!opened->is_legacy() || !verify(opened->chunks, any, false)) return fine.error();
  return claims;
}

result<generic_claims> decode_generic_jwt(std::string_view token, const key_directory& known) {
  auto claims = preview_generic_jwt(token);
  if (!claims) return claims;
  if (auto fine = verify_previewed(token, claims->data, known); !fine) return fine.error();
  return claims;
}

result<void> check_jwt_algorithm(std::string_view token, const algorithm_list& allowed) {
  json_reader reader;
  const auto opened = open_token(token, reader);
  if (!opened) return opened.error().code == errc::unauthorized ? opened.error() : result<void>();
  if (!opened->involves_ml_dsa && allows_algorithm(allowed, signature_algorithm::legacy)) return {};
  const auto claims = read_opened_token(*opened);
  if (!claims && opened->involves_ml_dsa) return claims.error();
  return check_algorithm(allowed, claims ? data_of(claims->claims).algorithm : opened->algorithm);
}

// -- encoding --------------------------------------------------------------------------------------

std::string encode_jwt(claims_data data, std::string_view nats_json, const key_signer& issuer,
                       int64_t now_s) {
  data.issuer = issuer.id();
  data.issued_at = now_s;
  data.id.clear();
  data.id = id_of(data, nats_json);
  std::string json;
  json_writer w(json);
  w.begin_object();
  write_members(w, data);
  w.key("nats");
  w.raw(nats_json);
  w.end_object();
  const std::string algorithm(algorithm_name(issuer.algorithm()));
  std::string token = base64url_encode(R"({"typ":"JWT","alg":")" + algorithm + "\"}");
  token += '.';
  token += base64url_encode(json);
  const std::string signature = issuer.sign(token, {});
  token += '.';
  token += base64url_encode(signature);
  return token;
}

namespace {

void write(json_writer& w, const authorization_request_claims::server_id& s) {
  w.begin_object();
  w.member("name", s.name);
  w.member("host", s.host);
  w.member("id", s.id);
  w.member_if("version", s.version);
  w.member_if("cluster", s.cluster);
  w.member_if("tags", s.tags);
  w.member_if("xkey", s.xkey);
  w.member_if("public_key", s.public_key);
  w.end_object();
}

void write(json_writer& w, const authorization_request_claims::client_information& c) {
  w.begin_object();
  w.member_if("host", c.host);
  w.member_if("id", c.id);
  w.member_if("user", c.user);
  w.member_if("name", c.name);
  w.member_if("tags", c.tags);
  w.member_if("name_tag", c.name_tag);
  w.member_if("kind", c.kind);
  w.member_if("type", c.type);
  w.member_if("mqtt_id", c.mqtt_id);
  w.member_if("nonce", c.nonce);
  w.end_object();
}

void write(json_writer& w, const authorization_request_claims::connect_options& c) {
  w.begin_object();
  w.member_if("jwt", c.jwt);
  w.member_if("nkey", c.nkey);
  w.member_if("sig", c.sig);
  w.member_if("auth_token", c.auth_token);
  w.member_if("user", c.user);
  w.member_if("pass", c.pass);
  w.member_if("name", c.name);
  w.member_if("lang", c.lang);
  w.member_if("version", c.version);
  w.member("protocol", c.protocol);
  w.end_object();
}

void write(json_writer& w, const authorization_request_claims::client_tls& t) {
  w.begin_object();
  w.member_if("version", t.version);
  w.member_if("cipher", t.cipher);
  w.member_if("certs", t.certs);
  if (!t.verified_chains.empty()) {
    w.key("verified_chains");
    w.begin_array();
    for (const claim_strings& chain : t.verified_chains)
      w.value(chain);
    w.end_array();
  }
  w.end_object();
}

} // namespace

std::string encode_authorization_request(const authorization_request_claims& claims,
                                         const key_signer& server, int64_t now_s) {
  std::string nats;
  json_writer w(nats);
  w.begin_object();
  w.key("server_id");
  write(w, claims.server);
  w.member("user_nkey", claims.user_nkey);
  w.key("client_info");
  write(w, claims.client);
  w.key("connect_opts");
  write(w, claims.connect);
  if (claims.tls) {
    w.key("client_tls");
    write(w, *claims.tls);
  }
  w.member_if("request_nonce", claims.request_nonce);
  w.member("type", "authorization_request");
  w.member("version", 2);
  w.end_object();
  return encode_jwt(claims.data, nats, server, now_s);
}

// -- files -----------------------------------------------------------------------------------------

namespace {

constexpr std::string_view line_blanks = " \t\r\n";

std::string_view trim_lines(std::string_view s) { return trim(s, line_blanks); }

/// The lines that follow a line of dashes and are none themselves.
claim_strings blocks_of(std::string_view text) {
  claim_strings blocks;
  bool after_dashes = false;
  while (!text.empty()) {
    const std::string_view line = trim_lines(take_field(text, '\n'));
    if (line.empty()) continue;
    const bool dashes = line.starts_with("---");
    if (!dashes && after_dashes) blocks.emplace_back(line);
    after_dashes = dashes;
  }
  return blocks;
}

} // namespace

std::optional<std::string> find_decorated_jwt(std::string_view text) {
  for (std::string& block : blocks_of(text)) {
    if (std::count(block.begin(), block.end(), '.') == 2) return std::move(block);
  }
  const std::string_view bare = trim_lines(text);
  if (bare.starts_with("eyJ") && bare.find_first_of(line_blanks) == std::string_view::npos)
    return std::string(bare);
  return {};
}

std::optional<std::string> find_decorated_seed(std::string_view text) {
  const auto is_seed = [](std::string_view s) {
    return s.starts_with('S') && (s.size() == nkey_seed_chars || read_post_quantum_key(s));
  };
  for (std::string& block : blocks_of(text)) {
    if (is_seed(block)) return std::move(block);
  }
  const std::string_view bare = trim_lines(text);
  if (is_seed(bare)) return std::string(bare);
  return {};
}

} // namespace troupe
