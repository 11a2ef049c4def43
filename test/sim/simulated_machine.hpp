// The machine under all simulated servers: virtual time, seeded randomness, and TCP connections
// with delays, partial reads and writes, a bounded window, cuts, stalls and half-open ends.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/link_messages.hpp"
#include "actors/observe/process_port.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "test/sim/event_queue.hpp"

namespace troupe::test {

class simulated_process;
class simulated_server;

/// The kinds of connections, by the port at which a server accepts them.
enum class link_port : uint16_t { route = 6222, gateway = 7222, leaf = 7422, mqtt = 1883 };

/// One end of a connection, as the kernel has it. It outlives its `transport`.
struct simulated_end {
  bool is_open() const { return closed_at == nanos::max(); }
  /// The epoll events that are both due and watched.
  uint32_t ready_events() const;

  simulated_server* server = nullptr;
  simulated_end* other = nullptr;
  link_port kind = link_port::route;
  bool is_dialer = false;
  uint16_t number = 0; // of the connection; each end sees it as the other's port
  int fd = -1;

  nanos shortest_delay{}, longest_delay{}, last_arrival{}; // a delay is up to their sum
  size_t window = 0, unread = 0;       // `unread`: written here, and not read by the other end
  nanos time_per_byte{}, slow_until{}; // of a slow route
  std::string input;
  std::string line;               // the start of the line that is being written
  nanos closed_at = nanos::max(); // by its server, or by a cut
  bool is_kept = false;           // its server has a socket of it, which it has not closed
  bool has_ended = false;         // the end of the stream follows `input`
  bool is_reset = false;          // reads and writes fail
  bool is_mute = false;           // its writes are lost
  bool is_stalled = false;        // its writes are withheld
  bool throws = false;            // at the next read
  bool is_compressed = false;     // its lines are S2, where only literals can be read
  bool has_introduced = false;    // the dialer of a route has sent its INFO
  bool has_given_up = false;      // a leaf node has waited in vain for the hub's handshake

  std::vector<std::function<void()>> withheld;
  /// Set at the end of a client, whose `server` is the one that it has dialed.
  std::function<void()> wake_client;

  const socket_set* watcher = nullptr;
  epoll_event watched{};
};

/// The thread's `machine_port`, its `process_port` and the source of libsodium's random bytes,
/// while it exists.
class simulated_machine : public event_queue, private machine_port, private observe::process_port {
public:
  explicit simulated_machine(uint64_t seed);
  virtual ~simulated_machine();
  simulated_machine(const simulated_machine&) = delete;
  simulated_machine& operator=(const simulated_machine&) = delete;

  /// The reactors' clock at the simulation's time 0.
  static constexpr nanos boot_time = std::chrono::hours(1);

  /// Returns the dialer's end.
  simulated_end& connect(simulated_server& from, simulated_server& to, link_port kind);
  /// Once for each end. The socket's destructor closes it.
  links::open_socket socket_of(simulated_end& end);
  /// Resets both ends, or only this one: the other hears nothing more.
  void cut(simulated_end& end, bool half_open);
  /// The process of this end is gone. Its kernel closes the connection, unless it is gone too.
  void abandon(simulated_end& end, bool with_kernel);
  /// Ends a stall: all that was withheld arrives.
  void release(simulated_end& end);
  void add_to_digest(std::string_view bytes);
  bool has_ready(const socket_set& set);

  std::deque<simulated_end> ends; // the dialer's, then the other one
  /// Of all bytes written so far and their times; equal for two runs that are the same.
  uint64_t digest = 0;
  size_t full_windows = 0; // writes that found no room
  nanos distance{};        // one way, on each new gateway and leaf connection
  simulated_process* running = nullptr;

protected:
  /// An end has written a line; a long one is cut short.
  virtual void on_line(simulated_end& from, std::string_view line) = 0;
  /// An end may have become ready.
  virtual void on_change(simulated_end& end) = 0;
  /// A server has logged a line; `running` tells which, if it is set.
  void log(config::log_level level, std::string_view text) override = 0;

private:
  class socket;

  nanos now() override { return boot_time + time; }
  uint64_t seed() override { return below(UINT64_MAX); }
  void control(const socket_set& set, int op, int fd, const epoll_event* event) override;
  int ready(const socket_set& set, epoll_event* events, int room) override;
  std::unique_ptr<machine_thread> make_thread(machine_thread::step step) override;
  void run_on_thread(std::function<void()> body) override;
  void wait_until(const std::function<bool()>& is_ready) override;
  nanos wall_clock() override;
  cluster_clock& process_clock() override;

  io_result read(simulated_end& end, const iovec* pieces, int count);
  io_result write(simulated_end& end, const iovec* pieces, int count);
  void close(simulated_end& end);
  size_t maybe_less(size_t bytes);
  void in_order(simulated_end& from, std::function<void()> arrive);
  void split_lines(simulated_end& from, std::string_view bytes);

  std::map<const socket_set*, std::vector<simulated_end*>> watched_;
  cluster_clock clock_; // outside of processes
};

} // namespace troupe::test
