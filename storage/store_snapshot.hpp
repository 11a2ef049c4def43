// The messages that a store had at one instant, handed out in batches while the store goes on.
//
// Nothing is copied at the instant, which costs O(segments). The snapshot shares the segments, and
// saves what the store is about to destroy ahead of the reader:
//
//   the store                    the snapshot keeps
//   removes from the front       nothing: those slots stay live
//   removes one message          a bit, or the gaps that a paged segment had
//   deletes or replaces a file   a descriptor of the old one
//   gives a cold object up       nothing: the object stays for hours
//   erases a message             a copy in memory
//   has not written a record     its block
//
// A batch of a paged segment looks its records up itself. If the index file is gone by then, it
// scans the segment.
//
// If it cannot, it fails for good and keeps nothing. The store never waits for it.
//
// The instant is one of the staged state. Thread: the store's; a batch is for any one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/files/deferred_file.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

/// Neighbouring messages, which one read fetches.
class snapshot_batch {
public:
  /// Opens the batch's file, as read() does first. Waits for the disk; errors are `io_failed`.
  result<void> open();
  /// Waits for the disk. Errors as place::read().
  result<void> read(const std::function<void(const message_view&)>& visit);
  /// After read(): where the next batch begins; after an error that is the unread message.
  stream_seq next() const { return next_; }

private:
  friend class store_snapshot;
  struct record {
    stream_seq sequence;
    uint64_t offset, size;
  };

  /// The messages of a paged segment from next_ on, as far as one page of slots has them.
  struct paged_source {
    std::shared_ptr<const stream_files> files;
    index_file_ptr pages;
    std::shared_ptr<const gap_set> gaps;
    stream_seq first, end; // of the segment; of the batch at most
    size_t bytes;          // or one message
  };

  result<void> find_records(const paged_source& from);

  std::optional<paged_source> paged_;
  std::vector<record> records_;
  std::shared_ptr<const block> block_; // null: they are in the file
  std::shared_ptr<file> file_;
  data_key_ptr key_;
  stream_seq next_{};
};

struct snapshot_limits {
  size_t slots_per_step = 8192;
  size_t batch_bytes = 512 << 10; // or one message
  size_t erased_bytes = 16 << 20; // and one message
  bool lists_gaps = true;         // false: it knows nothing of the sequences before `from`
};

class store_snapshot {
public:
  /// Of the messages before `from` it has only the sequences. It may outlive the store.
  store_snapshot(stream_store& store, stream_seq from, snapshot_limits limits = {});
  ~store_snapshot();
  store_snapshot(const store_snapshot&) = delete;
  store_snapshot& operator=(const store_snapshot&) = delete;

  /// Before the first batch: `next_gaps` has more.
  bool has_gaps() const { return listed_ < from_; }
  /// One step through the sequences without a message, between the first one and `from`.
  result<std::vector<sequence_range>> next_gaps();
  /// One step, which may find no message. Gives up all before `from`. Errors: `failure()`, or
  /// `io_failed` with a path if a store without an `opener` cannot open the file.
  result<snapshot_batch> batch_from(stream_seq from);
  /// After a failed read. True: an erasure has overtaken it, and a new batch has the message.
  /// Otherwise the store looks for damage.
  bool recover(stream_seq unread);

  /// Of the segments that the store has given up.
  uint64_t kept_bytes() const { return kept_bytes_; }
  /// Closing them frees their space, which may wait for the disk.
  std::vector<std::shared_ptr<file>> take_released() { return std::exchange(released_, {}); }
  /// The text is for clients. The first one counts.
  void fail(std::string why);
  const std::optional<error>& failure() const { return failure_; }

private:
  friend class stream_store;

  struct unwritten_block {
    uint64_t offset, end;
    std::shared_ptr<const block> data;
  };
  struct part {
    std::shared_ptr<const segment> in;
    size_t slots;                          // at the instant
    stream_seq first;                      // likewise
    stream_seq end;                        // behind its last message
    std::shared_ptr<const gap_set> gaps{}; // if it is paged; then it has no use for slots
    index_file_ptr pages{};
    std::vector<bool> removed{};              // since then, by slot
    std::vector<unwritten_block> unwritten{}; // from some offset to the end
    bool is_kept = false;
    std::shared_ptr<file> kept{};
    open_permit permit{};
    std::weak_ptr<deferred_file> awaited{}; // by a batch, which may not have opened it yet

    bool had(size_t slot) const {
      return in->index.sequence(slot) >= first
             && (in->index.live(slot) || (!removed.empty() && removed[slot]));
    }
  };

  void before_remove(const segment& in, size_t slot);
  void before_erase(const record_spot& record, stream_seq sequence);
  void before_paging(const segment& in, const index_file_ptr& pages);
  /// The job that deletes or replaces files has not run yet.
  void keep_removed_files(write_job& job);
  void drop_written_blocks();
  void on_store_closed();

  part* part_of(const segment& in);
  void release_before(stream_seq sequence);
  void list_gaps(const part& of, const std::function<void(sequence_range)>& note_messages);
  result<std::shared_ptr<file>> file_of(part& of) const;
  result<snapshot_batch> batch_of(part& from, size_t slot) const;
  result<snapshot_batch> paged_batch_of(part& from, stream_seq first) const;

  stream_store* store_;
  snapshot_limits limits_;
  stream_seq end_;
  stream_seq from_;                // the bytes of earlier messages are not needed
  stream_seq listed_, gap_begins_; // of `next_gaps`
  std::deque<part> parts_;
  std::map<stream_seq, std::shared_ptr<const block>> erased_; // plain records
  uint64_t kept_bytes_ = 0, erased_bytes_ = 0;
  size_t kept_files_ = 0;
  std::vector<std::shared_ptr<file>> released_;
  std::optional<error> failure_;
};

} // namespace troupe::storage
