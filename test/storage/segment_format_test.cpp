#include "storage/segment/segment_format.hpp"

#include <string>
#include <vector>

#include "storage/segment/segment_walk.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

std::string hex(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    char digits[3];
    std::snprintf(digits, sizeof digits, "%02x", static_cast<uint8_t>(c));
    text += digits;
  }
  return text;
}

format::segment_header some_header() {
  format::segment_header header;
  header.stream_id = 0x1111111111111111;
  header.number = 2;
  header.last_number = 3;
  header.first = stream_seq{4};
  header.last_time = 5;
  header.salt = 0x2222222222222222;
  header.complete_bytes = 6;
  return header;
}

} // namespace

TEST_CASE("segment format: the bytes are those of the manual") {
  std::string header(format::header_bytes, 'x');
  format::encode_header(some_header(), header.data());
  CHECK(hex(header).substr(0, 144)
        == "5452505345470d0a"
           "0100"
           "0100"
           "8000"
           "00"
           "00"
           "1111111111111111"
           "0200000000000000"
           "0300000000000000"
           "0400000000000000"
           "0500000000000000"
           "2222222222222222"
           "0600000000000000");
  CHECK(hex(header).substr(144, 104) == std::string(104, '0'));

  std::string frame(format::frame_bytes, 'x');
  format::encode_frame({1, 2, 3, 0x2222222222222222, stream_seq{5}, stream_seq{4}}, frame.data());
  CHECK(hex(frame).substr(0, 8) == "f7545246");
  CHECK(hex(frame).substr(16)
        == "01000000"
           "02000000"
           "03000000"
           "00000000"
           "2222222222222222"
           "0500000000000000"
           "0400000000000000");

  std::string record(format::record_bytes + 6, 'x');
  format::encode_record(format::record_kind::message, {stream_seq{7}, 8, "a.b", "h", "zz"},
                        record.data());
  CHECK(hex(record).substr(8)
        == "22000000"
           "0700000000000000"
           "0800000000000000"
           "0300"
           "0100"
           "612e62"
           "68"
           "7a7a");
}

TEST_CASE("segment format: what is written is read") {
  std::string bytes(format::header_bytes, '\0');
  format::encode_header(some_header(), bytes.data());
  const auto header = format::decode_header(bytes);
  REQUIRE(header);
  CHECK(header->last_number == 3);
  CHECK(header->first == stream_seq{4});
  CHECK(header->salt == 0x2222222222222222);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] ^= 1;
    CAPTURE(i);
    CHECK_FALSE(format::decode_header(damaged));
  }

  std::string frame(format::frame_bytes, '\0');
  format::encode_frame({1, 2, 3, 9, stream_seq{5}, stream_seq{4}}, frame.data());
  CHECK(format::decode_frame(frame, 9)->live == stream_seq{4});
  CHECK_FALSE(format::decode_frame(frame, 8));
  CHECK(format::find_frame("...." + frame, 0, 9) == 4);
  CHECK(format::guess_salt("...." + frame) == 9);
}

TEST_CASE("segment format: a newer format is refused by its number") {
  auto header = some_header();
  header.version = 3;
  std::string bytes(format::header_bytes, '\0');
  format::encode_header(header, bytes.data());
  CHECK(format::decode_header(bytes));
  header.lowest_reader = 2;
  format::encode_header(header, bytes.data());
  const auto refused = format::decode_header(bytes);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == errc::unsupported);
  CHECK(refused.error().context.find("format 3") != std::string::npos);
}

TEST_CASE("segment format: removed ranges take two or three bytes each") {
  const std::vector<sequence_range> ranges{
      {stream_seq{1000}, 1}, {stream_seq{1002}, 300}, {stream_seq{~uint64_t{0} - 5}, 5}};
  const std::string text = format::encode_ranges(ranges);
  CHECK(format::encode_ranges(std::vector(ranges.begin(), ranges.begin() + 2)).size() == 6);
  const auto read = format::decode_ranges(text);
  REQUIRE(read);
  REQUIRE(read->size() == 3);
  CHECK((*read)[1].first == stream_seq{1002});
  CHECK((*read)[2].count == 5);
  CHECK_FALSE(format::decode_ranges(text.substr(0, text.size() - 1)));
  CHECK_FALSE(format::decode_ranges("\x80"));
}

TEST_CASE("segment format: an erased record keeps its head and a sum that is right") {
  std::string record(format::record_bytes + 9, '\0');
  format::encode_record(format::record_kind::message, {stream_seq{7}, 8, "a.b", "", "secret"},
                        record.data());
  format::blank_record(record);
  const auto read = format::decode_record(record);
  REQUIRE(read);
  CHECK(read->message.sequence == stream_seq{7});
  CHECK(read->kind == format::record_kind::skip);
  CHECK(record.find("secret") == std::string::npos);
}

TEST_CASE("segment format: damaged bodies cost no other message of their frame") {
  constexpr unsigned messages = 6;
  for (unsigned intact = 0; intact < 1U << messages; ++intact) {
    std::string records, bytes;
    for (unsigned n = 0; n < messages; ++n) {
      format::append_record(records, format::record_kind::message,
                            {stream_seq{n + 1}, 1, "s", {}, "body"}, nullptr);
      if ((intact >> n & 1) == 0) records.back() = '!';
    }
    format::frame_header frame;
    frame.salt = 7;
    frame.next = stream_seq{messages + 1};
    frame.live = stream_seq{1};
    format::append_frame(bytes, frame, records);
    unsigned found = 0;
    for (segment_walk walk{bytes, frame.salt, 0}; walk.next();)
      if (walk.what == segment_walk::item::record)
        found |= 1U << (value(walk.record.message.sequence) - 1);
    REQUIRE(found == intact);
  }
}
