// One Raft group of `raft_core`s in virtual time, with a network, disks and a toy state machine: a
// running hash of the commands. A broken property throws `toy_violation`.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/raft/raft_core.hpp"
#include "test/sim/event_queue.hpp"
#include "test/sim/toy_checker.hpp"
#include "test/sim/toy_disk.hpp"

namespace troupe::raft::toy {

using namespace std::chrono_literals;

/// Nodes are numbered from 1.
inline constexpr unsigned toy_nodes = 6;
std::vector<node_id> ids(std::initializer_list<unsigned> numbers);

struct toy_options {
  unsigned voters = 3; // the first ones; the others wait to be added
  unsigned preferred = 1;
  group_id group{}; // none: voters campaign in the order of their numbers
  bool has_log = true, uses_codec = true, is_traced = false;
  safety_rules rules{};
  group_limits limits{};
  core_time delay = 1ms, sync = 1ms, noticing = 1ms; // each is drawn up to this
  core_time least_sync{};                            // at most `sync`
  unsigned loss = 0, repeats = 0, stragglers = 0;    // of 1,000 messages
  std::uint64_t catchup = memory_budget::usual_bytes;
  bool is_lazy = false, is_short_of_cpu = false;
  unsigned publishes = 1; // that wait for each command
  route_load load = route_load::quiet;
  bool keeps_votes = false; // without a log
};

class toy_group;

/// A node: its disk, and while it runs its core and the core's owner.
class toy_replica {
public:
  toy_replica(toy_group& group, unsigned number) : group_(group), number_(number) {}

  void start();
  /// Of the writes under way the first `kept` reach the disk.
  void crash(std::size_t kept = 0);
  /// A leader says that it resigns.
  void stop();
  void wipe();
  /// After `crash`.
  void lose_lazy_writes();
  void sync_lazy_writes();
  /// Runs `what` and then a turn, if this process still runs after `delay`; a pause defers it.
  void later(core_time delay, std::function<void()> what);
  void receive(unsigned from, const raft_message& message);
  void resume();
  void release_disk();
  void turn();

  /// False: it may not serve.
  bool publish(std::size_t bytes = 8, bool is_applied = true);
  bool read();
  void checkpoint();
  const member_log& log() const { return core->log(); }

  std::unique_ptr<raft_core> core;
  toy_disk disk;
  std::array<bool, toy_nodes + 1> sees_up{};
  std::uint64_t sum = 0;
  std::size_t confirmed_reads = 0;
  bool is_paused = false, holds_disk = false, holds_commands = false, holds_transfer = false;
  bool has_whole_state = false; // it receives without need, and may give that up
  bool has_lost_data = false;   // and is not sound again

private:
  struct proposal {
    log_position at;
    std::uint64_t sum = 0;
  };
  struct waiting_read {
    std::uint64_t round = 0;
    bool is_fresh = false;
  };

  void carry_out(core_effects effects);
  void store(const storage::log_write& write);
  void sync_next();
  void order_read(const read_order& order);
  void observe();
  void answer_clients();
  void apply();
  void ask_for_transfer();
  void send_state(toy_replica& to, incarnation of) const;
  void arm();

  toy_group& group_;
  unsigned number_;
  incarnation start_{};
  std::deque<storage::log_write> writes_;
  std::optional<toy_disk> synced_; // if lazy writes have followed
  std::vector<std::function<void()>> deferred_;
  std::vector<proposal> proposals_;
  std::vector<waiting_read> reads_;
  term_number led_term_{};
  log_index checked_{};
  core_time armed_ = never, next_ask_{};
  bool is_syncing_ = false, was_wiped_ = false, was_in_doubt_ = false;
};

class toy_group : public test::event_queue {
public:
  explicit toy_group(toy_options given = {}, std::uint64_t seed = 1);

  toy_replica& operator[](unsigned number) { return replicas_.at(number - 1); }
  void run(core_time span) { run_until(time + span); }
  /// Starts the first voters and lets them elect.
  void start_voters();
  /// The number of the running leader with the highest term, or 0.
  unsigned leader();
  /// Only these nodes reach each other; the others reach nobody.
  void connect_only(std::initializer_list<unsigned> numbers);
  void heal();
  /// Each node learns after a while which others are up.
  void on_topology();
  void send(unsigned from, const addressed_message& what);
  void trace(const std::string& line) const;

  toy_options options;
  toy_checker checker;
  std::array<std::array<bool, toy_nodes + 1>, toy_nodes + 1> is_cut{}; // from, to
  /// May be empty. False: the message is lost, and liveness does not notice.
  std::function<bool(unsigned from, unsigned to, const raft_message&)> passes;
  std::size_t messages = 0;

private:
  bool reaches(unsigned from, unsigned to);

  std::deque<toy_replica> replicas_;
  std::array<std::array<core_time, toy_nodes + 1>, toy_nodes + 1> last_arrival_{};
};

} // namespace troupe::raft::toy
