// The public keys of an issuer (RFC 7517), and the check of a token's signature, by cjose.
//
// Pure and immutable; any thread. A check takes too long for a reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "protocol/auth/web_token.hpp"

namespace troupe {

/// Stands for a key's numbers, whatever its `kid`. Valid within one process.
enum class key_fingerprint : uint64_t {};

/// `unauthorized` for a token that no key can verify: it has a flaw, or another algorithm than
/// RS, PS and ES.
result<void> check_web_form(const web_token& token);

class key_set {
public:
  static constexpr size_t max_bytes = 256 * 1024;
  static constexpr size_t max_keys = 128;
  /// For one token, which may lack a `kid`.
  static constexpr size_t max_tries = 4;

  /// Skips unusable keys, so the set may be empty. Errors: `malformed`, `limit_exceeded`.
  static result<key_set> read(std::string_view json);

  /// The key that signed it. Errors: `not_found` if a later set may have it, else `unauthorized`.
  result<key_fingerprint> verify(const web_token& token) const;

  size_t size() const { return keys_.size(); }
  bool contains(key_fingerprint key) const;
  bool contains_all(const key_set& other) const;

private:
  class public_key;
  std::vector<std::shared_ptr<const public_key>> keys_;
};

} // namespace troupe
