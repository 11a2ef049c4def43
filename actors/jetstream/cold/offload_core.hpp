// Decides the next step of one stream's cold storage: an upload, a rewrite, or a deletion.
//
// It runs on the stream's leader, one step at a time, and keeps nothing that a new leader needs.
// A failed step is repeated under a new name, after a pause that grows to 30 s.
//
// Pure.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "storage/cold/cold_change.hpp"
#include "storage/cold/object_builder.hpp"

namespace troupe::jetstream {

/// The state of the stream and of its node, at one moment.
struct offload_view {
  std::int64_t wall = 0;
  std::uint64_t local_bytes = 0;
  /// Of the oldest local message that is synced and not the last one; nothing if there is none.
  std::optional<std::int64_t> oldest_time{};
  std::uint64_t aged_bytes = 0; // of the local messages up to offload_rules::aged_until()
  /// Of the local messages before the duplicate window.
  std::uint64_t movable_bytes = 0;

  struct worn_row {
    std::uint64_t number = 0;
    std::string name;
    bool is_empty = false, is_half_removed = false, has_erasure = false;
  };
  std::span<const worn_row> worn_rows{};
  const std::map<std::string, storage::cold_order>* orders = nullptr;

  bool may_write = false;   // a majority of the stream's nodes find the cluster's claim
  bool has_share = false;   // the account has not used up its share
  std::uint64_t claims = 0; // the hourly claims that the catalog has counted
  std::uint64_t claims_to_wait = 0;
  bool may_order = true; // `claims` is up to date
};

/// The oldest local messages, as far as they are to become cold.
struct due_messages {
  std::int64_t aged_until = INT64_MIN; // a message up to this time is due
  std::uint64_t excess_bytes = 0;      // and so are the first so many bytes,
  std::int64_t movable_until = 0;      // but none behind this time
  bool operator==(const due_messages&) const = default;
};

/// What a stream's configuration says. Times are nanoseconds, and 0 is no limit.
struct offload_rules {
  std::optional<std::int64_t> cold_after;
  std::optional<std::uint64_t> local_bytes;
  std::int64_t duplicate_window = 0, max_age = 0;
  std::uint64_t max_bytes = 0, max_msgs = 0;
  std::uint64_t object_bytes = 32 << 20;
  std::int64_t hour = std::chrono::nanoseconds(std::chrono::hours(1)).count(); // see cold_setup

  /// Limits remove whole cold segments, so one spans at most a tenth of each.
  storage::object_limits limits() const;
  /// Returns the time of the newest message that may be due by its age.
  std::optional<std::int64_t> aged_until(std::int64_t wall) const;
  /// Returns whether a cold segment whose first message has this time cannot wait for its last one
  /// to expire, since it is from before a lower `max_age`.
  bool outlasts_max_age(std::int64_t first_time, std::int64_t wall) const {
    return max_age > 0 && wall > first_time && wall - first_time - max_age > max_age / 10;
  }
  /// Returns the backlog at which an upload begins. A small `local_bytes` lowers it, so that the
  /// stream stays within what it has reserved.
  std::uint64_t least_upload() const;
  /// Returns which messages are due.
  due_messages due(const offload_view& view) const;
  /// Returns the bytes that wait for their upload.
  std::uint64_t backlog(const offload_view& view) const;
};

class offload_core {
public:
  /// Announces a name, and uploads the oldest local messages while they are due.
  using upload = due_messages;
  struct rewrite {
    std::uint64_t row = 0;
  };
  /// Commits these changes.
  struct order {
    std::vector<storage::cold_order> changes;
  };
  /// Deletes these objects unless a listing shows a foreign claim, and then commits that.
  struct deletion {
    std::vector<std::string> names;
  };
  using step = std::variant<upload, rewrite, order, deletion>;

  explicit offload_core(offload_rules rules) : rules_(rules) {}
  void set_rules(offload_rules rules) { rules_ = rules; }
  const offload_rules& rules() const { return rules_; }

  /// Returns the step to begin, or nothing. Call it once a second, and after each step. `now` is a
  /// steady time.
  std::optional<step> next(const offload_view& view, std::int64_t now);
  bool is_busy() const { return present_.has_value(); }
  /// Ends the step. `random` spreads the pauses of many streams.
  void on_done(bool has_succeeded, std::int64_t now, std::uint64_t random);
  bool is_deleting() const { return present_ == deleting; }

private:
  enum kind : std::uint8_t { uploading, rewriting, ordering, deleting }; // as in `step`

  std::optional<step> plan_rewrite(const offload_view& view, bool offload_view::worn_row::* why);
  std::optional<step> plan_upload(const offload_view& view, std::int64_t now);

  offload_rules rules_;
  std::optional<kind> present_;
  kind last_ = uploading; // uploads and rewrites take turns
  std::optional<std::int64_t> excess_since_, erasure_since_;
  /// The next rewrite is of a later row, so a bad object stops no other.
  std::uint64_t rewritten_ = 0;
  /// Each kind of step pauses by itself: a foreign claim or a bad object must not stop uploads.
  struct backoff {
    unsigned failures = 0;
    std::int64_t until = INT64_MIN;
  };
  std::array<backoff, std::variant_size_v<step>> pauses_;
};

} // namespace troupe::jetstream
