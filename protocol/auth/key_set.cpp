#include "protocol/auth/key_set.hpp"

#include <cjose/cjose.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <functional>
#include <string>

#include "protocol/auth/jwt.hpp"

namespace troupe {
namespace {

struct jose_curve {
  std::string_view name, algorithm;
  cjose_jwk_ec_curve id;
  size_t bytes;
};
constexpr std::array<jose_curve, 3> jose_curves{{{"P-256", "ES256", CJOSE_JWK_EC_P_256, 32},
                                                 {"P-384", "ES384", CJOSE_JWK_EC_P_384, 48},
                                                 {"P-521", "ES512", CJOSE_JWK_EC_P_521, 66}}};

bool is_rsa_algorithm(std::string_view name) {
  return name == "RS256" || name == "RS384" || name == "RS512" || name == "PS256" || name == "PS384"
         || name == "PS512";
}

/// Big-endian without leading zeros; empty if it is malformed. Some providers pad the text.
std::string jwk_number(const json_value& member) {
  std::string_view text = member.text();
  while (text.ends_with('='))
    text.remove_suffix(1);
  std::string bytes = base64url_decode(text).value_or("");
  bytes.erase(0, bytes.find_first_not_of('\0'));
  return bytes;
}

uint8_t* jwk_bytes(std::string& number) { return reinterpret_cast<uint8_t*>(number.data()); }

/// With a published private part, anyone could sign.
bool is_verification_key(const json_value& key) {
  if (key["d"].exists() || (key["use"].exists() && key["use"].text() != "sig")) return false;
  const std::vector<json_value> uses = key["key_ops"].items();
  return !key["key_ops"].exists()
         || std::ranges::any_of(uses, [](const json_value& use) { return use.text() == "verify"; });
}

} // namespace

/// cjose gets only numbers that were checked here, and never the provider's JSON.
class key_set::public_key {
public:
  explicit public_key(const json_value& key)
      : id(key["kid"].text()), algorithm_(key["alg"].text()) {
    if (!is_verification_key(key)) return;
    if (key["kty"].text() == "RSA") take_rsa(jwk_number(key["n"]), jwk_number(key["e"]));
    for (const jose_curve& curve : jose_curves)
      if (key["kty"].text() == "EC" && key["crv"].text() == curve.name)
        take_point(curve, jwk_number(key["x"]), jwk_number(key["y"]));
    ERR_clear_error();
  }
  ~public_key() {
    if (key_ != nullptr) cjose_jwk_release(key_);
  }
  public_key(const public_key&) = delete;
  public_key& operator=(const public_key&) = delete;

  bool is_usable() const { return key_ != nullptr; }
  bool fits(const web_token& token) const {
    return token.signature_bytes == signature_bytes_
           && (algorithm_.empty() ? is_rsa_algorithm(token.algorithm)
                                  : algorithm_ == token.algorithm);
  }

  bool has_signed(const web_token& token) const {
    cjose_err failure{};
    cjose_jws_t* const jws = cjose_jws_import(token.text.data(), token.text.size(), &failure);
    if (jws == nullptr) return false;
    // cjose parses the header itself, and has to find the algorithm that `fits` has seen.
    const char* const algorithm = cjose_header_get(cjose_jws_get_protected(jws), "alg", &failure);
    const bool is_right = algorithm != nullptr && token.algorithm == algorithm
                          && cjose_jws_verify(jws, key_, &failure);
    cjose_jws_release(jws);
    ERR_clear_error();
    return is_right;
  }

  const std::string id;
  key_fingerprint fingerprint{};

private:
  /// 2048 to 8192 bits. The upper bounds limit the cost of a check.
  void take_rsa(std::string modulus, std::string exponent) {
    if (!algorithm_.empty() && !is_rsa_algorithm(algorithm_)) return;
    if (modulus.size() < 256 || modulus.size() > 1024) return;
    if (modulus.size() == 256 && *jwk_bytes(modulus) < 0x80) return;
    if (exponent.empty() || exponent.size() > 4 || exponent == "\x01") return;
    cjose_jwk_rsa_keyspec numbers{};
    numbers.n = jwk_bytes(modulus);
    numbers.nlen = modulus.size();
    numbers.e = jwk_bytes(exponent);
    numbers.elen = exponent.size();
    signature_bytes_ = modulus.size();
    fingerprint = key_fingerprint{std::hash<std::string>{}(modulus + exponent)};
    cjose_err failure{};
    key_ = cjose_jwk_create_RSA_spec(&numbers, &failure);
  }

  void take_point(const jose_curve& curve, std::string x, std::string y) {
    if (!algorithm_.empty() && algorithm_ != curve.algorithm) return;
    for (std::string* number : {&x, &y}) {
      if (number->empty() || number->size() > curve.bytes) return;
      *number = std::string(curve.bytes - number->size(), '\0').append(*number);
    }
    cjose_jwk_ec_keyspec numbers{};
    numbers.crv = curve.id;
    numbers.x = jwk_bytes(x);
    numbers.y = jwk_bytes(y);
    numbers.xlen = numbers.ylen = curve.bytes;
    algorithm_ = curve.algorithm;
    signature_bytes_ = 2 * curve.bytes;
    fingerprint = key_fingerprint{std::hash<std::string>{}(x + y)};
    cjose_err failure{};
    key_ = cjose_jwk_create_EC_spec(&numbers, &failure);
  }

  std::string algorithm_; // empty: any of RSA
  size_t signature_bytes_ = 0;
  cjose_jwk_t* key_ = nullptr;
};

result<void> check_web_form(const web_token& token) {
  if (!token.flaw.empty()) return error{errc::unauthorized, std::string(token.flaw)};
  const auto is_its = [&](const jose_curve& curve) { return curve.algorithm == token.algorithm; };
  if (is_rsa_algorithm(token.algorithm) || std::ranges::any_of(jose_curves, is_its)) return {};
  return error{errc::unauthorized, "its alg is none of RS, PS and ES with 256, 384 or 512"};
}

result<key_set> key_set::read(std::string_view json) {
  if (json.size() > max_bytes) return error{errc::limit_exceeded, "the key set is too large"};
  json_reader reader;
  const json_value list = json_value::read(reader, json)["keys"];
  if (!list.is_array()) return error{errc::malformed, "the key set is no JSON with a list of keys"};
  const std::vector<json_value> listed = list.items();
  if (listed.size() > max_keys) return error{errc::limit_exceeded, "the key set has too many keys"};
  key_set out;
  for (const json_value& one : listed)
    if (auto key = std::make_shared<const public_key>(one); key->is_usable())
      out.keys_.push_back(std::move(key));
  return out;
}

result<key_fingerprint> key_set::verify(const web_token& token) const {
  if (const auto form = check_web_form(token); !form) return form.error();
  bool is_named = false;
  size_t tries = 0;
  for (const auto& key : keys_) {
    if (!token.key_id.empty() && !key->id.empty()) {
      if (key->id != token.key_id) continue;
      is_named = true;
    }
    if (key->fits(token) && ++tries <= max_tries && key->has_signed(token)) return key->fingerprint;
  }
  if (!is_named) return error{errc::not_found, "no usable key of the issuer has signed it"};
  return error{errc::unauthorized,
               tries > 0 ? "its signature is wrong" : "its alg or signature does not fit its key"};
}

bool key_set::contains(key_fingerprint key) const {
  return std::ranges::any_of(keys_, [&](const auto& one) { return one->fingerprint == key; });
}

bool key_set::contains_all(const key_set& other) const {
  return std::ranges::all_of(other.keys_,
                             [&](const auto& one) { return contains(one->fingerprint); });
}

} // namespace troupe
