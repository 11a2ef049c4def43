// The messages of one stream under its configuration: stores them, applies limits and rollups, and
// removes or generates messages when their time has come.
//
// Place in the flow: stream_intake, mirrors and sources hand in messages and the time. The actor
// then writes what the store has staged, and publishes `out` once that is committed.
//
// Pure: the store does no I/O while messages come in. Times are nanoseconds since 1970. Owned by
// the stream's reactor.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/commit/held_answers.hpp"
#include "actors/jetstream/stream/dedupe_table.hpp"
#include "actors/jetstream/stream/message_expiry.hpp"
#include "actors/jetstream/stream/message_schedules.hpp"
#include "actors/jetstream/stream/message_search.hpp"
#include "actors/jetstream/stream/opened_store.hpp"
#include "actors/jetstream/stream/publish_checks.hpp"
#include "actors/jetstream/stream/stream_clock.hpp"
#include "actors/jetstream/stream/stream_transforms.hpp"
#include "actors/jetstream/stream/usage_meter.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

class stream_core {
public:
  stream_core(stream_config config, opened_store store, std::unique_ptr<stream_usage> usage);

  const stream_config& config() const { return config_; }
  stream_usage& usage() const { return *usage_; }
  /// The new one was checked against the old one. Large removals are finished by advance().
  void change(stream_config config, std::int64_t now);

  // Messages. `out` gets the republished ones.

  /// check(), then append(). A rollup of many subjects takes several calls.
  publish_result accept(incoming_message& m, std::int64_t now, held_answers& out);
  /// Transforms the subject and runs the publish checks. Changes only the message, but may first
  /// repeat a trim that has missed a page.
  objection check(incoming_message& m, const batch_prefix* batch, std::int64_t now);
  objection check_arrival(incoming_message& m);
  /// Takes a step towards `max_msgs` and `max_bytes`. It is done once the stream is within both.
  storage::step_result enforce_totals();
  /// Stores or skips a message that has passed check().
  publish_result append(const incoming_message& m, std::int64_t now, held_answers& out);

  /// A message of the stream that this one mirrors: keeps its sequence and time, and skips the gap
  /// before it. `duplicate` if the stream is beyond `seq`.
  publish_result append_mirrored(stream_seq seq, std::int64_t time, std::string_view subject,
                                 std::string_view headers, std::string_view body,
                                 held_answers& out);
  /// A message of a source, with its Nats-Stream-Source header. Expectations are not checked.
  publish_result append_sourced(std::string_view subject, std::string_view headers,
                                std::string_view body, std::int64_t now, held_answers& out);
  /// Removes a message that retention no longer keeps; the value is false if it was not there.
  /// With its subject, this needs a read only in a paged store.
  answer<bool> remove_acked(stream_seq seq, std::string_view subject = {});
  /// Under interest retention, a message is skipped unless this is true of its subject.
  void set_interest(std::function<bool(std::string_view subject)> is_wanted) {
    is_wanted_ = std::move(is_wanted);
  }
  /// The disk has no space for more than removals: messages are refused until it has.
  void set_disk_full(bool full) { disk_is_full_ = full; }
  bool is_disk_full() const { return disk_is_full_; }

  // A replica that follows: its leader has decided all, and its store is changed from outside.

  /// The configuration for deduplication and compression; limits are not applied.
  void follow(stream_config config);
  /// The same for a configuration that an update is to replace: it neither begins nor ends paging.
  void follow_outdated(stream_config config);
  void on_followed(const storage::message_view& m);
  /// Call it before the store has the message.
  void republish_followed(const storage::message_view& m, held_answers& out);
  /// An id that comes without its message.
  void add_id(std::string_view id, stream_seq seq, std::int64_t time);
  /// Does a step of the work that removals and old ids leave. Returns the store's miss.
  [[nodiscard]] std::optional<stream_seq> tidy(std::int64_t now);
  std::int64_t tidy_due() const;
  /// Takes up limits, TTLs and schedules. `on_skipped_id` hears of the ids that no message keeps.
  void lead(std::function<void(std::string_view, stream_seq, std::int64_t)> on_skipped_id);
  /// Gives up the ids. The core must take no message afterwards.
  retired_ids take_ids() { return {std::exchange(ids_, {}), store_->ids().take_ledger()}; }

  // The log. Each text follows the stream's name in a line.

  void warn(std::string text) { warnings_.push_back(std::move(text)); }
  /// Includes the limits of storage that have refused messages since the last call.
  std::vector<std::string> take_warnings(std::int64_t now);

  // Time.

  stream_clock& clock() { return clock_; }
  std::int64_t next_due() const;
  /// One step of the work that is due. Returns the message that it needs from the disk.
  std::optional<stream_seq> advance(std::int64_t now, held_answers& out);

  // The store.

  storage::stream_store& store() { return *store_; }
  const storage::stream_store& store() const { return *store_; }
  bool would_reopen_for(const stream_config& next) const {
    return store_->is_paged() && !may_page(next);
  }
  /// A configuration has forbidden paging while the store was paged. Until replace() brings
  /// another store, no message may be checked or stored, and advance() must not be called. A later
  /// update does not end that, since the files may be given up already.
  bool awaits_resident_store() const { return awaits_resident_store_; }
  /// Publishes, requests and deliveries wait until the clock is known or the files are open again.
  bool is_on_hold() const {
    return clock_.is_awaited() || (awaits_resident_store_ && !clock_.have_files_failed());
  }
  /// Call it after changing store() directly.
  void note_removals();
  /// Another stream gives up its copy for a staged change, so even a lazy stream syncs that.
  void demand_sync() { is_sync_demanded_ = true; }
  bool take_sync_demand() { return std::exchange(is_sync_demanded_, false); }
  /// Bytes that are staged and not committed.
  std::uint64_t unwritten() const { return store_->totals().unwritten; }
  /// The same without those that a draft has stored, which must hold no publisher.
  std::uint64_t backlog_bytes() const {
    const std::uint64_t all = unwritten(), drafted = store_->drafted_bytes();
    return all - std::min(all, drafted - std::min(drafted, uncommitted_bytes_));
  }
  /// Notes the size of the entries that the group has not committed and logged yet.
  void set_uncommitted(std::uint64_t bytes) { uncommitted_bytes_ = bytes; }
  /// After a failure of the disk: goes on with what is stored there. `keeps_ids`: also with the ids
  /// of the messages that it had skipped or removed.
  retired_ids replace(opened_store store, bool keeps_ids = false);
  /// Counts the calls of replace(), each of which may have dropped staged messages.
  std::uint64_t generation() const { return generation_; }

private:
  /// The stored messages whose TTLs and schedules are not known yet.
  struct timer_scan {
    stream_seq next{}, last{};
    std::int64_t last_time = 0; // no schedule has fired since, or it would have stored a message
  };

  struct stream_size {
    std::uint64_t messages, bytes;
  };

  checked_stream checked() {
    return {config_, *store_, *usage_, ids_, clock_, last_id_, disk_is_full_};
  }
  bool discards_old() const {
    return config_.discard == discard_policy::old_messages
           && (config_.max_msgs > 0 || config_.max_bytes > 0);
  }
  void update_usage() { usage_->set(static_cast<std::int64_t>(store_->local_bytes())); }
  stream_seq store_message(const incoming_message& m, std::int64_t now, held_answers& out);
  void note_id(std::string_view id, stream_seq seq, std::int64_t time, bool has_message);
  void forget_stored_ids();
  void note_next_time(std::int64_t time);
  objection note_refusal(objection found);
  /// One step. False: the message has to wait for more.
  bool roll_up_ahead(const incoming_message& m);
  /// Returns whether rollups may miss a page, as in an object store with cold storage.
  bool pages_rollups() const {
    return config_.allow_rollup_hdrs && !config_.deny_purge && may_page(config_);
  }
  /// Removes the subject's messages before its rollup is stored.
  objection roll_up_paged(const incoming_message& m);
  void roll_up_matching(const incoming_message& m, stream_seq seq);
  void roll_up(const incoming_message& m, stream_seq seq);
  void trim_subject(std::string_view subject, std::uint64_t keep, std::size_t at_most);
  /// These two return the store's miss, and leave the work due.
  std::optional<stream_seq> trim_totals();
  std::optional<stream_seq> trim();
  /// Returns the miss of a late trim, if this message has to wait for it.
  objection await_trim(const incoming_message& m, const batch_prefix* batch);
  void apply_paging();
  std::int64_t settle_due() const {
    return settle_due_ == never && store_->has_settling_work() ? 0 : settle_due_;
  }
  void begin_trimming();
  std::int64_t expiry_due() const;
  std::int64_t schedules_due() const;
  void begin_scan();
  std::optional<stream_seq> scan();
  std::optional<stream_seq> remove_expired(const storage::message_view& m, std::int64_t now,
                                           held_answers& out);

  stream_config config_;
  std::unique_ptr<storage::stream_store> store_;
  std::unique_ptr<stream_usage> usage_;
  std::function<bool(std::string_view)> is_wanted_;
  std::function<void(std::string_view, stream_seq, std::int64_t)> on_skipped_id_;
  stream_transforms transforms_;
  stream_clock clock_;
  dedupe_table ids_;
  std::string last_id_;         // of the newest message, empty: it had none
  stream_seq last_unstamped_{}; // the later ones have their times from `clock_`
  bool disk_is_full_ = false, drops_markers_ = false, is_sync_demanded_ = false;
  bool server_refused_ = false, account_refused_ = false, awaits_resident_store_ = false;
  std::vector<std::string> warnings_;
  std::uint64_t generation_ = 0, uncommitted_bytes_ = 0;

  message_expiry expiry_;
  message_schedules schedules_;
  std::optional<timer_scan> scan_;
  bool exceeds_totals_ = false;                        // max_msgs or max_bytes, possibly
  std::optional<stream_size> late_trim_;               // when the trim began to miss pages
  std::optional<storage::purge_request> subject_trim_; // to max_msgs_per_subject
  std::optional<storage::purge_request> rollup_;       // of the client's message that waits
  // Steady times. A busy stream does not expire in each of its turns.
  std::int64_t settle_due_ = never, expiry_paused_until_ = 0;
};

} // namespace troupe::jetstream
