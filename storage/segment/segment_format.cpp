#include "storage/segment/segment_format.hpp"

#include <algorithm>
#include <cstring>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage::format {
namespace {

constexpr std::string_view segment_magic{"TRPSEG\r\n", 8};
constexpr std::string_view frame_magic{"\xf7"
                                       "TRF",
                                       4};
constexpr uint32_t size_mask = (1U << 28) - 1;

stream_seq get_seq(const char* from) { return stream_seq{get<uint64_t>(from)}; }

void put_record_fields(record_kind kind, const message_view& message, size_t size, char* to) {
  put(to + 4, static_cast<uint32_t>(size) | static_cast<uint32_t>(kind) << 28);
  put(to + 8, value(message.sequence));
  put(to + 16, message.time);
  put(to + 24, static_cast<uint16_t>(message.subject.size()));
  put(to + 26, static_cast<uint16_t>(message.headers.size()));
}

} // namespace

void encode_header(const segment_header& header, char* to) {
  std::memset(to, 0, header_bytes);
  std::memcpy(to, segment_magic.data(), segment_magic.size());
  put(to + 8, header.version);
  put(to + 10, header.lowest_reader);
  put(to + 12, static_cast<uint16_t>(header_bytes));
  put(to + 14, header.cipher);
  put(to + 15, header.codec);
  put(to + 16, header.stream_id);
  put(to + 24, header.number);
  put(to + 32, header.last_number);
  put(to + 40, value(header.first));
  put(to + 48, header.last_time);
  put(to + 56, header.salt);
  put(to + 64, header.complete_bytes);
  put(to + header_bytes - 4, crc32c({to, header_bytes - 4}));
}

result<segment_header> decode_header(std::string_view bytes) {
  const error damaged{errc::malformed, "the header is damaged"};
  if (bytes.size() < header_bytes || !bytes.starts_with(segment_magic)) return damaged;
  const char* const at = bytes.data();
  const size_t size = get<uint16_t>(at + 12);
  if (size < header_bytes || bytes.size() < size) return damaged;
  if (get<uint32_t>(at + size - 4) != crc32c(bytes.substr(0, size - 4))) return damaged;

  segment_header header;
  header.version = get<uint16_t>(at + 8);
  header.lowest_reader = get<uint16_t>(at + 10);
  header.bytes = static_cast<uint16_t>(size);
  if (header.lowest_reader > current) return newer_format(header.version, current);
  header.cipher = get<uint8_t>(at + 14);
  header.codec = get<uint8_t>(at + 15);
  if (header.cipher > 1 || header.codec > 1)
    return error{errc::unsupported, "the file has cipher " + std::to_string(header.cipher)
                                        + " and codec " + std::to_string(header.codec)
                                        + ", this release knows 0 and 1"};
  header.stream_id = get<uint64_t>(at + 16);
  header.number = get<uint64_t>(at + 24);
  header.last_number = get<uint64_t>(at + 32);
  header.first = get_seq(at + 40);
  header.last_time = get<int64_t>(at + 48);
  header.salt = get<uint64_t>(at + 56);
  header.complete_bytes = get<uint64_t>(at + 64);
  if (header.codec != 0 && header.complete_bytes < size) return damaged;
  return header;
}

void encode_frame(const frame_header& frame, char* to) {
  std::memset(to, 0, frame_bytes);
  std::memcpy(to, frame_magic.data(), frame_magic.size());
  put(to + 8, frame.body_bytes);
  put(to + 12, frame.records);
  put(to + 16, frame.durable);
  put(to + 20, static_cast<uint8_t>((frame.is_continued ? 1 : 0) | (frame.closes_segment ? 2 : 0)
                                    | (frame.has_id_files ? 4 : 0)));
  put(to + 24, frame.salt);
  put(to + 32, value(frame.next));
  put(to + 40, value(frame.live));
  put(to + 4, crc32c({to + 8, frame_bytes - 8}));
}

void append_frame(std::string& out, frame_header frame, std::string_view records) {
  frame.body_bytes = static_cast<uint32_t>(records.size());
  out.append(frame_bytes, '\0');
  encode_frame(frame, &out[out.size() - frame_bytes]);
  out.append(records);
}

std::optional<frame_header> decode_frame(std::string_view bytes, uint64_t salt) {
  if (bytes.size() < frame_bytes || !bytes.starts_with(frame_magic)) return std::nullopt;
  const char* const at = bytes.data();
  if (get<uint64_t>(at + 24) != salt) return std::nullopt;
  if (get<uint32_t>(at + 4) != crc32c({at + 8, frame_bytes - 8})) return std::nullopt;
  frame_header frame;
  frame.body_bytes = get<uint32_t>(at + 8);
  frame.records = get<uint32_t>(at + 12);
  frame.durable = get<uint32_t>(at + 16);
  frame.is_continued = (at[20] & 1) != 0;
  frame.closes_segment = (at[20] & 2) != 0;
  frame.has_id_files = (at[20] & 4) != 0;
  frame.salt = salt;
  frame.next = get_seq(at + 32);
  frame.live = get_seq(at + 40);
  if (frame.live > frame.next) return std::nullopt;
  return frame;
}

size_t find_frame(std::string_view bytes, size_t from, uint64_t salt) {
  for (size_t at = bytes.find(frame_magic, from); at != std::string_view::npos;
       at = bytes.find(frame_magic, at + 1))
    if (decode_frame(bytes.substr(at), salt)) return at;
  return std::string_view::npos;
}

std::optional<uint64_t> guess_salt(std::string_view bytes) {
  for (size_t at = bytes.find(frame_magic); at != std::string_view::npos;
       at = bytes.find(frame_magic, at + 1)) {
    if (bytes.size() - at < frame_bytes) break;
    const auto salt = get<uint64_t>(bytes.data() + at + 24);
    if (decode_frame(bytes.substr(at), salt)) return salt;
  }
  return std::nullopt;
}

void encode_record(record_kind kind, const message_view& message, char* to, const data_key* key) {
  const size_t size = record_size(message, key);
  if (key != nullptr) kind = record_kind::encrypted;
  put_record_fields(kind, message, size, to);
  char* at = to + record_bytes;
  for (const std::string_view text : {message.subject, message.headers, message.body}) {
    if (!text.empty()) std::memcpy(at, text.data(), text.size());
    at += text.size();
  }
  if (key != nullptr)
    key->encrypt({to + record_bytes, size - record_bytes}, {to + 4, record_bytes - 4});
  put(to, crc32c({to + 4, size - 4}));
}

void encode_message_head(const message_view& message, char* to) {
  put_record_fields(record_kind::message, message, record_size(message, nullptr), to);
  uint32_t sum = crc32c({to + 4, record_bytes - 4});
  for (const std::string_view text : {message.subject, message.headers, message.body})
    sum = crc32c(text, sum);
  put(to, sum);
}

void blank_record(std::span<char> bytes) {
  put(bytes.data() + 4,
      static_cast<uint32_t>(bytes.size()) | static_cast<uint32_t>(record_kind::skip) << 28);
  std::fill(bytes.begin() + record_bytes, bytes.end(), '\0');
  put(bytes.data(), crc32c({bytes.data() + 4, bytes.size() - 4}));
}

void append_record(std::string& out, record_kind kind, const message_view& message,
                   const data_key* key) {
  const size_t at = out.size();
  out.resize(at + record_size(message, key));
  encode_record(kind, message, &out[at], key);
}

bool open_message(record& found, char* bytes, const data_key* key) {
  if (key == nullptr) return found.kind == record_kind::message;
  if (found.kind != record_kind::encrypted || found.message.body.size() < seal_bytes) return false;
  found.message.body.remove_suffix(seal_bytes);
  return key->decrypt({bytes + record_bytes, found.size - record_bytes},
                      {bytes + 4, record_bytes - 4});
}

std::optional<record_claim> claim_of(std::string_view bytes) {
  if (bytes.size() < record_bytes) return std::nullopt;
  const size_t size = get<uint32_t>(bytes.data() + 4) & size_mask;
  const size_t texts = size_t{get<uint16_t>(bytes.data() + 24)} + get<uint16_t>(bytes.data() + 26);
  const stream_seq sequence = get_seq(bytes.data() + 8);
  if (size < record_bytes + texts || size > bytes.size() || sequence >= max_sequence)
    return std::nullopt;
  return record_claim{size, sequence};
}

std::optional<record> decode_record(std::string_view bytes) {
  const auto claim = claim_of(bytes);
  if (!claim) return std::nullopt;
  const char* const at = bytes.data();
  if (get<uint32_t>(at) != crc32c({at + 4, claim->size - 4})) return std::nullopt;
  const size_t subject = get<uint16_t>(at + 24);
  const size_t headers = get<uint16_t>(at + 26);
  const std::string_view texts = bytes.substr(record_bytes, claim->size - record_bytes);
  record found;
  found.kind = static_cast<record_kind>(get<uint32_t>(at + 4) >> 28);
  found.size = claim->size;
  found.message = {claim->sequence, get<int64_t>(at + 16), texts.substr(0, subject),
                   texts.substr(subject, headers), texts.substr(subject + headers)};
  return found;
}

std::string encode_mark(raft::log_position at) {
  std::string text;
  put_number(text, value(at.index));
  put_number(text, value(at.term));
  return text;
}

std::optional<raft::log_position> take_mark(std::string_view& text) {
  const auto index = take_number(text);
  const auto term = index ? take_number(text) : std::nullopt;
  if (!index || !term) return std::nullopt;
  return raft::log_position{raft::log_index{*index}, raft::term_number{*term}};
}

std::string encode_ranges(std::span<const sequence_range> ranges) {
  std::string text;
  uint64_t end = 0;
  for (const sequence_range& range : ranges) {
    put_number(text, value(range.first) - end);
    put_number(text, range.count);
    end = value(range.first) + range.count;
  }
  return text;
}

std::optional<std::vector<sequence_range>> decode_ranges(std::string_view text) {
  std::vector<sequence_range> ranges;
  uint64_t end = 0;
  while (!text.empty()) {
    const auto gap = take_number(text);
    const auto count = gap ? take_number(text) : std::nullopt;
    if (!count || *count == 0) return std::nullopt;
    const uint64_t room = std::numeric_limits<uint64_t>::max() - end;
    if (*gap > room || *count > room - *gap) return std::nullopt;
    ranges.push_back({stream_seq{end + *gap}, *count});
    end += *gap + *count;
  }
  return ranges;
}

} // namespace troupe::storage::format
