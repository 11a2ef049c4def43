// Carries the `slot_core`s: hands their steps to the disk pool or to the streams' actors, and keeps
// the catalog's entries in step with them. The caller has checked the rules.
//
// Thread: the manager's. A continuation runs between two orders of its stream, maybe within the
// call.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/manager/continuations.hpp"
#include "actors/jetstream/manager/disk_pool.hpp"
#include "actors/jetstream/manager/slot_core.hpp"
#include "actors/jetstream/manager/stream_calls.hpp"

namespace troupe::jetstream {

/// The actor of a stream has ended with an error.
struct stream_failed {
  std::string account, stream, reason;
  caf::actor_id actor = 0;
};

struct slot_result {
  result<void> how{};
  stream_info_ptr info{};    // if the order has started or changed the actor
  consumer_page consumers{}; // of a `hand_over_copy`
};

class stream_supervisor {
public:
  using on_done = std::function<void(const slot_result&)>;

  /// Enters the stored streams, and waits for the disk. `on_failure` is called on any thread, and
  /// leads to `restart`.
  stream_supervisor(const manager_parts& parts, std::function<void(stream_failed)> on_failure);

  /// At the start of the node, while no thread drives the reactors: waits for all orders.
  void complete_orders();
  /// Ends that phase. `to_manager` is called on any thread, and leads to `on_job_done`.
  void connect(std::function<void(disk_job_ptr)> to_manager, stream_calls::sender to_streams);
  node_phase phase() const { return phase_; }

  void submit(const std::string& account, const std::string& name, slot_order order,
              on_done then = {});
  /// For each stream of the account that is there or has orders. `how` is the last failure.
  void submit_to_all(const std::string& account, const slot_order& order, on_done then);
  /// Both reserve the name, the subjects and the space at once. `created` 0: now.
  /// `recovered` is the id of a stream whose objects are there already, or 0.
  void create(account_entry& of, const stream_config& config, bool is_restore, std::int64_t created,
              on_done then, std::uint64_t recovered = 0);
  void update(account_entry& of, const stream_config& config, on_done then);
  /// `then` follows the orders that these streams have now.
  void when_settled(const std::string& account, const std::vector<std::string>& names,
                    continuation then);

  void on_job_done(disk_job& job);
  void restart(const stream_failed& failure);

  /// Tells the account's streams the limits that are in force now.
  void update_limits(const account_entry& of) const;
  consumer_limits limits_of(const account_entry& of, std::int64_t replicas) const;
  /// The streams with orders.
  std::vector<std::string> busy_streams(const std::string& account) const;
  /// nullptr: the stream has no orders.
  const slot_core* busy_slot(const std::string& account, const std::string& name) const;
  /// Its step has taken so long that a call with a deadline should not wait for it.
  bool is_stalled(const std::string& account, const std::string& name) const;
  stream_calls& calls() { return calls_; }
  bool is_idle() const { return slots_.empty() && calls_.is_idle(); }

private:
  /// Exists while its stream has orders.
  struct slot {
    account_entry& of;
    std::string account, name;
    slot_core core;
    slot_result gathered{};
    std::shared_ptr<stream_link> link{}; // these two from `open_files` to the end of `start`
    stream_handle suspended{};
    spawned_stream spawned{};
    nanos step_began{};
    bool has_failed_actor = false, is_driven = false;
  };

  void enter_stored(const storage::stream_meta& meta);
  void reserve(account_entry& of, const stream_config& config, slot_order order, on_done then);
  /// May end the slot.
  void drive(slot& s);
  void publish(slot& s);
  void enroll(account_entry& of, stream_entry& stream) const;
  void begin(slot& s, const slot_step& step);
  void begin_job(slot& s, const slot_step& step);
  stream_setup setup_of(slot& s, const stream_entry& stream) const;
  void start_actor(slot& s);
  void change_actor(slot& s);
  void suspend_actor(slot& s);
  /// Ends an actor that its order has suspended and not resumed.
  void finish_suspended(slot& s);
  void finish_actor(slot& s, step_kind how);
  /// `failure`: for an actor that has ended; nullptr if that does the step too.
  void on_answer(slot& s, const stream_answer& answer, const char* failure);

  const manager_parts& parts_;
  stream_catalog& catalog_;
  std::function<void(stream_failed)> on_failure_;
  std::map<std::pair<std::string, std::string>, slot> slots_;
  std::map<std::uint64_t, on_done> waiting_; // by ticket
  std::uint64_t tickets_ = 0;
  node_phase phase_ = node_phase::starting;
  stream_calls calls_;
  disk_pool pool_{parts_};
};

} // namespace troupe::jetstream
