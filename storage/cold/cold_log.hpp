// The file `cold.log` of a stream: its rows, their removals, and the objects that no row names.
//
// It has no mark of its own. A job syncs its record here first, and then states the record's number
// in the segments. A start drops the records behind that number, so a job stays whole.
//
// Decoders are safe on any bytes. The functions that take files wait for the disk.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/cold/cold_change.hpp"
#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

/// How far the cold part of a replica has come.
struct cold_progress {
  raft::log_index mark{}; // it has the changes of all entries up to this one, and of no later one
  uint64_t row_sum = 0;   // of the salts of all rows that have ever moved the boundary
};

struct cold_record {
  uint64_t number = 0;
  stream_seq boundary{};            // after its changes: the messages before it are cold
  uint64_t last_row = 0;            // the highest number that a row has had
  std::vector<cold_change> changes; // in the file's first record: all that there is
  cold_progress progress{};
};
void fields(auto& io, cold_record& r) {
  io(r.number, r.boundary, r.last_row, r.changes, r.progress.mark, r.progress.row_sum);
}

std::string cold_log_header();
std::string encode_cold_record(const cold_record& record, const data_key* key);

/// What some records add up to.
struct cold_content {
  struct row_state {
    cold_row row;
    std::vector<cold_removal> removals;
  };
  uint64_t number = 0, last_row = 0;
  stream_seq boundary{};
  std::map<uint64_t, row_state> rows; // by their numbers
  std::map<std::string, cold_order> orders;
  cold_progress progress;
  uint64_t file_bytes = 0, first_record_bytes = 0;
  bool has_plain_records = false;
};

struct cold_confirmation {
  uint64_t number = 0; // as the segments state it
  /// Later records count too, as long as the boundary is before this: the segments may have lost
  /// the statement, and a job deletes local messages only once that is durable.
  stream_seq needed_boundary{};
};

/// Errors: `io_failed` unless it has the confirmed record; `unsupported` for a later format.
result<cold_content> decode_cold_log(std::string_view bytes, cold_confirmation confirmed,
                                     const data_key* key);
/// Reads the stream's file, and cuts off what does not count. A missing file has no record.
result<cold_content> open_cold_log(const stream_files& files, cold_confirmation confirmed);

/// The part of a job that comes before its segments. Running it again does no harm.
struct cold_writes {
  std::optional<std::string> new_log; // replaces the file; it has only confirmed changes
  std::vector<std::pair<std::string, std::string>> lists; // paths and content
  uint64_t offset = 0;
  std::string record; // with the header at offset 0; may be empty

  /// All of it is durable afterwards.
  result<void> run(const stream_files& files) const;
};

} // namespace troupe::storage
