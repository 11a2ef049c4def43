// The messages of one stream, on disk or in memory.
//
// Place in the flow: the stream's actor appends and removes, takes one write job per turn, lets the
// disk thread run it, and tells the store how it went. Owned by one thread, the stream's reactor.
//
// Everything here speaks of the *staged* state: what was appended and removed so far, whether it is
// on the disk or not. write_job::last() says how far a job commits it.
//
// No function waits for the disk, except open(). Where bytes are needed that are not in memory, the
// result says so (`needs_read`, or the error `unavailable`), and nothing has changed: another
// thread reads place_of(sequence), then the call is repeated.
//
// Costs are O(log n) unless a comment says otherwise. Memory: 8 bytes per message, 31 to 58 per
// subject.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/compaction.hpp"
#include "storage/extent_file.hpp"
#include "storage/files/file_system.hpp"
#include "storage/index/message_index.hpp"
#include "storage/message.hpp"
#include "storage/segment/stream_reader.hpp"
#include "storage/segment/stream_recovery.hpp"
#include "storage/segment/stream_writer.hpp"
#include "storage/sequence_range.hpp"
#include "storage/store_space.hpp"
#include "storage/write_job.hpp"

namespace troupe::storage {

class entry_recorder;
class store_snapshot;

struct store_options {
  std::string directory;         // the stream's own; exists
  uint64_t stream_id = 0;        // stands in each file
  medium kind = medium::disk;    // how bytes are counted, as nats-server does for each kind
  stream_seq first{1};           // the first sequence, if the stream is new
  size_t segment_bytes = 0;      // 0: 32 MiB on disk, 1 MiB in memory
  size_t recent_bytes = 1 << 20; // committed records that stay in memory for readers
  /// Tells the lives of files apart. Nothing: the system's randomness.
  std::function<uint64_t()> random;
  data_key_ptr key; // stream_meta::key
  open_mode mode = open_mode::serve;
  /// Told of damaged and missing messages, each time that open() or a read finds them.
  std::function<void(sequence_range)> on_lost{};
  /// The files were synced with this message. Damage before its job is no torn write.
  stream_seq synced{};
  extent_rule extent = extent_rule::none;
  /// Told of each message that the disk does not give, on any thread.
  std::function<void(const error&)> on_read_failure{};
};

struct store_state {
  uint64_t messages = 0;
  uint64_t bytes = 0; // as nats-server counts them
  stream_seq first{}; // one behind the last if there are no messages
  stream_seq last{};  // one before the configured first if there never were any
  /// 0 if there are no messages. That of an earlier message while untimed_first() has a value.
  int64_t first_time = 0;
  int64_t last_time = 0;
  uint64_t subjects = 0;  // may count removed ones until settle() has nothing to do
  uint64_t deleted = 0;   // sequences between first and last without a message
  uint64_t unwritten = 0; // bytes that are staged and not committed
};

struct subject_state {
  uint64_t messages = 0;
  stream_seq first{};
  stream_seq last{};
};

struct search_result {
  enum class outcome : uint8_t {
    found,
    none,
    more,       // looked at as many messages as allowed: go on from `sequence`
    needs_read, // the record of `sequence` is not in memory
  };
  outcome what = outcome::none;
  stream_seq sequence{};
};

/// A purge in steps. Set the first three, call purge() until `done`.
struct purge_request {
  std::string filter = ">";
  stream_seq before{~uint64_t{0}}; // only messages before this sequence
  uint64_t keep = 0;               // so many of each subject's newest ones stay

  removed total;
  bool done = false;
  std::string next_subject; // where the next step begins
};

/// Follows the staged state of a store. It may read the store, but must not change it. It hears of
/// each removed message once: by on_remove(), or later as a settle_observer.
class store_observer : public settle_observer {
public:
  virtual ~store_observer() = default;
  virtual void on_append(stream_seq sequence, std::string_view subject) = 0;
  /// After each single removal, also within purge().
  virtual void on_remove(stream_seq sequence, std::string_view subject) = 0;
  /// The messages before `sequence` are still there.
  virtual void before_remove_before(stream_seq sequence) = 0;
};

class stream_store {
public:
  /// Opens what is in the directory, or begins a stream if nothing is. Waits for the disk: call it
  /// on a thread that may. Files of a newer format are refused with `unsupported`, the text names
  /// file and format.
  static result<std::unique_ptr<stream_store>> open(file_system& files, store_options options,
                                                    const message_visitor& known = {});
  ~stream_store();
  stream_store(const stream_store&) = delete;
  stream_store& operator=(const stream_store&) = delete;

  const recovery_report& recovery() const { return recovery_; }
  /// One at a time; null ends it.
  void observe(store_observer* observer) { index_.observer = observer_ = observer; }

  // Appending. Subjects and headers have at most 65,535 bytes each, a message 64 MiB and a little.

  stream_seq append(std::string_view subject, std::string_view headers, std::string_view body,
                    int64_t time);
  /// Uses up sequences without storing anything.
  void skip(uint64_t count, int64_t time);
  /// What a message adds to `bytes`.
  uint64_t size_of(size_t subject, size_t headers, size_t body) const;

  /// Its owner notes the message ids. They are durable if the store was opened with a visitor.
  stream_ids& ids() { return ids_; }
  const stream_ids& ids() const { return ids_; }

  // Removing. The result says what went.

  /// Errors: `not_found`; `unavailable` as said above. With `erase` the bytes are overwritten on
  /// the disk before the next job is finished.
  result<removed> remove(stream_seq sequence, bool erase = false);
  /// The same if the subject is known: needs no read and never fails but with `not_found`.
  result<removed> remove(stream_seq sequence, std::string_view subject, bool erase = false);
  /// Has the next job overwrite a message that was removed, if its bytes are still in a segment.
  void erase_removed(stream_seq sequence);
  /// Everything before `sequence`, which may lie behind the last one: then the next message gets
  /// it. O(removed segments + messages of one segment); the subjects follow in settle().
  removed remove_before(stream_seq sequence);
  /// Removes up to about `at_most` messages, or looks at as many subjects.
  void purge(purge_request& request, size_t at_most);
  /// Work that removals have left: looks at up to `at_most` subjects. True if there is more.
  bool settle(size_t at_most);

  // State and lookup.

  /// For the searches of index/index_searches.hpp and match_search.hpp.
  const message_index& index() const { return index_; }
  store_state state() const;
  /// The same without `first_time`, which may take a read.
  store_state totals() const {
    const stream_marks& marks = index_.marks;
    store_state now;
    now.messages = index_.messages();
    now.bytes = index_.bytes();
    now.first = marks.live;
    now.last = marks.next - 1;
    now.last_time = marks.last_time;
    now.subjects = index_.subjects().size();
    now.deleted = (marks.next - marks.live) - now.messages;
    now.unwritten = writer_->unwritten();
    return now;
  }
  /// The first message, if state() lacks its time until a prefetch().
  std::optional<stream_seq> untimed_first() const;
  /// The share of a message in `bytes`; 0 if it is not there.
  uint64_t size_of(stream_seq sequence) const;
  /// Nothing if it has no messages. O(its messages) once after its last one was removed, or many
  /// from the front; the observer then hears of those.
  std::optional<subject_state> subject(std::string_view subject) const;
  /// Its `last` alone, which a removal from the front leaves at hand.
  std::optional<stream_seq> last_of(std::string_view subject) const;
  bool contains(stream_seq sequence) const;
  /// The first message at or after `from` whose subject matches; at once for `>`. Otherwise it
  /// takes about `at_most` steps of a match_search, which a caller with more to find keeps for
  /// itself.
  search_result next(std::string_view filter, stream_seq from, size_t at_most) const;
  /// O(matching subjects), unless one of the newest messages matches; may read those.
  std::optional<stream_seq> last(std::string_view filter) const;
  /// The first message that is not older than `time`, if times rise with the sequence.
  search_result first_at(int64_t time) const;
  /// All messages before the result are older than `time`, in whatever order the times are; later
  /// ones may be too. O(segments), and needs no read.
  stream_seq old_segments_end(int64_t time) const;
  /// Visits matching subjects in order, beginning at the text `from`; looks at up to `at_most`
  /// subjects. True if there are more: `from` says where to go on. The visitor must not change the
  /// store.
  bool subjects(std::string_view filter, std::string& from, size_t at_most,
                const std::function<void(std::string_view, const subject_state&)>& visit) const;
  /// The messages with this sequence or a higher one. O(segments + messages of one segment).
  uint64_t messages_from(stream_seq from) const;
  /// Those whose subject matches: a whole message_count at once.
  uint64_t messages_from(std::string_view filter, stream_seq from) const;
  /// The sequences between first and last without a message, in order, from `from` on; passes up to
  /// `at_most` messages. True if there are more: `from` says where to go on. The visitor returns
  /// false to stop.
  bool deleted(stream_seq& from, size_t at_most,
               const std::function<bool(sequence_range)>& visit) const;

  // Reading.

  /// `not_found` only if there is no such message; any other error: its file cannot be opened.
  result<place> place_of(stream_seq sequence) const;
  /// Reads on this thread without waiting. The views live until the next call to the store. Errors
  /// as place::read() and place_of().
  result<message_view> read(stream_seq sequence) const;
  /// Work for another thread, after which read() finds the message in memory. It fails only if the
  /// disk does, not for a removed or damaged message. May outlive the store.
  std::function<result<void>()> prefetch(stream_seq sequence) const;

  // Writing.

  enum class durability : uint8_t {
    now,   // the job syncs what it writes, and what earlier jobs left unsynced
    later, // it does not, unless it removes files
  };
  /// What was staged since the last job; null if that is nothing. Jobs run in their order, and each
  /// survives a crash as a whole or not at all.
  std::shared_ptr<write_job> take_job(durability when = durability::now);
  /// All jobs up to this one have succeeded. After one that failed, open the store anew instead.
  void committed(write_job& job);
  /// Takes a job and runs it on this thread, which waits for the disk.
  result<void> commit_here();
  /// Call it after a second without use: lets go of memory and files, and has the next job note
  /// that the last one is durable, so that damage to it is told from a torn write.
  void rest();
  /// The next job that syncs brings the file `extent` up to date. Without this call only the first
  /// messages of each segment do that.
  void record_extent() { writer_->record_extent(); }

  // Replication: for replica/replica_files.hpp.

  const stream_files& files() const { return *files_; }
  /// Tells it of each change. One at a time; null ends it.
  void record(entry_recorder* recorder) { recorder_ = recorder; }
  /// The last entry that has changed the store.
  raft::log_position mark() const { return writer_->mark(); }
  /// The next job stores the mark together with the changes.
  void set_mark(raft::log_position at) { writer_->set_mark(at); }
  /// The same with another `last_time`: a transfer does not know the times of removed messages.
  void set_mark(raft::log_position at, int64_t last_time) {
    index_.marks.last_time = last_time;
    set_mark(at);
  }

  // Freeing space. The next job and the compactions after it carry these calls out.

  /// O(1), but O(segments) after one has come or gone.
  store_space space() const { return writer_->space(); }
  void set_space_rule(const space_rule& rule);
  /// Ends the last segment if it has `least_waste` bytes of waste, and is worth a copy by the rule.
  void tidy(uint64_t least_waste) { writer_->close_if_wasted(least_waste, rule_.parts); }
  /// The stream is quiet: gives back space that was allocated ahead, and all of an empty stream.
  void shrink() { writer_->shrink(); }
  /// False while plan_compaction() has to wait for a job, or for settle().
  bool can_plan_compaction() const { return !writer_->is_replacing() && !index_.is_unsettled(); }

  /// Full segments are compressed from now on, by compactions; those that are stay so.
  void set_compression(bool on) { compress_ = on && options_.kind == medium::disk; }
  /// Full segments are copied without their removed messages, compressed, and summarized for the
  /// next start. Null if there is nothing to do, or the last one's job is not committed yet.
  /// Another thread calls run(), however slowly; the next job after compacted() puts the file in
  /// place.
  std::shared_ptr<compaction> plan_compaction();
  /// Also if run() has failed.
  void compacted(const compaction& done);

private:
  friend class store_snapshot;

  stream_store(file_system& files, store_options options);

  result<void> recover(const message_visitor& known, const stream_marks& extent);
  void check_extent(const stream_marks& extent);
  removed remove_known(stream_seq sequence, std::string_view subject, bool erase);
  removed remove_unrecorded(stream_seq sequence, std::string_view subject, bool erase);
  void erase_slot(segment& in, size_t slot);
  int64_t first_time() const;
  std::optional<stream_seq> last_among_newest(std::string_view filter) const;
  search_result first_in(const segment& in, int64_t time) const;

  std::shared_ptr<const stream_files> files_;
  bool compress_ = false;
  space_rule rule_;
  store_options options_;
  message_index index_;
  stream_ids ids_;
  std::optional<stream_writer> writer_;
  mutable std::optional<stream_reader> reader_;
  recovery_report recovery_;
  store_observer* observer_ = nullptr;
  entry_recorder* recorder_ = nullptr;
  std::vector<store_snapshot*> snapshots_;
  std::string removed_subject_; // a copy: the observer and snapshots reuse the reader's buffers
  mutable stream_seq timed_{};  // the message that first_time_ is of
  mutable int64_t first_time_ = 0;
};

} // namespace troupe::storage
