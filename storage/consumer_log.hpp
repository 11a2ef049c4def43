// The consumers of one stream, on disk or in memory: consumers.log in the stream's directory.
//
// Place in the flow: the stream's actor stages what happens to its consumers, takes one job per
// turn beside the job of the stream's messages, lets the disk thread run both, and tells the log
// how it went. Owned by one thread, the stream's reactor. Only open() waits for the disk.
//
// The log keeps no states: their owner does. It appends changes of 1 to 10 bytes, and a job writes
// the file anew from its own content when it has grown to four times the size of the last snapshot.
// Only the log of a replicated stream keeps the states too, since a follower has no consumers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/result.hpp"
#include "storage/consumer/consumer_changes.hpp"
#include "storage/consumer/consumer_file.hpp"
#include "storage/consumer/consumer_replay.hpp"
#include "storage/consumer_state.hpp"
#include "storage/files/file_system.hpp"
#include "storage/stream_metadata.hpp"
#include "storage/stream_store.hpp"

namespace troupe::storage {

/// Disk work in the three phases of a write_job, to run in the same group commit: write() of all,
/// sync() of all, finish() of all, each in the order of the jobs. If one fails, later jobs of this
/// log are left out, and its owner opens the log anew.
class consumer_job {
public:
  result<void> write();
  void offer(journal& shared);
  result<void> prepare_sync(sync_list& list);
  result<void> sync();
  result<void> finish();
  void abandon() { file_->close(); }
  /// All three.
  result<void> run();

  /// Jobs of a log are numbered from 1.
  uint64_t number() const { return number_; }
  /// After write(): there is no room. The changes wait in memory, and each later job tries again;
  /// until one is not full, do not confirm what has to survive.
  bool disk_is_full() const { return written_.full; }
  /// After finish(). A failed write of the file `extent` does not fail the job.
  const result<void>& extent_outcome() const { return extent_outcome_; }
  /// Acks free messages. Call write() again once there is space.
  bool may_use_reserve() const { return true; }
  bool has_changes() const { return has_changes_; }

private:
  friend class consumer_log;

  std::shared_ptr<consumer_file> file_;
  std::string record_;
  uint64_t number_ = 0;
  bool sync_ = false, has_changes_ = false, vouches_ = false, is_extent_due_ = false;
  consumer_file::shrinking shrinks_ = consumer_file::shrinking::none;
  consumer_file::written written_;
  result<void> extent_outcome_;
};

class consumer_log {
public:
  /// Reads the log; a missing file is an empty one. Waits for the disk: call it on a thread that
  /// may. `last` is the stream's last sequence: after a power cut the log may know of deliveries of
  /// messages that the stream has lost, and they are forgotten, or the consumers would pass over
  /// the messages that get these sequences next.
  ///
  /// Damage is no error but a note; consumers that it hit start again behind their ack floor.
  /// `unsupported`: a newer release wrote the file; the text names file and format. `key` is
  /// stream_meta::key. A file with marks is rewritten without them. With a `rule`, a file that is
  /// missing or ends before its extent is damaged.
  static result<std::unique_ptr<consumer_log>> open(file_system& files,
                                                    const std::string& directory, stream_seq last,
                                                    data_key_ptr key = {},
                                                    extent_rule rule = extent_rule::none);
  /// The same for a replicated stream. It forgets no delivery, and a damaged file loses its mark.
  /// Jobs have only what went through enter() or install().
  static result<std::unique_ptr<consumer_log>>
  open_replicated(file_system& files, const std::string& directory, data_key_ptr key = {});

  // What open() found, in the order of the numbers. Only one of these calls gets it, since the log
  // does not keep it. A replicated log gives a copy of its current state.

  log_content take_content() { return log_content(take_entries()); }
  std::vector<stored_consumer> take_consumers() { return take_content().consumers; }
  /// Returns consumers and metadata as they are stored, for another log.
  std::vector<stored_consumer> take_entries() {
    return replayed_ ? replayed_->copy() : std::move(consumers_);
  }

  /// For the server's log: each damage with its file and offset, and each consumer that it hit.
  const std::vector<std::string>& notes() const { return notes_; }

  // Staging. O(1), without allocation in the usual case. Changes of a number that does not exist
  // (any more) are ignored.

  /// A consumer that has delivered nothing. If it does not start at the stream's first message, or
  /// had a state elsewhere, reset() follows in the same turn. Names are not compared.
  consumer_number create(std::string_view name, std::string_view config, int64_t created);
  void update(consumer_number number, std::string_view config);
  void remove(consumer_number number);

  /// The message was sent and waits for an ack. One that waits already keeps its first consumer
  /// sequence and gets the new time and number of deliveries. Moves `delivered` on, never back.
  void delivered(consumer_number number, stream_seq stream, consumer_seq consumer, int64_t time,
                 uint32_t deliveries);
  /// The message waits no longer: acked, terminated, given up or removed from the stream. If it was
  /// the first one, the ack floor moves to just before the next that waits, or to `delivered`.
  /// Neighbouring acks of one turn take the room of one.
  void acked(consumer_number number, stream_seq stream);
  /// Nothing up to here waits any longer, and the ack floor is here. Moves `delivered` on, too, so
  /// it is all that a consumer without acks needs: of several in one turn only the last is stored.
  void acked_up_to(consumer_number number, stream_seq stream, consumer_seq consumer);
  /// Moves `delivered` on, without a message that waits.
  void advance(consumer_number number, const consumer_position& to) {
    changes_.advance(number, to);
  }
  /// Replaces the state by any other one. O(pending).
  void reset(consumer_number number, const consumer_state& state);

  // Writing.

  /// What was staged since the last job; null if there is nothing to do. Jobs run in their order.
  std::shared_ptr<consumer_job>
  take_job(stream_store::durability when = stream_store::durability::now);
  /// All jobs up to this one have succeeded. After one that failed, open the log anew instead.
  void committed(consumer_job& job);
  /// The stream is quiet: the next job frees what the file does not need.
  void shrink(bool is_stream_empty);
  /// The next job is the last: it marks all changes as durable, so that no damage goes unnoticed.
  void vouch() { vouches_ = true; }
  /// As stream_store::record_extent(). A new consumer and a job that vouches imply it.
  void record_extent() { is_extent_due_ = true; }

  // Replication: for replica/replica_files.hpp, after open_replicated().

  /// The last entry that has changed the log, and the consumers as of that.
  raft::log_position mark() const { return mark_; }
  const consumer_replay& replayed() const { return *replayed_; }
  /// Calls visit(const stored_consumer&) for each of them, without its pending messages.
  template <class F>
  void visit_consumers(F visit) const {
    replayed_->visit([&](const stored_consumer& one) {
      if (!is_metadata(one.name)) visit(one);
    });
  }
  /// Drops what is staged. Changes of the present consumers are staged from now on.
  void lead();
  bool has_staged_changes() const { return !changes_.empty(); }
  std::string take_staged_changes();
  /// The changes of an entry, own or foreign, for the state and the next job. Errors as
  /// consumer_replay::apply_entry(), after which no job may be taken.
  result<void> enter(raft::log_position at, std::string_view changes);
  /// Replaces all consumers by those of encode_consumers(). An error changes nothing.
  result<void> install(raft::log_position at, std::string_view changes);

private:
  consumer_log() = default;

  static result<std::unique_ptr<consumer_log>> load(file_system& files,
                                                    const std::string& directory,
                                                    std::optional<stream_seq> last,
                                                    data_key_ptr key, extent_rule rule);
  void know(const stored_consumer& consumer);
  void add_entered(raft::log_position at, std::string_view changes);

  std::shared_ptr<consumer_file> file_;
  std::vector<stored_consumer> consumers_;
  std::vector<std::string> notes_;
  consumer_changes changes_;
  std::string spare_;                         // the memory of a finished job
  std::unique_ptr<consumer_replay> replayed_; // null unless it is replicated
  std::string entered_;                       // the record of the next job then
  raft::log_position mark_;
  consumer_number last_{};
  uint64_t jobs_ = 0;
  bool unsynced_ = false; // an earlier job left something to do
  bool may_shrink_ = false, vouches_ = false, is_extent_due_ = false;
  consumer_file::shrinking shrinks_ = consumer_file::shrinking::none;
};

} // namespace troupe::storage
