// The part of a stream's actor that decides when it serves and when a unit may be written:
// `single_role` with one replica, `stream_replica` with more. The actor owns the files,
// and swaps the role when the stream gains or loses its group.
//
// A turn is `begin_turn`, `write` if it `may_write`, and `end_turn`. Thread: the stream's reactor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/stream/stream_files.hpp"
#include "actors/jetstream/stream/stream_report.hpp"
#include "actors/jetstream/stream/stream_service.hpp"
#include "storage/replica/mending.hpp"

namespace troupe::jetstream {

/// The actor, as its role sees it.
class role_host : public service_host {
public:
  /// `on_written` or `on_failure` follows; in memory, within this call.
  virtual void submit(commit_unit unit) = 0;
  /// Runs `work` on another thread and `then` here; the files are neither opened again nor removed
  /// meanwhile. False: other such work is under way, and a turn follows it.
  virtual bool work_on_files(stream_turns::call work, stream_turns::call then) = 0;

protected:
  ~role_host() = default;
};

struct role_parts {
  stream_setup& setup;
  stream_bus& bus;
  stream_turns& turns;
  alarm_timer& alarm;
  stream_service& service;
  stream_core& core;
  const lifecycle_core& life;
  role_host& host;
};

/// The opened files, beside the store of the core.
struct role_files {
  commit_core& commits;
  storage::consumer_log* log; // nullptr unless the role `logs_consumers`
  const storage::log_content& stored;
  bool is_whole; // no damage has cost a consumer
  storage::hole_kind hole;
};

/// How the files are to be opened again.
struct reopening {
  work_lane* lane = nullptr;
  std::optional<storage::mending_order> mending{}; // comes first
};

/// The defaults are those of a stream without a group.
class stream_role {
public:
  virtual ~stream_role() = default;

  // The files.

  virtual commit_core::policy commit_policy() const = 0;
  virtual bool logs_consumers() const = 0;
  /// At the start, and after `replace_store`.
  virtual void use_files(const role_files& files) = 0;
  /// False: the actor has to open them again.
  virtual bool has_files() const { return true; }
  virtual void on_failure(bool lacks_space) = 0;
  /// They were read by a wrong clock, or are paged against the configuration. False: not yet; a
  /// turn follows.
  virtual bool give_up_files() = 0;
  virtual reopening plan_reopening() const = 0;
  /// `failure`: nullptr if they are open.
  virtual void on_reopened(const error* failure) = 0;
  /// Returns the result of `stream_core::replace`.
  virtual retired_ids replace_store(opened_store next, storage::hole_kind hole) = 0;
  virtual bool is_log_full() const { return false; }
  /// It leads, and the voters with room on their disks are no majority.
  virtual bool is_quorum_full() const { return false; }

  // Turns.

  virtual void on_log_result(raft::log_result& /*what*/) {}
  /// The setup has a new configuration.
  virtual void on_change() = 0;
  /// Throws if the stream cannot go on.
  virtual void begin_turn() = 0;
  virtual bool may_write() const { return true; }
  /// Takes the unit that is due, and submits those that may be written.
  virtual void write(std::optional<commit_unit> due) = 0;
  virtual void end_turn() = 0;
  virtual void on_written(const commit_unit& unit) = 0;

  // The end.

  virtual void finish(bool is_deleted) = 0;
  /// After `finish`: the files may be closed.
  virtual bool has_finished() const { return true; }
  /// The files can be written to the end.
  virtual bool may_flush() const { return true; }
  /// Returns what the files lack once they are closed.
  virtual unfiled_state unfiled() const = 0;

  // Reports.

  /// The answer to a change waits for the write of this unit.
  virtual std::uint64_t unit_of_change() const { return 0; }
  /// While the service has no consumers.
  virtual std::int64_t consumer_count() const = 0;
  /// With all that the service does not know.
  virtual stream_report begin_report(stream_info info, const report_stream& wanted) const = 0;
};

/// Hears of a stream's figures at the end of each turn, and of the stream.
class stream_observer {
public:
  virtual ~stream_observer() = default;
  /// nullptr: it is not served here.
  virtual void update(const consumer_set* consumers) = 0;
};

} // namespace troupe::jetstream
