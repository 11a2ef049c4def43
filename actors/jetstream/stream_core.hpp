// What becomes of each message that is published into a stream, and of those that grow old.
//
// Place in the flow: stream_actor hands in messages, requests and the time; the core checks them in
// the order of the Go server, changes the store and says what to answer. The actor then writes what
// the store has staged, and sends the answers once that is committed.
//
// Pure: the store does no I/O while messages come in. Owned by the stream's reactor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/dedupe_table.hpp"
#include "actors/jetstream/held_answers.hpp"
#include "actors/jetstream/opened_store.hpp"
#include "actors/jetstream/usage_meter.hpp"
#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/jetstream/stream_requests.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

inline constexpr std::int64_t never_due = std::numeric_limits<std::int64_t>::max();

/// What became of a published message.
struct publish_result {
  enum class outcome : uint8_t {
    stored,
    skipped, // no consumer wants it: it has used up its sequence
    duplicate,
    refused,
    needs_read, // nothing has changed; repeat the call once another thread has read message `seq`
  };
  outcome what = outcome::stored;
  stream_seq seq{};               // of the message, or of the one that had its id before
  std::optional<api_error> why{}; // refused
};

/// What the stream gives for a call that may need a message which is not in memory: then
/// `needs_read` names it, nothing has changed, and the call is repeated once another thread has
/// read it.
template <class T>
struct answer {
  std::optional<T> value;
  std::optional<api_error> why;
  std::optional<stream_seq> needs_read;
};

class stream_core {
public:
  stream_core(stream_config config, opened_store store, std::unique_ptr<stream_usage> usage);

  const stream_config& config() const { return config_; }
  /// The new one was checked against the old one.
  void change(stream_config config, std::int64_t now);

  /// A message comes in at `now`, in nanoseconds since 1970.
  publish_result accept(std::string_view subject, std::string_view headers, std::string_view body,
                        std::int64_t now);
  /// A message of the stream that this one mirrors: keeps its sequence and time, and skips the gap
  /// before it. `duplicate` if the stream is beyond `seq`. `out` gets the republished message.
  publish_result append_mirrored(stream_seq seq, std::int64_t time, std::string_view subject,
                                 std::string_view headers, std::string_view body,
                                 held_answers& out);
  /// A message of a source, with its Nats-Stream-Source header. Expectations are not checked.
  publish_result append_sourced(std::string_view subject, std::string_view headers,
                                std::string_view body, std::int64_t now, held_answers& out);
  /// Removes a message that retention no longer keeps; the value is false if it was not there.
  /// With its subject, this never needs a read.
  answer<bool> remove_acked(stream_seq seq, std::string_view subject = {});
  /// Under interest retention, a message is skipped unless this is true of its subject.
  void set_interest(std::function<bool(std::string_view subject)> is_wanted) {
    is_wanted_ = std::move(is_wanted);
  }
  /// Call it after changing store() directly.
  void note_removals();
  /// The disk has no space for more than removals: messages are refused until it has.
  void set_disk_full(bool full) { disk_is_full_ = full; }

  /// Removes what is older than `max_age`. Returns when to call it again, nothing: when there is a
  /// message; `needs_read` as above.
  answer<std::int64_t> expire(std::int64_t now);
  std::int64_t next_due() const { return due_; }
  /// Does the work that is due. Returns the message that it needs from the disk.
  std::optional<stream_seq> advance(std::int64_t now);

  /// Begins to remove what the request names; `value` is the number of messages. `more` is set when
  /// it has to be called again with the same arguments.
  struct purge_progress {
    storage::purge_request request;
    bool begun = false;
    stream_seq counted{};      // of messages that are to stay: where the search for the last is
    std::uint64_t to_pass = 0; // messages before that one
  };
  answer<std::uint64_t> purge(const stream_purge_request& what, purge_progress& progress);
  answer<bool> remove(const message_delete_request& what);
  /// The message that a request names.
  answer<stream_seq> find(const message_get_request& what) const;

  /// Bytes that are staged and not committed.
  std::uint64_t unwritten() const { return store_->state().unwritten; }
  storage::stream_store& store() { return *store_; }
  const storage::stream_store& store() const { return *store_; }
  /// After a failure of the disk: goes on with what is stored there.
  void replace(opened_store store);

private:
  static constexpr std::size_t settled_at_once = 1024;
  static constexpr std::size_t searched_at_once = 100'000;

  std::optional<api_error> check(std::string_view subject, const publish_headers& said) const;
  std::optional<api_error> check_expectations(std::string_view subject,
                                              const publish_headers& said) const;
  std::optional<api_error> check_rollup(const publish_headers& said) const;
  std::optional<api_error> check_size(std::string_view subject, std::size_t headers,
                                      std::size_t body, bool rolls_up) const;
  std::optional<api_error> check_new_fits(std::string_view subject, std::uint64_t size,
                                          bool rolls_up) const;
  publish_result append(std::string_view subject, std::string_view headers, std::string_view body,
                        const publish_headers& said, std::int64_t now);
  void remember(const std::vector<known_id>& ids);
  void enforce_limits(std::string_view subject);
  void enforce_totals();
  void roll_up(std::string_view subject, rollup_kind how, stream_seq newest);
  bool begin_purge(const stream_purge_request& what, purge_progress& progress);

  stream_config config_;
  std::unique_ptr<storage::stream_store> store_;
  std::unique_ptr<stream_usage> usage_;
  dedupe_table ids_;
  std::string last_id_; // of the newest message, empty: it had none
  bool disk_is_full_ = false;
  std::int64_t due_ = 0;
  std::function<bool(std::string_view)> is_wanted_;
};

/// visit(subject, state) for each that matches; the visitor must not change the store.
template <class F>
void for_each_subject(const storage::stream_store& store, std::string_view filter, F&& visit) {
  std::string from;
  while (store.subjects(filter, from, SIZE_MAX, visit)) {
  }
}

} // namespace troupe::jetstream
