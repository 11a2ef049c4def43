#include "storage/import/highway_hash.hpp"

#include <sodium.h>

#include <bit>
#include <cstddef>
#include <cstring>

namespace troupe::storage {
namespace {

using lanes = std::array<uint64_t, 4>;
using packet = std::array<char, sizeof(lanes)>;

void add_zipped(lanes& to, const lanes& from) {
  static constexpr uint8_t order[] = {3, 12, 2, 5, 14, 1, 15, 0, 11, 4, 10, 13, 9, 6, 8, 7};
  const auto* const bytes = reinterpret_cast<const uint8_t*>(from.data());
  uint64_t* const sums = to.data();
#pragma GCC unroll 32
  for (size_t i = 0; i < sizeof(lanes); ++i)
    sums[i / 8] += uint64_t{bytes[i / 16 * 16 + order[i % 16]]} << (i % 8 * 8);
}

struct highway_state {
  lanes mul0{0xdbe6d5d5fe4cce2f, 0xa4093822299f31d0, 0x13198a2e03707344, 0x243f6a8885a308d3};
  lanes mul1{0x3bd39e10cb0ef593, 0xc0acf169b5f18a8c, 0xbe5466cf34e90c6c, 0x452821e638d01377};
  lanes v0{}, v1{};

  void mix(const lanes& input) {
    for (size_t i = 0; i < input.size(); ++i) {
      v1[i] += mul0[i] + input[i];
      mul0[i] ^= (v1[i] & 0xffffffff) * (v0[i] >> 32);
      v0[i] += mul1[i];
      mul1[i] ^= (v0[i] & 0xffffffff) * (v1[i] >> 32);
    }
    add_zipped(v0, v1);
    add_zipped(v1, v0);
  }

  /// 1 to 31 bytes.
  void mix_rest(std::string_view rest) {
    const uint64_t size = rest.size();
    const auto turned = [&](uint64_t half) -> uint64_t {
      return std::rotl(static_cast<uint32_t>(half), static_cast<int>(size));
    };
    for (size_t i = 0; i < v0.size(); ++i) {
      v0[i] += size << 32 | size;
      v1[i] = turned(v1[i] >> 32) << 32 | turned(v1[i]);
    }
    packet padded{};
    const std::string_view odd = rest.substr(rest.copy(padded.data(), size / 4 * 4));
    if (size >= 16) {
      rest.copy(&padded[28], 4, size - 4);
    } else if (!odd.empty()) {
      padded[16] = odd.front();
      padded[17] = odd[odd.size() / 2];
      padded[18] = odd.back();
    }
    mix(std::bit_cast<lanes>(padded));
  }
};

} // namespace

highway_key highway_key_of(std::string_view name) {
  highway_key key;
  crypto_hash_sha256(reinterpret_cast<unsigned char*>(key.data()),
                     reinterpret_cast<const unsigned char*>(name.data()), name.size());
  return key;
}

uint64_t highway_hash(const highway_key& key, std::string_view bytes) {
  highway_state s;
  for (size_t i = 0; i < key.size(); ++i) {
    s.v0[i] = s.mul0[i] ^ key[i];
    s.v1[i] = s.mul1[i] ^ std::rotl(key[i], 32);
  }
  lanes input;
  for (; bytes.size() >= sizeof input; bytes.remove_prefix(sizeof input)) {
    std::memcpy(input.data(), bytes.data(), sizeof input);
    s.mix(input);
  }
  if (!bytes.empty()) s.mix_rest(bytes);
  for (int round = 0; round < 4; ++round) {
    for (size_t i = 0; i < input.size(); ++i)
      input[i] = std::rotl(s.v0[i ^ 2], 32);
    s.mix(input);
  }
  return s.v0[0] + s.v1[0] + s.mul0[0] + s.mul1[0];
}

} // namespace troupe::storage
