// Writes the files of a new stream from an archive that arrives in pieces.
//
// Safe on any bytes: no name from the archive becomes a path. After an error the caller removes the
// directory. Waits for the disk; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/jetstream/stream_info.hpp"
#include "storage/backup/archive.hpp"
#include "storage/consumer_state.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

struct restore_rules {
  uint64_t max_message_bytes = 0;
  int64_t now = 0;
  /// Asked with the local bytes that the stream is about to have. An error ends the restore.
  std::function<result<void>(uint64_t)> reserve;
  /// Asked for each consumer; may complete its configuration.
  std::function<result<void>(stored_consumer&)> admit;
  /// Told of each message that the stream is to have, as the archive has it. May be empty.
  std::function<void(const message_view&)> copied{};
  /// Asked for each message's header block, before it is written. May be empty.
  std::function<result<void>(std::string_view)> admit_headers{};
  /// Called after each commit, to move old messages to the cold store. May be empty.
  std::function<result<void>(stream_store&)> offload{};
};

/// Adds them to the log of a stream that is not served, durably. Cuts their states back to `last`.
result<void> write_restored_consumers(file_system& files, const store_options& options,
                                      stream_seq last, std::span<stored_consumer> consumers);

class stream_restore {
public:
  /// The directory of `options` exists and has no segments.
  stream_restore(file_system& files, store_options options, restore_rules rules);

  /// Takes the next decompressed bytes.
  result<void> add(std::string_view bytes);
  /// The input has ended. Afterwards the stream is durable and its files are closed.
  result<void> finish();
  /// After finish(): the messages that the archive announces and does not have.
  uint64_t missing_messages() const { return missing_; }

private:
  result<void> open_store();
  result<void> take_record(const archive_entry& entry);
  result<void> take_state(const archive_entry& entry);
  result<void> take_message(const archive_entry& entry);
  result<void> take_consumer(std::string_view name, result<stored_consumer> consumer);
  result<void> take_file(const archive_entry& file);
  result<void> take_consumer_file(std::string_view name, std::string_view file,
                                  std::string_view content);
  result<void> stage_file(std::string_view name, std::string_view content);
  result<void> admit_message(const message_view& message);
  result<void> finish_messages();
  std::string staging() const { return options_.directory + "/restore"; }

  file_system& files_;
  store_options options_;
  restore_rules rules_;
  archive_reader reader_;
  bool ended_ = false;
  std::unique_ptr<stream_store> store_;
  stream_seq next_{};
  uint64_t message_bytes_ = 0, staged_bytes_ = 0, staged_files_ = 0, consumer_bytes_ = 0;
  uint64_t missing_ = 0;
  stream_state announced_;       // version 2
  std::string source_positions_; // the same
  std::string original_name_;    // version 1: the checksums depend on it
  std::map<std::string, stored_consumer, std::less<>> consumers_;
};

} // namespace troupe::storage
