// The messages of one stream, on disk or in memory.
//
// Place in the flow: the stream's actor appends and removes, takes one write job per turn, lets the
// disk thread run it, and tells the store how it went. Owned by one thread, the stream's reactor.
//
// Everything here speaks of the *staged* state: what was appended and removed so far, whether it is
// on the disk or not. write_job::last() says how far a job commits it.
//
// No function waits for the disk, unless its comment says so. Where bytes are needed that are not
// in memory, the result is a miss (store_outcomes.hpp): `needs_read`, or the error `unavailable`
// for the sequence of the call. Only a store that is_paged() misses more than records.
//
// Costs are O(log n) unless a comment says otherwise. Memory: 8 bytes for each message in a
// resident segment, 31 to 58 for each subject, and 12 more if it has paged messages.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/jetstream/sequence.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/cold/cold_keeper.hpp"
#include "storage/compaction.hpp"
#include "storage/extent_file.hpp"
#include "storage/files/file_system.hpp"
#include "storage/index/index_searches.hpp"
#include "storage/index/message_index.hpp"
#include "storage/index/paged_upkeep.hpp"
#include "storage/message.hpp"
#include "storage/segment/stream_reader.hpp"
#include "storage/segment/stream_recovery.hpp"
#include "storage/segment/stream_writer.hpp"
#include "storage/sequence_range.hpp"
#include "storage/store_outcomes.hpp"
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
  /// The index of full segments may stay on the disk; see stream_store::set_paging().
  bool pages = false;
  /// For those pages. A store without one keeps all segments resident.
  std::shared_ptr<page_cache> cache{};
  /// The paged segments with so many numbers share a list of subjects; at most 64.
  uint64_t group_size = max_group_members;
  /// Told of each index file that was damaged or missing, and is built anew; on any thread.
  std::function<void(const std::string& path)> on_bad_index{};
  /// For tests of a store's users. Each call that may need a page asks it. After a yes, all of them
  /// miss until a prefetch() has run.
  std::function<bool()> withholds_page{};
  /// With it the store's thread never waits to open a file: that is a miss. Null for files in
  /// memory, and for a thread that may wait.
  std::shared_ptr<file_opener> opener{};
  /// For cold messages. Without it a store has them all the same, and their readers wait.
  std::shared_ptr<const cold_access> cold{};
  /// A peer can replace a damaged `cold.log`, so the store opens without its cold messages then.
  /// Such a store must neither serve nor write.
  bool has_peers = false;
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

/// The part of a subject_state that needs no search for the first message.
struct subject_total {
  uint64_t messages = 0;
  stream_seq last{};
};

/// A purge in steps. Set the first three, call purge() until `done`.
struct purge_request {
  std::string filter = ">";
  stream_seq before{~uint64_t{0}}; // only messages before this sequence
  uint64_t keep = 0;               // so many of each subject's newest ones stay

  removed total;
  bool done = false;
  segment_pass paged{};     // the paged segments come first, one by one
  std::string next_subject; // where the next step through the others begins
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
  /// The same if the subject is known, which needs no record.
  result<removed> remove(stream_seq sequence, std::string_view subject, bool erase = false);
  /// Has the next job overwrite a message that was removed, if its bytes are still in a segment.
  /// Returns the miss.
  [[nodiscard]] std::optional<stream_seq> erase_removed(stream_seq sequence);
  /// Everything before `sequence`, which may lie behind the last one: then the next message gets
  /// it. O(removed segments + messages of one segment); the subjects follow in settle(). The
  /// removal of all messages never misses.
  attempt<removed> remove_before(stream_seq sequence);
  /// Removes up to about `at_most` messages, or looks at as many subjects. Returns the miss.
  [[nodiscard]] std::optional<stream_seq> purge(purge_request& request, size_t at_most);
  /// Calls `change`, in which these removals do not miss, in this order and with any appends
  /// between them. Otherwise returns the miss, whose prefetch() brings the pages of all.
  [[nodiscard]] std::optional<stream_seq> with_pages_for(std::span<const planned_removal> removals,
                                                         const std::function<void()>& change);
  /// Does a step of the work that removals and paging have left: looks at up to `at_most` subjects.
  /// Throws if a paged segment has lost messages together with its index; open the store anew then.
  step_result settle(size_t at_most);
  bool has_settling_work() const {
    return index_.is_unsettled() || index_.is_unchaining() || pages_.failure() || can_page()
           || upkeep_.has_to_look_ahead();
  }
  /// The observer has yet to hear of some removed messages.
  bool is_unsettled() const { return index_.is_unsettled(); }
  /// The observer has heard of all removed messages before the result.
  stream_seq settled_before() const { return index_.settled_before(); }

  // State and lookup.

  const stream_marks& marks() const { return index_.marks; }
  uint64_t messages() const { return index_.messages(); }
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
  attempt<uint64_t> size_of(stream_seq sequence) const;
  /// Nothing if it has no messages. O(its messages) once after its last one was removed, or many
  /// from the front; the observer then hears of those.
  attempt<std::optional<subject_state>> subject(std::string_view subject) const;
  /// Its `last` alone, which a removal from the front leaves at hand.
  std::optional<stream_seq> last_of(std::string_view subject) const;
  /// Returns whether the sequence lies within those of the subject.
  bool fits_subject(stream_seq sequence, std::string_view subject) const;
  bool contains(stream_seq sequence) const;
  /// The first message at or after `from`; `marks().next` if there is none.
  stream_seq next_live(stream_seq from) const { return index_.next_live(from); }
  /// Returns the first sequence from `from` on without a message, or `end` if that is earlier.
  stream_seq next_gap(stream_seq from, stream_seq end) const { return index_.next_gap(from, end); }
  /// Passes over messages without headers for about `at_most` steps, and returns where it has
  /// stopped. Only for a store that is not paged.
  stream_seq skip_to_headers(stream_seq from, size_t at_most) const {
    return index_.skip_to_headers(from, at_most);
  }
  /// The first message at or after `from` whose subject matches; at once for `>`. Otherwise it
  /// takes about `at_most` steps of a match_search, which a caller with more to find keeps for
  /// itself.
  search_result next(std::string_view filter, stream_seq from, size_t at_most) const;
  /// O(matching subjects), unless one of the newest messages is in memory and matches.
  std::optional<stream_seq> last(std::string_view filter) const;
  /// The first message that is not older than `time`, if times rise with the sequence.
  search_result first_at(int64_t time) const;
  /// All messages before the result are older than `time`, in whatever order the times are; later
  /// ones may be too. O(segments), and needs no read.
  stream_seq old_segments_end(int64_t time) const;
  /// Visits matching subjects in order, beginning at the text `from`; looks at up to `at_most`
  /// subjects. Unless it is done, `from` says where to go on. The visitor must not change the
  /// store.
  step_result
  subjects(std::string_view filter, std::string& from, size_t at_most,
           const std::function<void(std::string_view, const subject_total&)>& visit) const;
  /// Takes about `at_most` steps of a search, always with the same filters.
  step_result advance(message_count& count, const subject_filters& filters, size_t at_most) const;
  step_result advance(last_search& search, const subject_filters& filters, size_t at_most,
                      const last_search::finding& found) const;
  /// The work of all searches so far: one for each subject, slot or small message looked at.
  uint64_t steps() const { return index_.steps; }
  /// Counts the work of a caller's own search.
  void add_steps(uint64_t steps) const { index_.steps += steps; }
  /// The messages with this sequence or a higher one. O(segments + messages of one segment).
  uint64_t messages_from(stream_seq from) const;
  /// Those whose subject matches: a whole message_count at once. Waits for the disk.
  result<uint64_t> messages_from(std::string_view filter, stream_seq from) const;
  /// The sequences between first and last without a message, in order, from `from` on; passes up to
  /// `at_most` messages. True if there are more: `from` says where to go on. The visitor returns
  /// false to stop.
  bool deleted(stream_seq& from, size_t at_most,
               const std::function<bool(sequence_range)>& visit) const;

  // Reading.

  /// `not_found` only if there is no such message; `unavailable` is a miss; any other error: its
  /// file cannot be opened. With an `opener` only the read of the place shows that.
  result<place> place_of(stream_seq sequence) const;
  /// Returns place_of() as work for any thread that may wait. It never misses, and may outlive the
  /// store.
  std::function<result<place>()> place_later(stream_seq sequence) const;
  /// Reads on this thread without waiting. The views live until the next call to the store. Errors
  /// as place::read() and place_of().
  result<message_view> read(stream_seq sequence) const;
  /// Work for another thread, after which read() finds the message in memory, and all pages are
  /// there that calls have missed since the last prefetch(). It fails only if the disk does, not
  /// for a removed or damaged message. May outlive the store.
  std::function<result<void>()> prefetch(stream_seq sequence) const;
  /// Returns whether the next prefetch() of this miss waits for the cold store. Such work must not
  /// take the threads of local reads.
  bool needs_cold_store(stream_seq miss) const {
    return miss >= index_.marks.live && miss < index_.cold_end()
           && (*index_.segment_from(miss))->cold && (*index_.segment_from(miss))->cold->is_awaited;
  }
  /// Repeats `call`, which returns its miss, until that is none. Waits for the disk.
  result<void> wait_for_reads(const std::function<std::optional<stream_seq>()>& call) const;
  /// Counts the misses of pages. Unlike that of a record, a repeated one shows no failure: while
  /// the disk refuses a page, its misses are not counted.
  uint64_t page_waits() const { return page_waits_ + pages_.waits(); }

  // Segments.

  /// By sequence; the last one is written to.
  const std::deque<std::shared_ptr<segment>>& segments() const { return index_.segments; }
  /// The numbers of the segments in which a read has met damage.
  const std::vector<uint64_t>& suspects() const { return index_.suspects; }
  /// Allows or forbids to page more segments. Those that are paged stay so while the store is open.
  void set_paging(bool on);
  /// Returns whether a call may miss a page, now or before the next set_paging().
  bool is_paged() const { return is_page_withheld_ || index_.has_paged_segments(); }

  // Cold messages; see cold/README.md. Only for a store that pages.

  /// The messages before it are cold; 0 if none has ever been.
  stream_seq cold_end() const { return index_.cold_end(); }
  const removed& cold_totals() const { return index_.cold_totals(); }
  /// Returns the part of `bytes` that is on the disk.
  uint64_t local_bytes() const { return index_.bytes() - index_.cold_totals().bytes; }
  /// Returns the cold segments from that of the first message on.
  std::ranges::subrange<std::deque<std::shared_ptr<segment>>::const_iterator> cold_segments() const;
  /// Returns how far the boundary may move: over synced messages, but not over the last one.
  stream_seq coolable_end() const;
  /// Estimates the bytes of synced local messages up to a time; too few at a miss. O(local files).
  attempt<uint64_t> local_bytes_until(int64_t time) const;
  /// Returns the highest number that a row has had.
  uint64_t last_cold_row() const { return cold_ledger_.last_row(); }
  /// Returns the objects that no row names, until they are deleted.
  const std::map<std::string, cold_order>& cold_orders() const { return cold_ledger_.orders(); }
  /// Counts the erasures since the store was opened.
  uint64_t erasures() const { return erasures_; }
  /// Lets an uploaded object take the place of its range, or of the row with its number. Messages
  /// may have gone since its snapshot, at which erasures() was `erasures_then`. Returns the miss.
  /// On a leader this has to be an entry of its own. Errors as for apply_cold().
  result<std::optional<stream_seq>> store_cold(const built_object& object, uint64_t erasures_then);
  /// Applies a change, or returns the miss and changes nothing. Errors: `malformed`; `io_failed` if
  /// it does not fit the store's messages.
  result<std::optional<stream_seq>> apply_cold(const cold_change& change);
  /// Removes all messages of a cold segment without its object, or returns the miss.
  [[nodiscard]] std::optional<stream_seq> drop_cold(uint64_t row);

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
  void record(entry_recorder* recorder) {
    recorder_ = recorder;
    upkeep_.forget_plan(); // of a follower's entry
  }
  /// The last entry that has changed the store.
  raft::log_position mark() const { return writer_->mark(); }
  /// The next job stores the mark together with the changes.
  void set_mark(raft::log_position at) {
    writer_->set_mark(at);
    cold_ledger_.on_mark(at.index);
  }
  /// The same with another `last_time`: a transfer does not know the times of removed messages.
  void set_mark(raft::log_position at, int64_t last_time) {
    index_.marks.last_time = last_time;
    set_mark(at);
  }

  const cold_ledger& cold_log() const { return cold_ledger_; }
  /// Returns the cold part as cold/cold_state.hpp takes it. O(rows + orders).
  cold_record cold_state() const { return cold_ledger_.state(index_); }
  /// Returns the segment of the row with this number; null if there is none.
  const segment* cold_segment(uint64_t row) const { return index_.cold_segment(row); }
  /// Returns the start of a cold sequence's row, and any other sequence as it is. The removal of
  /// all messages before the result needs no object.
  stream_seq row_start(stream_seq sequence) const {
    if (sequence >= index_.cold_end()) return sequence;
    return std::min(sequence, (*index_.segment_from(sequence))->first());
  }

  /// Returns whether segments of so many bytes would end only when they are full, and stay as they
  /// are written.
  bool suits_drafts(uint64_t bytes) const {
    if (options_.kind != medium::disk || compress_ || rule_.is_disk_full
        || rule_.parts != space_rule{}.parts || options_.segment_bytes < 2 * bytes)
      return false;
    const store_space now = space();
    return now.segment_bytes >= bytes || 4 * now.waste < bytes;
  }
  /// These five as in stream_writer; see segment/draft.hpp.
  void begin_draft(std::shared_ptr<draft> file) { writer_->begin_draft(std::move(file)); }
  void end_draft() { writer_->end_draft(); }
  void drop_draft() { writer_->drop_draft(); }
  bool is_drafting() const { return writer_->is_drafting(); }
  uint64_t drafted_bytes() const { return writer_->drafted(); }

  // Freeing space. The next job and the compactions after it carry these calls out.

  /// O(1), but O(segments) after one has come or gone.
  store_space space() const { return writer_->space(); }
  void set_space_rule(const space_rule& rule);
  /// Ends the last segment if it has `least_waste` bytes of waste, and is worth a copy by the rule.
  void tidy(uint64_t least_waste) { writer_->close_if_wasted(least_waste, rule_.parts); }
  /// The stream is quiet: gives back space that was allocated ahead, and all of an empty stream.
  void shrink() { writer_->shrink(); }
  /// False while plan_compaction() has to wait for a job, or for settle().
  bool can_plan_compaction() const;

  /// Full segments are compressed from now on, by compactions; those that are stay so.
  void set_compression(bool on) { compress_ = on && options_.kind == medium::disk; }
  /// Full segments are copied without their removed messages, compressed, and summarized for the
  /// next start. Null if there is nothing to do, or the last one's job is not committed yet.
  /// Another thread calls run(), however slowly; the next job after compacted() puts the file in
  /// place.
  std::shared_ptr<compaction> plan_compaction();
  /// The same for the list of a group of paged segments, which does not have to wait for settle().
  /// O(segments). The list is used from the first of these calls after its job is committed.
  std::shared_ptr<compaction> plan_group_list();
  /// Also if run() has failed.
  void compacted(const compaction& done);

private:
  friend class match_search;
  friend class store_snapshot;
  friend const message_index& index_of(const stream_store& store); // for tests

  stream_store(file_system& files, store_options options);

  result<void> recover(const message_visitor& known, const stream_marks& extent);
  void check_extent(const stream_marks& extent);
  /// Returns nothing at a miss.
  std::optional<removed> remove_known(stream_seq sequence, std::string_view subject, bool erase);
  removed remove_unrecorded(stream_seq sequence, std::string_view subject,
                            const removal_facts& facts, bool erase);
  /// Applies a removal that this store has just described, and which therefore cannot miss.
  void apply_own(cold_removed change);
  std::optional<removed> remove_cold(stream_seq sequence, std::string subject, bool erase);
  /// Removes the first messages of a subject, which are in one segment. Returns nothing at a miss.
  std::optional<removed> remove_oldest_cold(std::span<const stream_seq> messages,
                                            std::string_view subject);
  attempt<removed> remove_cold_before(stream_seq sequence);
  std::function<result<void>()> prefetch_cold(stream_seq sequence) const;
  void erase_record(stream_seq sequence, const record_spot& record);
  walk_outcome purge_paged(purge_request& request, size_t at_most);
  bool is_paged(stream_seq sequence) const {
    return is_page_withheld_ || sequence < index_.resident_from();
  }
  bool pages() const { return options_.pages && options_.cache; }
  /// Returns whether a follower may have paged the message: each replica pages by itself.
  bool may_be_paged(stream_seq sequence) const {
    return is_paged(sequence) || (pages() && sequence < index_.segments.back()->index.first());
  }
  /// Returns whether the first resident segment can be paged now.
  bool can_page() const;
  void page_full_segments();
  /// Gives the paged segments the index files that were written or rebuilt meanwhile.
  void adopt_new_pages();
  /// Returns whether the leader's entry is full of removals for which followers need pages.
  bool defers_removal(stream_seq sequence) const;
  /// Returns whether `withholds_page` makes the present call miss.
  bool lacks_page() const { return is_page_withheld_ && withholds_page(); }
  bool withholds_page() const;
  /// As subjects(), with the entries as the table has them. Returns true if there are more.
  bool
  visit_entries(std::string_view filter, std::string& from, size_t at_most,
                const std::function<void(std::string_view, message_index::entry)>& visit) const;
  int64_t first_time() const;
  std::optional<stream_seq> last_among_newest(std::string_view filter) const;
  search_result first_in(const segment& in, int64_t time) const;

  std::shared_ptr<const void> life_ = std::make_shared<char>(); // stream_files::owner
  std::shared_ptr<const stream_files> files_;
  bool compress_ = false;
  space_rule rule_;
  store_options options_;
  message_index index_;
  mutable page_reader pages_{files_, index_};
  mutable paged_upkeep upkeep_{index_, pages_};
  std::weak_ptr<compaction> compaction_; // until compacted()
  bool has_copied_ = false;              // that compaction was a copy
  stream_ids ids_;
  cold_ledger cold_ledger_{files_};
  std::optional<stream_writer> writer_;
  mutable std::optional<stream_reader> reader_;
  std::optional<cold_keeper> cold_;
  uint64_t erasures_ = 0;
  recovery_report recovery_;
  store_observer* observer_ = nullptr;
  entry_recorder* recorder_ = nullptr;
  std::vector<store_snapshot*> snapshots_;
  std::string removed_subject_; // a copy: the observer and snapshots reuse the reader's buffers
  mutable stream_seq timed_{};  // the message that first_time_ is of
  mutable int64_t first_time_ = 0;
  mutable uint64_t page_waits_ = 0;
  std::shared_ptr<std::atomic<bool>> is_page_withheld_; // only with `withholds_page`
  bool has_planned_pages_ = false;                      // within with_pages_for()
};

} // namespace troupe::storage
