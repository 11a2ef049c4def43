// The values that go into a `slot_core`, and those that come out. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/jetstream/meta/local_orders.hpp"
#include "actors/reactor/restart_budget.hpp"
#include "storage/files/file_system.hpp"
#include "storage/meta_format.hpp"

namespace troupe::jetstream {

enum class slot_state : std::uint8_t {
  // Between orders.
  absent,
  closed, // stored; its account has no JetStream
  running,
  restoring, // a transfer writes its files
  held,      // see imported/held_copies.hpp
  offline,
  // While a step is in flight.
  creating,
  opening,
  changing,
  regrouping,
  closing,
  removing,
};

/// Keeps an imported stream closed.
struct import_hold {
  storage::copy_origin origin;
  std::string failure{}; // instead of the origin
};

/// The stream of one name on this node.
struct local_stream {
  static constexpr std::size_t restarts_per_minute = 5;

  slot_state state = slot_state::absent;
  storage::stream_meta meta;   // id 0: in memory
  std::uint64_t memory_id = 0; // in place of meta.id
  std::uint64_t actor_id = 0;  // 0: it has no actor
  std::string offline;         // the reason
  bool is_unsupported = false; // offline, since a later release has written it
  bool was_offline = false;    // at any time since the start
  bool is_listed = false;      // the catalog of the cluster has named it since the start
  bool is_sound = false;       // see group_setup; only for its first start
  std::string last_error;
  restart_budget restarts{restarts_per_minute, std::chrono::minutes(1)};
  std::shared_ptr<const peer_wish> wish;
  std::shared_ptr<const import_hold> held;
  std::uint64_t heir = 0; // the copy that has taken the consumers of this held one

  std::uint64_t id() const { return meta.id != 0 ? meta.id : memory_id; }
  bool is_held_copy() const { return held && held->failure.empty(); }
  /// Its name is taken, but it may never come to be.
  bool is_tentative() const {
    return state == slot_state::creating || state == slot_state::restoring;
  }
};

namespace slot_orders {

/// Changes nothing: its outcome tells that the earlier orders are done.
struct settle {};
/// The account has got JetStream.
struct open {};
/// The account has lost it, or the node stops. Memory streams lose their messages.
struct close {};
/// For a request. A stream that fails to start is removed again.
struct create {
  storage::stream_meta meta;
  std::uint64_t memory_id = 0;
  bool is_restore = false; // it stays `restoring`, and a crash removes it
};
/// The transfer has let go of the files.
struct end_restore {
  std::uint64_t id = 0;
  bool is_complete = false;
  std::shared_ptr<storage::file_system> memory{}; // the files of a memory stream
  bool awaits_catalog = false;                    // as in `stream_setup`
  bool stays_closed = false; // until the catalog assigns it, so that it starts in its group
  bool has_cold = false;     // as in `stream_meta`
  bool is_recovery = false;  // its objects were there before, and stay after a failure
};
struct update {
  std::string config;
  bool is_tiered = false;
};
/// For a request. The folder of a stream that is `restoring` is left to `end_restore`.
struct remove {};
/// Spares a stream that the catalog has adopted meanwhile.
struct quarantine {
  std::uint64_t id = 0;
  std::string reason;
};
struct restart {
  std::uint64_t actor_id = 0;
  std::string reason;
};
/// The entry of this name in the cluster's catalog, wherever it places the stream.
struct assign {
  assignment_ptr stream;
  raft::domain_id domain{};
  raft::log_index files_sound_after{}, memory_sound_after{}; // see `apply_plan`
  std::shared_ptr<const peer_wish> wish{};
};

} // namespace slot_orders

using slot_order =
    std::variant<slot_orders::settle, slot_orders::open, slot_orders::close, slot_orders::create,
                 slot_orders::end_restore, slot_orders::update, slot_orders::remove,
                 slot_orders::quarantine, slot_orders::restart, slot_orders::assign,
                 stream_tombstone, hand_over_copy, release_copy>;

enum class step_kind : std::uint8_t {
  // Requests to the actor.
  start,
  change,
  finish,
  finish_deleted, // its consumers and sources end for good
  suspend,        // the actor gives up its files, and the `start` of this order resumes it
  // Disk jobs.
  create_folder,
  store_restored,
  store_config,
  replace_config, // of a closed stream, which this release cannot read before or after
  record_empty_start,
  remove_folder,
  quarantine,
  open_files, // and spawn the actor, unless one is suspended
  regroup,
  drop_group,
  read_consumers,
  complete_copy,
};

inline bool is_disk_job(step_kind kind) { return kind >= step_kind::create_folder; }

struct slot_step {
  step_kind kind = step_kind::start;
  storage::stream_meta meta{}; // as it is to be stored; of a removal, the id; of a drop, the group
  std::string reason{};        // of a quarantine
  bool may_fail = false;       // the order goes on
};

struct step_result {
  result<void> how{};
  std::optional<storage::stream_meta> stored{}; // a `regroup` has it after a failure too
  std::uint64_t actor_id = 0;
  bool has_more_consumers = false;
};

/// An order is done.
struct slot_outcome {
  std::vector<std::uint64_t> tickets;
  result<void> how;
};

} // namespace troupe::jetstream
