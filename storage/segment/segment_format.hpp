// How a segment file is written: a header, then frames of records. docs/internals/storage-format.md
// has the bytes.
//
// Every release reads what earlier ones have written, so fields are only ever added: in reserved
// bytes, as record kinds, or behind a higher `lowest_reader`.
//
// Pure. Decoders are safe on any bytes; their views point into the input.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/message.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage::format {

inline constexpr uint16_t current = 1; // written, and the highest that is read
inline constexpr size_t header_bytes = 128;
inline constexpr size_t frame_bytes = 48;
inline constexpr size_t record_bytes = 28;
/// Writers begin a new frame rather than exceed this, with the frame's own bytes.
inline constexpr size_t max_frame_bytes = size_t{64} * 1024;
inline constexpr size_t max_record_bytes = (1U << 28) - 1;
/// Beyond all messages, so that the sequence behind one never wraps.
inline constexpr stream_seq max_sequence{UINT64_MAX};

struct segment_header {
  uint16_t version = current;
  uint16_t lowest_reader = 1;    // a reader that does not know this format refuses the file
  uint16_t bytes = header_bytes; // where the first frame begins
  uint8_t cipher = 0;            // 1: messages are encrypted
  uint8_t codec = 0;             // 1: the file is in compressed chunks
  uint64_t stream_id = 0;
  uint64_t number = 0;
  uint64_t last_number = 0;    // a copy of several segments replaces those up to this one
  stream_seq first{};          // what the first message in it gets, or a later one
  int64_t last_time = 0;       // of the message before it
  uint64_t salt = 0;           // random; tells the lives of a segment apart
  uint64_t complete_bytes = 0; // a copy is durable up to here; 0: the frames tell
};

void encode_header(const segment_header& header, char* to);
/// Errors: `malformed` if it is damaged or no segment, `unsupported` if its format is too new.
result<segment_header> decode_header(std::string_view bytes);

struct frame_header {
  uint32_t body_bytes = 0; // the records behind it
  uint32_t records = 0;
  uint32_t durable = 0; // the file was durable up to here when the frame was written
  uint64_t salt = 0;    // the segment's
  stream_seq next{};    // what the next message after this frame gets
  stream_seq live{};    // the stream's first message then: whatever is before it is gone for good
  bool is_continued = false;   // its job goes on in the next frame
  bool closes_segment = false; // the next frame is in the next segment
  bool has_id_files = false;   // the stream's folder has the file `ids`
};

void encode_frame(const frame_header& frame, char* to);
void append_frame(std::string& out, frame_header frame, std::string_view records);
/// Nothing if there is no intact frame of the segment with that salt.
std::optional<frame_header> decode_frame(std::string_view bytes, uint64_t salt);
/// The next place at or after `from` where an intact frame begins; npos if there is none.
size_t find_frame(std::string_view bytes, size_t from, uint64_t salt);
/// The salt of the first place that looks like a frame, for a segment without its header.
std::optional<uint64_t> guess_salt(std::string_view bytes);

enum class record_kind : uint8_t {
  message = 0,
  skip = 1,      // sequences up to this one were used up
  removal = 2,   // the body has the sequences of removed messages
  erasure = 3,   // the same, and their bytes are to be overwritten
  encrypted = 4, // a message whose texts are encrypted and followed by a seal
  // A reader passes over kinds from 8 on that it does not know, and refuses the others.
  optional = 8,
  mark = 8,  // the body names the last entry of a replicated stream that has changed it
  ids = 9,   // the body has message ids that no message of the segments carries
  cold = 10, // the body has the number of the last record of `cold.log` that counts
};

struct record {
  record_kind kind = record_kind::message;
  size_t size = 0; // with everything
  message_view message;
};

inline size_t record_size(const message_view& message, const data_key* key) {
  return record_bytes + message.subject.size() + message.headers.size() + message.body.size()
         + (key != nullptr ? seal_bytes : 0);
}
/// Writes record_size() bytes to `to`. A key is for messages only, and makes their kind
/// `encrypted`.
void encode_record(record_kind kind, const message_view& message, char* to,
                   const data_key* key = nullptr);
/// Writes the `record_bytes` in front of a plain message's texts.
void encode_message_head(const message_view& message, char* to);
void append_record(std::string& out, record_kind kind, const message_view& message,
                   const data_key* key);
/// True if the record is a message, an encrypted one if there is a key. That is decrypted in place:
/// `bytes` is where the record was decoded from.
bool open_message(record& found, char* bytes, const data_key* key);
/// Nothing if the bytes do not begin with an intact record.
std::optional<record> decode_record(std::string_view bytes);
/// Returns the time in the first `record_bytes` of an intact record.
inline int64_t time_of_record(std::string_view head) {
  int64_t time = 0;
  std::memcpy(&time, head.data() + 16, sizeof time);
  return time;
}
/// Overwrites the texts of a record with zeros, makes it a skip and mends its sum.
void blank_record(std::span<char> bytes);
/// What a damaged record says of itself; the caller has to find out if it is true.
struct record_claim {
  size_t size = 0;
  stream_seq sequence{};
};
std::optional<record_claim> claim_of(std::string_view bytes);

/// A mark's body.
std::string encode_mark(raft::log_position at);
/// Takes it from the front. Nothing if the text is malformed.
std::optional<raft::log_position> take_mark(std::string_view& text);

/// A removal's body. Ranges are sorted and do not touch.
std::string encode_ranges(std::span<const sequence_range> ranges);
/// Nothing if the text is malformed.
std::optional<std::vector<sequence_range>> decode_ranges(std::string_view text);

} // namespace troupe::storage::format
