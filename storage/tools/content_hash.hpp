// A hash (BLAKE2b, 128 bits) of numbers and texts, to compare what does not fit into memory twice.
#pragma once

#include <sodium.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/bytes.hpp"

namespace troupe::storage {

class content_hash {
public:
  content_hash() { crypto_generichash_init(&state_, nullptr, 0, hash_bytes); }

  content_hash& add(uint64_t number) {
    format::put_number(waiting_, number);
    return *this;
  }
  content_hash& add(std::string_view text) {
    format::put_sized(waiting_, text);
    if (waiting_.size() < block_bytes) return *this;
    absorb(state_, waiting_);
    waiting_.clear();
    return *this;
  }

  /// In hexadecimal digits.
  std::string text() const {
    crypto_generichash_state state = state_;
    absorb(state, waiting_);
    std::array<unsigned char, hash_bytes> hash{};
    crypto_generichash_final(&state, hash.data(), hash.size());
    std::array<char, 2 * hash_bytes + 1> digits{};
    return sodium_bin2hex(digits.data(), digits.size(), hash.data(), hash.size());
  }

private:
  static constexpr size_t hash_bytes = 16, block_bytes = 16 << 10;

  static void absorb(crypto_generichash_state& state, std::string_view bytes) {
    crypto_generichash_update(&state, reinterpret_cast<const unsigned char*>(bytes.data()),
                              bytes.size());
  }

  crypto_generichash_state state_{};
  std::string waiting_;
};

} // namespace troupe::storage
