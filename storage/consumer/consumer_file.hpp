// consumers.log on the disk: read after a start, appended to and replaced by jobs.
//
// A file is replaced by a snapshot of its own content: written beside it, synced, then renamed. So
// the stream's thread neither keeps states for this nor waits for a million pending messages to be
// encoded. The first file comes into being in the same way.
//
// Used by one job at a time, in their order; open() before all of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/consumer_state.hpp"
#include "storage/data_key.hpp"
#include "storage/extent_file.hpp"
#include "storage/files/file_system.hpp"
#include "storage/files/shared_file.hpp"

namespace troupe::storage {

/// The content of a log that has these consumers and nothing else.
std::string encode_snapshot(std::span<const stored_consumer> consumers, uint32_t salt,
                            const data_key* key = nullptr, raft::log_position mark = {});
/// The changes that create these consumers.
std::string encode_consumers(std::span<const stored_consumer> consumers);

class consumer_file {
public:
  struct opened {
    std::shared_ptr<consumer_file> file;
    std::vector<stored_consumer> consumers;
    std::vector<std::string> notes;
    raft::log_position mark;
    bool may_shrink = false;
    bool is_vouched = true; // otherwise a job has to sync the file and vouch for it
  };
  /// As consumer_log::open(). What is damaged is copied to consumers.log.damaged, then replaced.
  /// A replicated stream has no `last`.
  static result<opened> open(file_system& files, const std::string& directory,
                             std::optional<stream_seq> last, data_key_ptr key, extent_rule rule);

  /// One life of the file, from a snapshot to the next.
  struct life : shared_file {
    uint64_t limit = 0; // a log of this size is replaced
    uint64_t snapshot_bytes = 0;
    uint32_t salt = 0;
    bool is_vouched = true; // no changes were appended since the last empty record
    bool named = false;     // false while it stands beside the one that it replaces
  };
  struct written {
    std::shared_ptr<life> in; // null if nothing was written
    bool full = false;
    bool closes = false;

    bool needs_sync(bool now) const { return in && (now || !in->named) && in->durable != in->end; }
  };
  /// How a job frees space. A log is replaced once it has doubled, or `fully` if it has changed.
  enum class shrinking : uint8_t { none, lightly, fully };

  /// Appends a record of changes, if there are any, or puts a snapshot in place of all.
  result<written> write(std::string& record, shrinking shrinks = shrinking::none);
  /// `now`: also if it need not be durable yet.
  result<void> sync(const written& what, bool now);
  /// Lists the file if that call would sync it.
  void list_sync(const written& what, bool now, sync_list& list);
  /// Gives a new file its name. `vouches`: appends an empty record if the last one is durable and
  /// none says so, since damage to that one would pass for a torn write.
  result<void> finish(const written& what, bool vouches = false);
  /// After finish(): brings the file `extent` up to date if that is due, or names an earlier life.
  result<void> record_extent(bool is_due);
  /// After the last job.
  void close() { now_->close(); }

private:
  consumer_file(file_system& files, const std::string& directory);

  std::shared_ptr<life> new_life() const;
  result<void> recover(opened& into, std::optional<stream_seq> last);
  result<void> replace(const opened& content);
  void report_shortfall(opened& into, const std::string& log, const std::string& what);
  result<std::string> snapshot_of_content(uint32_t salt);
  bool wants_snapshot(shrinking shrinks) const;
  result<void> write_snapshot();
  result<void> append();
  void vouch();

  file_system& files_;
  std::string directory_;
  std::string path_;
  data_key_ptr key_;
  std::shared_ptr<life> now_;
  std::optional<log_extent> extent_; // as last read or written; nothing: it keeps none
  std::string waiting_;              // records that are not in the file, as they will stand there
};

} // namespace troupe::storage
