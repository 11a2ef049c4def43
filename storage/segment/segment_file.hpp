// A segment's file as a whole, plain or compressed: loading, encrypting, erasing a message.
//
// Waits for the disk. Safe on any bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <format>
#include <functional>
#include <memory>
#include <string>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"
#include "storage/segment/segment_format.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

struct cold_access;
class file_opener;
class page_cache;

/// Where the files of a stream are, and the key to them.
struct stream_files {
  file_system* system = nullptr;
  std::string directory;
  data_key_ptr key;
  std::function<void(sequence_range)> on_lost{}; // these as in store_options
  stream_seq synced{};
  uint64_t group_size = 64;
  std::function<void(const error&)> on_read_failure{};
  std::shared_ptr<page_cache> cache{};
  std::function<void(const std::string& path)> on_bad_index{};
  /// Expires when the store closes. From then on the files may belong to another one.
  std::weak_ptr<const void> owner{};
  std::shared_ptr<file_opener> opener{}; // these as in store_options
  std::shared_ptr<const cold_access> cold{};
  bool has_peers = false;

  std::string segment_path(uint64_t number) const {
    return directory + "/" + std::to_string(number) + ".seg";
  }
  /// Releases up to 0.2.0 delete such a name at their start, so the file cannot go stale there.
  std::string index_path(uint64_t number) const { return summary_path(index_numbers + number); }
  /// Where those releases keep a segment's summary.
  std::string summary_path(uint64_t number) const {
    return directory + "/" + std::to_string(number) + ".idx";
  }
  /// Returns the lowest segment number of the group that has this one.
  uint64_t group_of(uint64_t number) const { return number - (number - 1) % group_size; }
  /// Returns the name of that group's list, which those releases delete too.
  std::string group_path(uint64_t number) const {
    return index_path(index_numbers + group_of(number));
  }
  /// Returns the files that go whenever a segment changes or goes.
  std::array<std::string, 2> derived_paths(uint64_t number) const {
    return {index_path(number), summary_path(number)};
  }

  std::string cold_log_path() const { return directory + "/cold.log"; }
  /// Returns the name of the file with a cold segment's list of subjects.
  std::string list_path(uint64_t salt) const {
    return std::format("{}/{:016x}.list", directory, salt);
  }

  static constexpr uint64_t index_numbers = 1'000'000'000'000'000;
  /// A cold segment has this number plus that of its row.
  static constexpr uint64_t cold_numbers = index_numbers / 2;
  /// Orders the numbers of segments or groups: cold ones come first.
  static constexpr uint64_t rank_of(uint64_t number) {
    return number > cold_numbers ? number - cold_numbers : number + cold_numbers;
  }
};

struct segment_file {
  std::string path;
  format::segment_header header; // guessed from the frames if it is damaged
  bool has_header = false;
  uint64_t size = 0;      // expanded
  bool is_linked = false; // perhaps as a draft of the log

  bool is_compressed() const { return header.codec != 0; }
  bool has_encrypted_records() const { return header.cipher != 0 && !is_compressed(); }
};

/// Reads the header. Errors: `unsupported` for a newer format, `unauthorized` without a needed key.
result<segment_file> find_segment(const stream_files& files, uint64_t number);
/// The first `size` bytes, expanded.
result<std::string> load_segment(const stream_files& files, const segment_file& segment);

/// Removes the derived paths of a segment, without a sync of their folder.
result<void> remove_index(const stream_files& files, uint64_t number);

/// Replaces a plain segment by an encrypted one in one step. Damaged bytes stay as they are.
result<void> encrypt_segment(const stream_files& files, segment_file& segment);

struct message_bytes {
  uint64_t segment = 0;
  uint64_t offset = 0;
  size_t size = 0;
  stream_seq sequence{};
};
/// Overwrites a message with zeros, durably, and removes the lists that name its subject. Does
/// nothing if the message is not there. A crash in the middle leaves its size and sequence intact.
/// A file with a second name is replaced by a copy, since the log may need its bytes. A segment
/// that `takes_records` has to keep its file, so its writer ends a linked segment first.
result<void> erase(const stream_files& files, const message_bytes& message, bool takes_records);

} // namespace troupe::storage
