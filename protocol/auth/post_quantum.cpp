#include "protocol/auth/post_quantum.hpp"

#include <array>
#include <new>
#include <string>
#include <vector>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <sodium.h>

#include "protocol/auth/ml_dsa.hpp"

namespace troupe {
namespace {

struct post_quantum_scheme {
  char letter; // behind "PQ"
  std::string_view name;
  size_t key_bytes, id_bytes;
};

constexpr std::string_view x_wing = "X-Wing";
constexpr std::array<post_quantum_scheme, 4> post_quantum_schemes{{{'2', "ML-DSA-44", 1312, 32},
                                                                   {'3', "ML-DSA-65", 1952, 48},
                                                                   {'5', "ML-DSA-87", 2592, 64},
                                                                   {'W', x_wing, 1216 + 1312, 32}}};
constexpr std::string_view lacks_x_wing = " is not supported: Troupe has no post-quantum xkeys";
constexpr std::string_view lacks_ml_dsa = " needs OpenSSL 3.5 or newer";
constexpr uint8_t post_quantum_id_bit = 8;

/// The three bytes that base32 writes as "<role>PQ<letter>", and `raw` behind them.
std::vector<uint8_t> with_key_header(const post_quantum_scheme& scheme, nkey_role role,
                                     std::string_view raw) {
  const int digit = scheme.letter >= 'A' ? scheme.letter - 'A' : scheme.letter - '2' + 26;
  std::vector<uint8_t> bytes{static_cast<uint8_t>(static_cast<uint8_t>(role) + 3), 0xe1,
                             static_cast<uint8_t>((digit & 15) << 4)};
  bytes.insert(bytes.end(), raw.begin(), raw.end());
  return bytes;
}

/// The scheme and role that "<role>PQ<letter>" at the front of `text` names.
std::optional<std::pair<post_quantum_scheme, nkey_role>> read_scheme(std::string_view text) {
  if (text.size() < 4 || text.substr(1, 2) != "PQ") return {};
  if (std::string_view("ACNOUX").find(text[0]) == std::string_view::npos) return {};
  const auto role = static_cast<nkey_role>((text[0] - 'A') << 3);
  for (const post_quantum_scheme& scheme : post_quantum_schemes)
    if (scheme.letter == text[3] && (scheme.name == x_wing) == (role == nkey_role::curve))
      return std::pair{scheme, role};
  return {};
}

/// The prefix fills 20 bits of a key's header and 25 of a seed's. The rest is 0, but for an ID's
/// bit.
std::optional<post_quantum_form> read_form(std::span<const uint8_t> bytes, bool is_seed,
                                           const post_quantum_scheme& scheme) {
  constexpr size_t crc_size = 2;
  const size_t header = is_seed ? 4 : 3;
  if (bytes.size() < header + crc_size) return {};
  const size_t end = bytes.size() - crc_size;
  if (crc16(bytes.first(end)) != (bytes[end] | bytes[end + 1] << 8)) return {};
  const unsigned rest = bytes[header - 1] & (is_seed ? 0x7FU : 0x0FU);
  const size_t size = end - header;
  if (is_seed) {
    if (rest == 0 && size == nkey_bytes) return post_quantum_form::seed;
    return {};
  }
  if (rest == 0 && size == scheme.key_bytes) return post_quantum_form::public_key;
  if (rest == post_quantum_id_bit && size == scheme.id_bytes) return post_quantum_form::id;
  return {};
}

} // namespace

std::optional<post_quantum_key> read_post_quantum_key(std::string_view text, std::string* raw) {
  constexpr size_t longest_text = 4156; // a public key of ML-DSA-87
  const bool is_seed = text.starts_with('S');
  const auto named = read_scheme(text.substr(is_seed ? 1 : 0));
  if (!named || text.size() > longest_text) return {};
  auto bytes = base32_decode(text);
  if (!bytes) return {};
  const auto form = read_form({reinterpret_cast<const uint8_t*>(bytes->data()), bytes->size()},
                              is_seed, named->first);
  if (form && raw != nullptr) {
    const size_t header = is_seed ? 4 : 3;
    raw->assign(*bytes, header, bytes->size() - header - sizeof(uint16_t));
  }
  sodium_memzero(bytes->data(), bytes->size());
  if (!form) return {};
  return post_quantum_key{named->first.name, named->second, *form};
}

std::string encode_post_quantum_key(std::string_view algorithm, nkey_role role,
                                    std::string_view raw) {
  for (const post_quantum_scheme& scheme : post_quantum_schemes)
    if (scheme.name == algorithm) return nkey_text(with_key_header(scheme, role, raw));
  return {};
}

std::optional<nkey_role> ml_dsa_role(std::string_view text, post_quantum_form form) {
  const auto key = read_post_quantum_key(text);
  if (!key || key->form != form || key->algorithm == x_wing || !has_ml_dsa()) return {};
  return key->role;
}

std::string nkey_id(std::string_view key) {
  const auto named = read_scheme(key);
  if (!named) return std::string(key);
  std::string raw;
  const auto parsed = read_post_quantum_key(key, &raw);
  if (!parsed || parsed->form != post_quantum_form::public_key) return std::string(key);
  const size_t size = named->first.id_bytes;
  const EVP_MD* const hash = size == 32 ? EVP_sha256() : size == 48 ? EVP_sha384() : EVP_sha512();
  const std::vector<uint8_t> whole = with_key_header(named->first, named->second, raw);
  std::vector<uint8_t> id = with_key_header(named->first, named->second, std::string(size, '\0'));
  id[2] |= post_quantum_id_bit;
  if (EVP_Digest(whole.data(), whole.size(), &id[3], nullptr, hash, nullptr) != 1)
    throw std::bad_alloc();
  return nkey_text(std::move(id));
}

error post_quantum_refusal(std::string_view algorithm) {
  const std::string name(algorithm);
  if (algorithm == x_wing)
    return {errc::unauthorized, name + std::string(lacks_x_wing) + "; use an X25519 xkey"};
  return {errc::unauthorized, name + std::string(lacks_ml_dsa) + "; this is "
                                  + OpenSSL_version(OPENSSL_VERSION_STRING)
                                  + ", without ML-DSA: upgrade OpenSSL, or use Ed25519 keys"};
}

result<void> check_key_supported(std::string_view text) {
  const auto key = read_post_quantum_key(text);
  if (!key || (key->algorithm != x_wing && has_ml_dsa())) return {};
  return post_quantum_refusal(key->algorithm);
}

bool names_post_quantum_refusal(std::string_view why) {
  return why.find(lacks_ml_dsa) != why.npos || why.find(lacks_x_wing) != why.npos;
}

} // namespace troupe
