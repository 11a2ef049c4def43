#include "protocol/compress/crc32c.hpp"

#include <array>
#include <cstddef>

#include "protocol/text_scan.hpp"

#if defined(__x86_64__)
#include <nmmintrin.h>
#define TROUPE_CRC_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__) && !defined(__AARCH64EB__)
#include <sys/auxv.h>
#ifdef __clang__
#define TROUPE_CRC_TARGET __attribute__((target("crc")))
#else
#define TROUPE_CRC_TARGET __attribute__((target("+crc")))
#endif
#endif

namespace troupe {
namespace {

using byte_table = std::array<uint32_t, 256>;

/// [n][b]: what the byte b adds to the sum when n bytes follow it.
constexpr std::array<byte_table, 8> make_crc_tables() {
  std::array<byte_table, 8> tables{};
  for (uint32_t b = 0; b < 256; ++b) {
    uint32_t sum = b;
    for (int bit = 0; bit < 8; ++bit)
      sum = (sum >> 1) ^ ((sum & 1) != 0 ? 0x82f63b78U : 0);
    tables[0][b] = sum;
  }
  for (size_t n = 1; n < tables.size(); ++n)
    for (size_t b = 0; b < 256; ++b) {
      const uint32_t sum = tables[n - 1][b];
      tables[n][b] = (sum >> 8) ^ tables[0][sum & 0xff];
    }
  return tables;
}
constexpr std::array<byte_table, 8> crc_tables = make_crc_tables();

uint32_t crc_by_tables(uint32_t sum, const char* at, size_t n) {
  const auto byte = [&](size_t i) { return uint32_t{static_cast<uint8_t>(at[i])}; };
  for (; n >= 8; at += 8, n -= 8) {
    sum ^= byte(0) | byte(1) << 8 | byte(2) << 16 | byte(3) << 24;
    sum = crc_tables[7][sum & 0xff] ^ crc_tables[6][(sum >> 8) & 0xff]
          ^ crc_tables[5][(sum >> 16) & 0xff] ^ crc_tables[4][sum >> 24] ^ crc_tables[3][byte(4)]
          ^ crc_tables[2][byte(5)] ^ crc_tables[1][byte(6)] ^ crc_tables[0][byte(7)];
  }
  for (; n > 0; ++at, --n)
    sum = (sum >> 8) ^ crc_tables[0][(sum ^ byte(0)) & 0xff];
  return sum;
}

#ifdef TROUPE_CRC_TARGET

#ifdef __x86_64__

bool has_crc_instruction() { return __builtin_cpu_supports("sse4.2") != 0; }

TROUPE_CRC_TARGET inline uint64_t crc_of_word(uint64_t sum, const char* at) {
  return _mm_crc32_u64(sum, load_word<uint64_t>(at));
}

TROUPE_CRC_TARGET inline uint32_t crc_of_byte(uint32_t sum, uint8_t byte) {
  return _mm_crc32_u8(sum, byte);
}

#else

bool has_crc_instruction() { return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }

TROUPE_CRC_TARGET inline uint64_t crc_of_word(uint64_t sum, const char* at) {
  asm("crc32cx %w0, %w0, %x1" : "+r"(sum) : "r"(load_word<uint64_t>(at)));
  return sum;
}

TROUPE_CRC_TARGET inline uint32_t crc_of_byte(uint32_t sum, uint8_t byte) {
  asm("crc32cb %w0, %w0, %w1" : "+r"(sum) : "r"(uint32_t{byte}));
  return sum;
}

#endif

/// The instruction takes up to three cycles and can begin anew in each: three lanes of this many
/// bytes are summed side by side. Short lanes suit single records of half a KiB and more.
constexpr size_t long_lane_bytes = 1024, short_lane_bytes = 168;

/// [i][b]: what the byte b at place i of a sum becomes when a lane of zeros follows.
constexpr std::array<byte_table, 4> make_lane_tables(size_t lane_bytes) {
  std::array<uint32_t, 32> of_bit{};
  for (size_t bit = 0; bit < of_bit.size(); ++bit) {
    uint32_t sum = uint32_t{1} << bit;
    for (size_t n = 0; n < lane_bytes; ++n)
      sum = (sum >> 8) ^ crc_tables[0][sum & 0xff];
    of_bit[bit] = sum;
  }
  std::array<byte_table, 4> tables{};
  for (size_t i = 0; i < tables.size(); ++i)
    for (size_t b = 0; b < 256; ++b)
      for (size_t bit = 0; bit < 8; ++bit)
        if ((b >> bit & 1) != 0) tables[i][b] ^= of_bit[8 * i + bit];
  return tables;
}

template <size_t LaneBytes>
uint32_t past_lane(uint64_t sum) {
  static constexpr std::array<byte_table, 4> tables = make_lane_tables(LaneBytes);
  return tables[0][sum & 0xff] ^ tables[1][(sum >> 8) & 0xff] ^ tables[2][(sum >> 16) & 0xff]
         ^ tables[3][(sum >> 24) & 0xff];
}

template <size_t LaneBytes>
TROUPE_CRC_TARGET uint64_t crc_of_lanes(uint64_t sum, const char* at) {
  static_assert(LaneBytes % 8 == 0);
  uint64_t second = 0, third = 0;
  for (size_t i = 0; i < LaneBytes; i += 8) {
    sum = crc_of_word(sum, at + i);
    second = crc_of_word(second, at + LaneBytes + i);
    third = crc_of_word(third, at + 2 * LaneBytes + i);
  }
  return past_lane<LaneBytes>(past_lane<LaneBytes>(sum) ^ second) ^ third;
}

TROUPE_CRC_TARGET uint32_t crc_by_instruction(uint32_t begin, const char* at, size_t n) {
  uint64_t sum = begin;
  for (; n >= 3 * long_lane_bytes; at += 3 * long_lane_bytes, n -= 3 * long_lane_bytes)
    sum = crc_of_lanes<long_lane_bytes>(sum, at);
  for (; n >= 3 * short_lane_bytes; at += 3 * short_lane_bytes, n -= 3 * short_lane_bytes)
    sum = crc_of_lanes<short_lane_bytes>(sum, at);
  for (; n >= 8; at += 8, n -= 8)
    sum = crc_of_word(sum, at);
  auto rest = static_cast<uint32_t>(sum);
  for (; n > 0; ++at, --n)
    rest = crc_of_byte(rest, static_cast<uint8_t>(*at));
  return rest;
}

#endif

} // namespace

uint32_t portable_crc32c(std::string_view bytes, uint32_t before) {
  return ~crc_by_tables(~before, bytes.data(), bytes.size());
}

uint32_t crc32c(std::string_view bytes, uint32_t before) {
#ifdef TROUPE_CRC_TARGET
  static const bool has_instruction = has_crc_instruction();
  if (has_instruction) return ~crc_by_instruction(~before, bytes.data(), bytes.size());
#endif
  return portable_crc32c(bytes, before);
}

} // namespace troupe
