// Authenticated encryption of what is stored. Encrypted bytes keep their size and are followed by a
// seal: tag, nonce and cipher. So they can be copied to any place, and a change of the cipher needs
// no conversion.
//
// Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace troupe::storage {

enum class cipher_kind : uint8_t { chacha = 1, aes = 2 };

/// The operator's keys; empty: none.
struct store_keys {
  std::string key;
  std::string previous;
  cipher_kind cipher = cipher_kind::chacha;
};

inline constexpr size_t seal_bytes = 29;

std::string random_bytes(size_t size);

class data_key {
public:
  /// `cipher` is the one that encrypts; both decrypt.
  data_key(std::string secret, cipher_kind cipher);
  ~data_key();
  data_key(const data_key&) = delete;
  data_key& operator=(const data_key&) = delete;

  const std::string& secret() const { return secret_; }

  /// In place; the last seal_bytes of `bytes` take the seal. It also covers `context`.
  void encrypt(std::span<char> bytes, std::string_view context) const;
  /// In place. False if the key or the context is another one, or the bytes were changed.
  bool decrypt(std::span<char> bytes, std::string_view context) const;
  /// Encrypts `text` from an offset on, and appends the seal.
  void encrypt_from(std::string& text, size_t from, std::string_view context) const;
  /// Decrypts `text` and drops the seal.
  bool decrypt_all(std::string& text, std::string_view context) const;

  using cipher_key = std::array<unsigned char, 32>;

private:
  std::string secret_;
  cipher_kind cipher_;
  cipher_key chacha_, aes_;
  // Nonces count on from 96 random bits, so that no restart and no restored backup repeats one.
  uint32_t nonce_prefix_;
  mutable std::atomic<uint64_t> nonce_;
};

/// Null: no encryption.
using data_key_ptr = std::shared_ptr<const data_key>;

} // namespace troupe::storage
