// Turns what happens to a stream into records, frames and write jobs.
//
// Records are encoded into blocks as they will stand in the file, so a job only refers to them. A
// block takes the records of many jobs and stays as long as somebody reads from it.
//
// Owned by its store. Does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/cold/cold_ledger.hpp"
#include "storage/ids/stream_ids.hpp"
#include "storage/index/message_index.hpp"
#include "storage/message.hpp"
#include "storage/segment/draft.hpp"
#include "storage/segment/segment.hpp"
#include "storage/segment/segment_format.hpp"
#include "storage/store_space.hpp"
#include "storage/write_job.hpp"

namespace troupe::storage {

struct writer_options {
  uint64_t stream_id = 0;
  size_t segment_bytes = 0;
  size_t recent_bytes = 0;
  std::function<uint64_t()> random;
  medium kind = medium::disk;
  bool keeps_extent = false;
};

class stream_writer {
public:
  stream_writer(std::shared_ptr<const stream_files> files, writer_options options,
                message_index& index, stream_ids& ids, cold_ledger& cold);

  /// Encodes a record behind the last one and returns its offset in the last segment.
  uint64_t append(format::record_kind kind, const message_view& message);

  /// Leaves the last segment as it is, and begins a new one.
  void begin_segment() { begin_segment(options_.random()); }

  /// Begins a segment with the layout of that draft. Call it between two entries.
  void begin_draft(std::shared_ptr<draft> file);
  /// Lets the next job adopt the draft. Call it after the mark of the draft's last entry.
  void end_draft();
  /// The segment goes on as an ordinary one. So it does after any job, or a record that is no
  /// message.
  void drop_draft() { draft_.reset(); }
  bool is_drafting() const { return draft_ && !draft_->is_complete; }
  /// Returns the part of `unwritten` that the entries of the last two drafts have.
  uint64_t drafted() const { return (draft_ ? draft_->entry_bytes : 0) + adopting_bytes_; }
  /// The last segment may be a draft of the log.
  void note_link() { is_linked_ = true; }

  /// A message that was removed from the middle; a frame only tells what the first one is.
  void removed(stream_seq sequence) { removed_.push_back(sequence); }
  /// Overwrites its bytes once the removal is durable.
  void erase(stream_seq sequence, const record_spot& record);

  /// The next job gives the copy the name of its segment.
  void replace(const std::string& copy, std::shared_ptr<segment> in);
  void rename(const std::string& from, const std::string& to) { renames_.emplace_back(from, to); }
  void discard(const std::string& path) { removals_.push_back(path); }
  /// True until these, and erasures, have happened.
  bool is_replacing() const { return changes_files() || rename_job_ != 0; }

  /// Null if there is nothing to do.
  std::shared_ptr<write_job> take_job(bool sync);
  void committed(write_job& job);
  void rest();
  /// The next job notes how far the stream is durable.
  void vouch() { cover_ = true; }
  void record_extent() { is_extent_due_ = true; }

  /// The next job ends with the mark and the stream's last time, unless the last segment has them
  /// already. So does each job that begins a segment: older segments may go.
  void set_mark(raft::log_position at, bool is_in_last_segment = false);
  raft::log_position mark() const { return mark_; }

  /// The last segment states this record of `cold.log` already.
  void note_cold_record(uint64_t number) { told_cold_ = number; }
  /// The boundary has moved.
  void on_cooled() { closed_bytes_.reset(); }

  /// Of the local segments.
  store_space space() const;
  void set_rule(const space_rule& rule) {
    slack_ = rule.slack;
    is_disk_full_ = rule.is_disk_full;
  }
  /// Ends the last segment if it has `least` bytes of waste, and that is one part in `parts`.
  void close_if_wasted(uint64_t least, unsigned parts);
  /// The next job gives back the space that was allocated ahead.
  void shrink();

  /// A block and where it stands in its segment.
  struct piece {
    std::shared_ptr<segment> in;
    uint64_t offset = 0;
    std::shared_ptr<block> data;
    size_t sent = 0; // given to jobs
  };
  /// Null unless the record is still in memory.
  const piece* recent(const segment& in, uint64_t offset, size_t size) const;
  const std::deque<piece>& pieces() const { return pieces_; }
  uint64_t unwritten() const { return unwritten_; }

private:
  static constexpr size_t min_block_bytes = 4 * 1024;
  static constexpr size_t max_block_bytes = 256 * 1024;
  static constexpr size_t max_spare_blocks = 4;

  struct job_end {
    std::shared_ptr<segment> in;
    uint64_t end = 0;
    bool synced = false;
  };
  struct open_job {
    uint64_t number = 0;
    uint64_t bytes = 0;
    std::vector<job_end> ends;
  };

  struct drafted_segment {
    std::shared_ptr<draft> file;
    std::shared_ptr<segment> in;
    draft_outline outline{};
    uint64_t entry_bytes = 0; // up to the last mark
    bool is_complete = false;
  };

  segment& active() { return *index_.segments.back(); }
  uint64_t local_messages() const { return index_.messages() - index_.cold_totals().messages; }
  bool changes_files() const { return !renames_.empty() || !removals_.empty() || !erases_.empty(); }
  void rotate();
  void close_segment();
  void begin_segment(uint64_t salt);
  void rotate_for_space();
  /// For blocks that readers find in memory.
  size_t buffer_bytes() const;
  void plan_space(write_job& job, open_job& ends);
  void add_block(size_t at_least);
  char* reserve(size_t size, stream_seq sequence);
  void open_frame(size_t room);
  enum class frame_end : uint8_t { frame, segment, job };
  void close_frame(frame_end ends);
  uint64_t durable_offset() const;
  void put_removals();
  void put_removals(format::record_kind kind, std::vector<stream_seq>& sequences);
  void put_ids();
  /// Puts the number of the last cold record and the mark, both into the last segment.
  void put_marks();
  bool marks_changed() const;

  void add_writes(write_job& job, open_job& ends);
  write_job::write_step& step_of(write_job& job, open_job& ends,
                                 const std::shared_ptr<segment>& in);
  void add_draft(write_job& job, open_job& ends);
  void add_syncs(write_job& job, open_job& ends);
  /// Returns whether the file of the segment at this position may go, if those before it may.
  bool is_obsolete(size_t position) const;
  void add_removals(write_job& job);
  /// For a job that leaves nothing unsynced.
  void add_extent(write_job& job);
  /// Behind the last segment that the next job deletes or replaces; 0 if there is none.
  stream_seq vanishing_end() const;
  void drop_removed_files();
  void release();
  void trim(size_t keep_bytes);

  std::shared_ptr<const stream_files> files_;
  writer_options options_;
  message_index& index_;
  stream_ids& ids_;
  cold_ledger& cold_;

  std::deque<piece> pieces_; // in the order of the files; the last one is appended to
  std::vector<std::shared_ptr<block>> spare_;
  size_t next_block_ = min_block_bytes;

  bool frame_open_ = false;
  size_t frame_at_ = 0; // in the last block
  uint32_t frame_records_ = 0;
  stream_marks told_; // by the last frame
  uint64_t told_durable_ = 0;
  uint64_t told_end_ = 0;        // of the last frame that said something new
  bool rests_after_job_ = false; // that job only vouches for a stream at rest
  bool cover_ = false;           // the next job needs a frame, even without records
  bool has_messages_ = false;    // of the next job
  bool has_room_ahead_ = false, shrinks_ = false, is_disk_full_ = false;
  uint64_t slack_ = UINT64_MAX;
  mutable std::optional<uint64_t> closed_bytes_; // of all segments but the last

  stream_marks extent_; // as the last job with one has it
  bool is_extent_due_ = false, parks_extent_ = false;

  raft::log_position mark_; // none in a stream that was never replicated
  bool has_mark_ = false;   // the last segment
  uint64_t told_cold_ = 0;  // by the last segment

  std::unique_ptr<drafted_segment> draft_;
  uint64_t adopting_bytes_ = 0, adopting_job_ = 0; // the newest such job, until it is committed
  /// The last segment may have a second name. An erasure replaces such a file, so it ends first.
  bool is_linked_ = false;

  std::vector<stream_seq> removed_;
  std::vector<stream_seq> erased_;
  std::vector<message_bytes> erases_;
  std::vector<std::pair<std::string, std::string>> renames_;
  std::vector<std::string> removals_;
  std::vector<std::shared_ptr<segment>> sealing_;
  std::vector<std::shared_ptr<segment>> creating_;
  std::vector<std::shared_ptr<segment>> unsynced_;

  std::deque<open_job> open_jobs_;
  uint64_t jobs_ = 0;
  uint64_t rename_job_ = 0; // the last one that renames, discards or erases
  std::shared_ptr<segment> renamed_;
  uint64_t unwritten_ = 0;
};

} // namespace troupe::storage
