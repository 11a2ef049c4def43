// Streams of S2: against nats-server's own library by recorded streams, and against themselves.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "protocol/compress/s2.hpp"
#include "protocol/compress/s2_block.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"
#include "test/effort.hpp"
#include "test/protocol/naive_s2.hpp"

using namespace troupe;

namespace {

using effort = s2_writer::effort;

/// Messages as they pass between servers, with payloads that repeat, repeat a little, or do not.
std::string traffic(std::mt19937& random, size_t bytes) {
  std::string out;
  while (out.size() < bytes) {
    std::string payload;
    for (size_t n = random() % 3000, kind = random() % 3; payload.size() < n;) {
      if (kind == 0) payload += static_cast<char>(random());
      else if (kind == 1)
        payload += "{\"id\":" + std::to_string(random() % 1000) + ",\"ok\":true},";
      else payload.append(random() % 700, static_cast<char>('a' + random() % 3));
    }
    out += "RMSG $G orders." + std::to_string(random() % 90) + " " + std::to_string(payload.size())
           + "\r\n" + payload + "\r\n";
  }
  out.resize(bytes);
  return out;
}

std::string stream_of(std::string_view plain, effort how) {
  const auto writer = std::make_unique<s2_writer>();
  std::string out(s2_stream_start);
  writer->append(out, plain, how);
  return out;
}

struct seen {
  std::string plain, failure;
  bool operator==(const seen&) const = default;
};

/// Reads a stream that comes in pieces.
template <class NextSize>
seen read_in_pieces(std::string_view stream, NextSize next_size) {
  s2_reader reader;
  seen out;
  while (true) {
    const result<std::string_view> plain = reader.next();
    if (!plain) {
      out.failure = plain.error().context;
      return out;
    }
    out.plain += *plain;
    if (!plain->empty()) continue;
    if (stream.empty()) return out;
    const std::span<char> room = reader.room();
    const size_t n = stream.copy(room.data(), std::min<size_t>(room.size(), next_size()));
    reader.add(n);
    stream.remove_prefix(n);
  }
}

std::string frame(char kind, std::string_view body) {
  std::string out{kind};
  for (int shift : {0, 8, 16})
    out += static_cast<char>(body.size() >> shift);
  return out.append(body);
}

std::string failure_of(std::string_view stream) {
  const auto read = read_s2(stream, max_s2_plain_bytes);
  return read ? "" : read.error().context;
}

} // namespace

TEST_CASE("crc32c: the processor's instruction and the tables agree", "[compress]") {
  CHECK(crc32c("123456789") == 0xe3069283U);
  std::mt19937 random(11);
  const std::string text = traffic(random, 20000);
  for (size_t n = 0; n < text.size(); n += 1 + n / 9 + random() % 5) {
    const std::string_view part = std::string_view(text).substr(random() % 9, n);
    CHECK(crc32c(part) == portable_crc32c(part));
  }
}

TEST_CASE("s2: what is written is read, however the stream is cut", "[compress]") {
  std::mt19937 random(1);
  std::vector<size_t> sizes{0, 1, 5, 15, 16, 17, 65535, 65536, 65537, 1'000'000};
  for (int i = 0; i < 200; ++i)
    sizes.push_back(random() % (1U << random() % 18));
  for (const size_t size : sizes) {
    const std::string text = traffic(random, size);
    for (const effort how : {effort::none, effort::fast, effort::better}) {
      const std::string stream = stream_of(text, how);
      INFO("size " << size);
      CHECK(read_in_pieces(stream, [&] { return 1 + random() % 9000; }) == seen{text, {}});
      if (size < 2000) CHECK(read_in_pieces(stream, [] { return 1; }) == seen{text, {}});
      CHECK(stream.size() <= s2_stream_start.size() + size + 8 * (size / 65536 + 1));
    }
  }
}

TEST_CASE("s2: streams that nats-server's library wrote are read", "[compress]") {
  // Each frame carries the checksum of what went into it.
  size_t files = 0;
  for (const auto& file :
       std::filesystem::directory_iterator(troupe::test::data_path("test/protocol/golden/s2"))) {
    INFO(file.path().filename().string());
    std::ifstream in(file.path(), std::ios::binary);
    const std::string stream(std::istreambuf_iterator<char>(in), {});
    const auto plain = read_s2(stream, max_s2_plain_bytes);
    REQUIRE(plain);
    CHECK(plain->size() == std::stoul(file.path().extension().string().substr(1)));
    CHECK(read_in_pieces(stream, [] { return 1; }).plain == *plain);
    ++files;
  }
  CHECK(files >= 6);
}

TEST_CASE("s2: blocks are decoded as their description says", "[compress]") {
  std::mt19937 random(3);
  size_t good = 0;
  for (int i = 0; i < troupe::test::rounds(200'000); ++i) {
    // Elements that are often right, with one byte changed now and then.
    std::string elements;
    size_t size = 0;
    const auto literal = [&](size_t n) {
      elements += static_cast<char>((n - 1) << 2);
      for (size_t k = 0; k < n; ++k)
        elements += static_cast<char>(random());
      size += n;
    };
    literal(1 + random() % 20);
    for (size_t n = random() % 6; n > 0; --n) {
      const size_t distance = 1 + random() % size, code = random() % 8;
      switch (random() % 4) {
      case 0:
        literal(1 + random() % 60);
        break;
      case 1:
        elements += static_cast<char>(distance >> 8 << 5 | code << 2 | 1);
        elements += static_cast<char>(distance);
        size += 4 + code;
        break;
      case 2:
        elements += static_cast<char>((code * 8 + 2) << 2 | 2);
        elements += static_cast<char>(distance);
        elements += static_cast<char>(distance >> 8);
        size += code * 8 + 3;
        break;
      case 3: // the last distance again
        elements += static_cast<char>(code << 2 | 1);
        elements += '\0';
        size += code < 5 ? 4 + code : code == 5 ? 8 + 7 : code == 6 ? 260 + 7 : 65540 + 7;
        if (code >= 5) elements += '\7';
        if (code >= 6) elements += '\0';
        if (code >= 7) elements += '\0';
        break;
      }
    }
    if (random() % 4 == 0) elements[random() % elements.size()] = static_cast<char>(random());
    std::string block;
    for (size_t n = size; n >= 128; n >>= 7)
      block += static_cast<char>(n | 128);
    block += static_cast<char>(size >> (7 * block.size()));
    const auto expected = naive_s2_block(block + elements);
    std::string out(size + s2_block_slack, '#');
    const bool decoded = decode_s2_block(elements, out.data(), size);
    REQUIRE(decoded == expected.has_value());
    if (!decoded) continue;
    REQUIRE(out.substr(0, size) == *expected);
    ++good;
  }
  CHECK(good > size_t{troupe::test::rounds(50'000)});
}

TEST_CASE("s2: frames without a meaning are passed over, others refused", "[compress]") {
  const std::string text = "hello", padding(100'000, 'x');
  const std::string start(s2_stream_start), hello = stream_of(text, effort::none).substr(10);
  const std::string quiet = frame('\xfe', padding) + frame('\x99', "index") + frame('\x80', "");
  CHECK(read_s2(start + quiet + hello + quiet + start + hello, 10).value() == "hellohello");
  CHECK(read_s2(start, 0).value().empty());
  CHECK(failure_of(hello) == "S2 stream: it does not begin as one");
  CHECK(failure_of("RMSG $G a 0\r\n\r\n") == "S2 stream: it does not begin as one");
  CHECK(failure_of(frame('\xff', "sNappy")) == "S2 stream: it does not begin as one");
  CHECK(failure_of(frame('\xff', "sNaPpY!")) == "S2 stream: a frame has a wrong length");
  CHECK(failure_of(start + frame('\x02', "")) == "S2 stream: a frame is of an unknown kind");
  CHECK(failure_of(start + frame('\x00', "abc")) == "S2 stream: a frame has a wrong length");
  CHECK(failure_of(start + frame('\x00', "abcd")) == "S2 stream: a block has no size");
  CHECK(failure_of(start + frame('\x00', "abcd\x05\x10hell")) == "S2 stream: a block is damaged");
  CHECK(failure_of(start + frame('\x01', "abcdhello")) == "S2 stream: a checksum is wrong");
  CHECK(failure_of(start + hello.substr(0, 9)) == "S2 stream: it is cut short");
  CHECK(failure_of(start + quiet.substr(0, 50)) == "S2 stream: it is cut short");
  CHECK_FALSE(read_s2(start + hello, 4));
}

TEST_CASE("s2: a frame is bounded by what the stream says it is", "[compress]") {
  const std::string s2_start = frame('\xff', "S2sTwO"), snappy_start(s2_stream_start);
  const auto checksum = [](std::string_view plain) {
    const uint32_t sum = crc32c(plain);
    const uint32_t masked = (sum >> 15 | sum << 17) + 0xa282ead8U;
    std::string out;
    for (int shift : {0, 8, 16, 24})
      out += static_cast<char>(masked >> shift);
    return out;
  };
  const std::string longer_than_snappy(65537, 'x'), largest(max_s2_plain_bytes, 'x');
  // A byte, four more, and the same distance for the rest: 14 bytes say 4 MiB.
  const std::string bomb = checksum(largest) + std::string("\x80\x80\x80\x02", 4)
                           + std::string("\0x\1\1\x1d\0", 6) + std::string("\xf7\xff\x3e", 3);
  CHECK(read_s2(s2_start + frame('\0', bomb), max_s2_plain_bytes).value() == largest);
  CHECK(failure_of(snappy_start + frame('\0', bomb)) == "S2 stream: a frame is too large");
  CHECK(read_s2(s2_start + frame('\x01', checksum(longer_than_snappy) + longer_than_snappy), 70000)
            .value()
        == longer_than_snappy);
  CHECK(failure_of(snappy_start + frame('\x01', checksum(longer_than_snappy) + longer_than_snappy))
        == "S2 stream: a frame is too large");
  CHECK(read_s2(s2_start + frame('\x01', checksum(largest) + largest), max_s2_plain_bytes).value()
        == largest);
  CHECK(failure_of(s2_start + frame('\x01', checksum(largest + "x") + largest + "x"))
        == "S2 stream: a frame is too large");
  CHECK(failure_of(s2_start + "\x01\xff\xff\xff") == "S2 stream: a frame has a wrong length");
  CHECK(failure_of(s2_start + frame('\x00', std::string("abcd\xff\xff\xff\x7f", 8)))
        == "S2 stream: a frame is too large");
}
