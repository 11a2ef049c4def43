// How consumers.log is written: a header, then records of changes. docs/internals/storage-format.md
// has the bytes.
//
// Every release reads what earlier ones have written, so fields are only ever added: in reserved
// bytes, as kinds of records, or behind a higher `lowest_reader`.
//
// Pure. Decoders are safe on any bytes; their views point into the input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/bytes.hpp"
#include "storage/data_key.hpp"

namespace troupe::storage::format {

inline constexpr uint16_t current_log = 1; // written, and the highest that is read
inline constexpr size_t log_header_bytes = 64;
inline constexpr size_t log_record_bytes = 24;

inline constexpr std::string_view log_context = "consumers"; // of the encryption

struct log_header {
  uint16_t version = current_log;
  uint16_t lowest_reader = 1;        // a reader that does not know this format refuses the file
  uint16_t bytes = log_header_bytes; // where the first record begins
  uint8_t cipher = 0;                // 1: the changes are encrypted
  uint32_t salt = 0;                 // random; tells the lives of the file apart
  uint64_t snapshot_bytes = 0;       // the file was durable up to here before it got its name
};

std::string encode_log_header(const log_header& header);
/// Errors: `malformed` if it is damaged or no log, `unsupported` if its format is too new.
result<log_header> decode_log_header(std::string_view bytes);

enum class log_record_kind : uint8_t {
  changes = 0,
  encrypted = 1, // changes, followed by a seal
  // A reader passes over kinds from 8 on that it does not know, and refuses the others.
  optional = 8,
};

struct log_record {
  log_record_kind kind = log_record_kind::changes;
  uint64_t durable = 0; // the file was durable up to here when the record was written
  std::string_view body;
};

/// Fills in the head of a record of changes, the first log_record_bytes of `record`. A key encrypts
/// the changes.
void seal_log_record(std::string& record, uint32_t salt, uint64_t durable,
                     const data_key* key = nullptr);
/// Nothing if the bytes do not begin with an intact record of the file with that salt.
std::optional<log_record> decode_log_record(std::string_view bytes, uint32_t salt);
/// The next place at or after `from` where an intact record begins; npos if there is none.
size_t find_log_record(std::string_view bytes, size_t from, uint32_t salt);
/// The salt of the first intact record, for a file without its header.
std::optional<uint32_t> guess_log_salt(std::string_view bytes);

/// What a change does. It stands in the lower 4 bits of its first byte, flags in the upper ones.
enum class change : uint8_t {
  select = 0,    // the consumer that the changes behind this one are of
  create = 1,    // ... and selects it
  update = 2,    // its configuration
  remove = 3,    //
  delivered = 4, // a message that waits for an ack from now on, or still does
  acked = 5,     // neighbouring messages that do so no longer
  floor = 6,     // everything up to here is acknowledged
  restart = 7,   // the same, and nothing was delivered since
  advance = 8,   // so much was delivered
  mark = 9,      // ends the changes of an entry of a replicated stream, and names the entry
  clear = 10,    // removes all consumers
};

namespace flag {
inline constexpr uint8_t position = 0x10; // select: what was delivered before follows
inline constexpr uint8_t stream = 0x10;   // delivered: not the next message
inline constexpr uint8_t consumer = 0x20; // delivered: not the next delivery
inline constexpr uint8_t time = 0x40;     // delivered: not at the time of the one before
inline constexpr uint8_t repeated = 0x80; // delivered: not once
inline constexpr uint8_t range = 0x10;    // acked: more than one message
} // namespace flag

} // namespace troupe::storage::format
