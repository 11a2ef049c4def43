// Numbers and texts as the stored formats hold them: little endian, or with 7 bits to a byte.
//
// Pure.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "protocol/codec/byte_reader.hpp"
#include "protocol/result.hpp"

namespace troupe::storage::format {

using codec::byte_reader;
using codec::put_number;
using codec::put_sized;
using codec::take_number;

static_assert(std::endian::native == std::endian::little, "files are little endian");

template <class T>
void put(char* to, T value) {
  std::memcpy(to, &value, sizeof value);
}

template <class T>
T get(const char* from) {
  T value;
  std::memcpy(&value, from, sizeof value);
  return value;
}

template <class T>
void put_fixed(std::string& out, T value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

/// How far `to` is behind or before `from`: short for small distances in both directions.
constexpr uint64_t distance(uint64_t from, uint64_t to) {
  const uint64_t n = to - from;
  return n << 1 ^ (n >> 63 != 0 ? ~uint64_t{0} : 0);
}
constexpr uint64_t at_distance(uint64_t from, uint64_t n) {
  return from + (n >> 1 ^ ((n & 1) != 0 ? ~uint64_t{0} : 0));
}

inline bool all_zero(std::string_view bytes) {
  return bytes.empty() || (bytes[0] == 0 && bytes.substr(1) == bytes.substr(0, bytes.size() - 1));
}

inline error newer_format(uint16_t version, uint16_t known) {
  return {errc::unsupported, "the file has format " + std::to_string(version)
                                 + ", this release reads formats up to " + std::to_string(known)};
}

} // namespace troupe::storage::format
