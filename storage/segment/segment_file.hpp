// A segment's file as a whole, plain or compressed: loading, encrypting, erasing a message.
//
// Waits for the disk. Safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"
#include "storage/segment/segment_format.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

/// Where the files of a stream are, and the key to them.
struct stream_files {
  file_system* system = nullptr;
  std::string directory;
  data_key_ptr key;
  std::function<void(sequence_range)> on_lost{}; // these three as in store_options
  stream_seq synced{};
  std::function<void(const error&)> on_read_failure{};

  std::string segment_path(uint64_t number) const {
    return directory + "/" + std::to_string(number) + ".seg";
  }
  std::string summary_path(uint64_t number) const {
    return directory + "/" + std::to_string(number) + ".idx";
  }
};

struct segment_file {
  std::string path;
  format::segment_header header; // guessed from the frames if it is damaged
  bool has_header = false;
  uint64_t size = 0; // expanded

  bool is_compressed() const { return header.codec != 0; }
  bool has_encrypted_records() const { return header.cipher != 0 && !is_compressed(); }
};

/// Reads the header. Errors: `unsupported` for a newer format, `unauthorized` without a needed key.
result<segment_file> find_segment(const stream_files& files, uint64_t number);
/// The first `size` bytes, expanded.
result<std::string> load_segment(const stream_files& files, const segment_file& segment);

/// Replaces a plain segment by an encrypted one in one step. Damaged bytes stay as they are.
result<void> encrypt_segment(const stream_files& files, segment_file& segment);

struct message_bytes {
  uint64_t segment = 0;
  uint64_t offset = 0;
  size_t size = 0;
  stream_seq sequence{};
};
/// Overwrites a message with zeros, durably, and removes the summary that names its subject. Does
/// nothing if the message is not there. A crash in the middle leaves its size and sequence intact.
result<void> erase(const stream_files& files, const message_bytes& message);

} // namespace troupe::storage
