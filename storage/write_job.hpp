// What a store wants written: an ordered list of disk work that needs nothing of the store.
//
// commit_group() takes the jobs of many streams and runs them in three phases: write() of all,
// sync() of all, finish() of all. The jobs of one stream keep their order in each phase. If a phase
// fails, the later ones and all later jobs of that stream are left out; its owner opens the store
// anew.
//
// After a crash a job is on the disk as a whole or not at all.
//
// Passed from the store's thread to the disk thread and back; used by one at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/result.hpp"
#include "storage/cold/cold_log.hpp"
#include "storage/extent_file.hpp"
#include "storage/files/file_system.hpp"
#include "storage/files/shared_file.hpp"
#include "storage/ids/id_files.hpp"
#include "storage/message.hpp"
#include "storage/segment/draft.hpp"
#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

class deferred_file;
class journal;

class write_job {
public:
  /// Creates files and writes records. `limit_exceeded`: the disk is full.
  result<void> write();
  /// Optional, before the journal's commit() and sync(): lets the journal take over small syncs.
  void offer(journal& shared);
  /// finish() removes erased messages from this journal too.
  void erase_from(journal& shared) { journal_ = &shared; }
  /// Optional, after the journal's commit(): lists the files that sync() would sync, and writes
  /// zeros ahead of small syncs.
  result<void> prepare_sync(sync_list& list);
  /// Makes durable what was written. Does nothing for a job that may be synced later.
  result<void> sync();
  /// What had to wait for the sync: saves ids, overwrites erased messages, removes superfluous
  /// files.
  result<void> finish();
  /// In place of the phases that are left: closes its files.
  void abandon();
  /// All three, as a group of one.
  result<void> run();

  /// Jobs of a store are numbered from 1.
  uint64_t number() const { return number_; }
  /// The stream's last sequence once this job is committed.
  stream_seq last() const { return last_; }
  size_t bytes() const { return bytes_; }
  bool erases() const { return !erases_.empty(); }
  bool removes_files() const { return !removals_.empty(); }
  /// After write(): there was room for this job's messages, but there is none ahead.
  bool disk_is_full() const { return full_; }
  /// After write(): it has taken a draft for a segment.
  bool adopts_draft() const { return adopted_ != nullptr; }
  /// After finish(). A failed write of the file `extent` does not fail the job.
  const result<void>& extent_outcome() const { return extent_outcome_; }
  /// Has finish() open the file for good, before it takes names away.
  void keep_open(std::shared_ptr<deferred_file> one) { kept_.push_back(std::move(one)); }
  /// The disk is full: write() allocates nothing ahead.
  void be_frugal() { is_frugal_ = true; }
  /// It only removes. If write() found no space, call it again once there is some.
  bool may_use_reserve() const { return !has_messages_; }

private:
  friend class stream_writer;

  struct write_step {
    std::shared_ptr<shared_file> target;
    std::vector<std::shared_ptr<const block>> blocks; // keep the pieces alive
    std::vector<iovec> pieces;
    uint64_t offset = 0;
    uint64_t end = 0; // of the file's content after this step
    bool create = false;
    /// If more than this is allocated behind the end, that is given back.
    uint64_t most_ahead = UINT64_MAX;
    std::shared_ptr<draft> drafted; // may have the bytes of `outline` already
    draft_outline outline;
  };

  result<void> write(const write_step& step);
  /// Links the step's draft under a temporary name. Returns false if the step has to write all.
  bool link_draft(const write_step& step);
  static result<void> complete_draft(const write_step& step);
  void close_files();
  result<void> allocate(shared_file& target, uint64_t end);

  std::shared_ptr<const stream_files> files_;
  journal* journal_ = nullptr;
  std::optional<cold_writes> cold_;
  std::vector<write_step> writes_;
  std::vector<std::shared_ptr<shared_file>> syncs_;
  bool sync_directory_ = false;
  std::vector<message_bytes> erases_;
  std::vector<std::pair<std::string, std::string>> renames_;
  std::vector<std::string> removals_;
  std::vector<std::shared_ptr<deferred_file>> kept_;
  std::shared_ptr<id_files> id_files_; // null while the stream has none
  std::optional<id_save> saved_ids_;
  std::optional<stream_marks> extent_;
  result<void> extent_outcome_;
  bool parks_extent_ = false;
  uint64_t number_ = 0;
  stream_seq last_{};
  size_t bytes_ = 0;
  uint64_t limit_ = 0;                   // no file grows much beyond it
  uint64_t most_ahead_ = 0;              // space is allocated in such steps at most
  const shared_file* active_ = nullptr;  // the others are closed at the end
  const shared_file* adopted_ = nullptr; // gets its name after its sync
  uint64_t open_segment_ = 0;            // the number of `active_`
  bool has_messages_ = false;
  bool leaves_unsynced_ = false; // on a disk
  bool is_frugal_ = false;
  bool full_ = false;
};

} // namespace troupe::storage
