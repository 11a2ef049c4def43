#include "protocol/auth/post_quantum.hpp"

#include <algorithm>
#include <array>
#include <string>

#include <sodium.h>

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
constexpr std::string_view not_supported = " is not supported: Troupe has no post-quantum keys";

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
  constexpr unsigned id_bit = 8;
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
  if (rest == id_bit && size == scheme.id_bytes) return post_quantum_form::id;
  return {};
}

} // namespace

std::optional<post_quantum_key> read_post_quantum_key(std::string_view text) {
  constexpr size_t longest_text = 4156; // a public key of ML-DSA-87
  const bool is_seed = text.starts_with('S');
  const auto named = read_scheme(text.substr(is_seed ? 1 : 0));
  if (!named || text.size() > longest_text) return {};
  auto bytes = base32_decode(text);
  if (!bytes) return {};
  const auto form = read_form({reinterpret_cast<const uint8_t*>(bytes->data()), bytes->size()},
                              is_seed, named->first);
  sodium_memzero(bytes->data(), bytes->size());
  if (!form) return {};
  return post_quantum_key{named->first.name, named->second, *form};
}

bool is_ml_dsa(std::string_view name) {
  return name != x_wing
         && std::ranges::any_of(post_quantum_schemes, [&](auto& one) { return one.name == name; });
}

error post_quantum_refusal(std::string_view algorithm) {
  return {errc::unauthorized, std::string(algorithm) + std::string(not_supported)
                                  + ", whatever the version of OpenSSL; use "
                                  + (algorithm == x_wing ? "an X25519 xkey" : "Ed25519 keys")};
}

result<void> check_not_post_quantum(std::string_view text) {
  if (const auto key = read_post_quantum_key(text)) return post_quantum_refusal(key->algorithm);
  return {};
}

bool names_post_quantum_refusal(std::string_view why) {
  return why.find(not_supported) != std::string_view::npos;
}

} // namespace troupe
