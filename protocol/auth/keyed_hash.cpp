#include "protocol/auth/keyed_hash.hpp"

#include <sodium.h>

#include <bit>

namespace troupe {

keyed_hash keyed_hash::random() {
  keyed_hash made;
  randombytes_buf(made.key_.data(), made.key_.size());
  return made;
}

std::uint64_t keyed_hash::operator()(std::string_view bytes) const {
  static_assert(sizeof key_ == crypto_shorthash_KEYBYTES);
  std::array<unsigned char, crypto_shorthash_BYTES> hash{};
  crypto_shorthash(hash.data(), reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                   key_.data());
  return std::bit_cast<std::uint64_t>(hash);
}

} // namespace troupe
