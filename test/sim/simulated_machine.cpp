#include "test/sim/simulated_machine.hpp"

#include <sodium.h>

#include <algorithm>
#include <cerrno>
#include <stdexcept>
#include <utility>

#include "test/sim/simulated_server.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

/// Descriptors count down from here, so that a system call on one fails.
constexpr int first_fd = -2;
constexpr nanos wall_clock_at_start = 1'800'000'000s;
constexpr size_t longest_line = 1024;
constexpr size_t least_window = size_t{32} * 1024;

/// Made-up cluster names, nonces and the subjects of loop detection come from libsodium.
randombytes_implementation seeded_bytes{
    .implementation_name = [] { return "simulated"; },
    .random = [] { return static_cast<uint32_t>(random_seed()); },
    .stir = nullptr,
    .uniform = nullptr,
    .buf =
        [](void* const to, const size_t bytes) {
          std::generate_n(static_cast<unsigned char*>(to), bytes,
                          [] { return static_cast<unsigned char>(random_seed()); });
        },
    .close = nullptr};

size_t bytes_in(const iovec* pieces, int count) {
  size_t sum = 0;
  for (int i = 0; i < count; ++i)
    sum += pieces[i].iov_len;
  return sum;
}

} // namespace

uint32_t simulated_end::ready_events() const {
  if (is_reset) return EPOLLHUP | EPOLLERR | watched.events;
  return watched.events
         & ((has_ended || throws || !input.empty() ? uint32_t{EPOLLIN} : 0U)
            | (unread < window ? uint32_t{EPOLLOUT} : 0U));
}

class simulated_machine::socket final : public transport {
public:
  socket(simulated_machine& machine, simulated_end& end) : machine_(machine), end_(end) {}
  ~socket() override { machine_.close(end_); }

  io_result read(const iovec* iov, int count) override { return machine_.read(end_, iov, count); }
  io_result write(const iovec* iov, int count) override { return machine_.write(end_, iov, count); }
  void close() override { machine_.close(end_); }
  int fd() const override { return end_.fd; }

private:
  simulated_machine& machine_;
  simulated_end& end_;
};

simulated_machine::simulated_machine(uint64_t seed) : event_queue(seed) {
  machine_port::current = this;
  process_port::current = this;
  randombytes_set_implementation(&seeded_bytes);
}

simulated_machine::~simulated_machine() {
  randombytes_set_implementation(&randombytes_sysrandom_implementation);
  machine_port::current = nullptr;
  process_port::current = nullptr;
}

void simulated_machine::add_to_digest(std::string_view bytes) {
  digest = digest * 31 + std::hash<std::string_view>{}(bytes) + static_cast<uint64_t>(time.count());
}

// -- processes ------------------------------------------------------------------------------------

std::unique_ptr<machine_thread> simulated_machine::make_thread(machine_thread::step step) {
  return running->make_thread(std::move(step));
}

void simulated_machine::run_on_thread(std::function<void()> body) {
  running->spawn(std::move(body));
}

void simulated_machine::wait_until(const std::function<bool()>& is_ready) {
  running->wait_until(is_ready);
}

nanos simulated_machine::wall_clock() {
  return wall_clock_at_start + time + (running != nullptr ? running->host.wall_offset : 0ns);
}

cluster_clock& simulated_machine::process_clock() {
  return running != nullptr ? running->clock : clock_;
}

// -- connections ----------------------------------------------------------------------------------

simulated_end& simulated_machine::connect(simulated_server& from, simulated_server& to,
                                          link_port kind) {
  const auto add = [&](simulated_server& at) -> simulated_end& {
    simulated_end& end = ends.emplace_back();
    end.server = &at;
    end.kind = kind;
    end.number = static_cast<uint16_t>((ends.size() + 1) / 2);
    end.fd = first_fd - static_cast<int>(ends.size() - 1);
    end.longest_delay = 5ms;
    if (kind != link_port::route) end.shortest_delay = distance;
    end.window = least_window << below(4);
    return end;
  };
  simulated_end& dialer = add(from);
  simulated_end& acceptor = add(to);
  dialer.is_dialer = true;
  dialer.other = &acceptor;
  acceptor.other = &dialer;
  // Interest is slow on gateways, so that requests overtake their inboxes.
  if (kind == link_port::gateway) acceptor.longest_delay = 50ms;
  return dialer;
}

links::open_socket simulated_machine::socket_of(simulated_end& end) {
  end.is_kept = true;
  return {std::make_unique<socket>(*this, end),
          {host_of_node(end.other->server->node), end.number}};
}

void simulated_machine::cut(simulated_end& end, bool half_open) {
  end.is_mute = end.other->is_mute = true;
  for (simulated_end* const one : {&end, end.other}) {
    one->is_reset = true;
    one->closed_at = std::min(one->closed_at, time);
    on_change(*one);
    if (half_open) return;
  }
}

void simulated_machine::abandon(simulated_end& end, bool with_kernel) {
  if (!with_kernel && end.is_open()) in_order(end, [to = end.other] { to->has_ended = true; });
  end.is_mute = end.is_reset = true;
  end.closed_at = std::min(end.closed_at, time);
}

void simulated_machine::release(simulated_end& end) {
  if (!std::exchange(end.is_stalled, false)) return;
  for (const std::function<void()>& arrive : std::exchange(end.withheld, {}))
    arrive();
  on_change(*end.other);
}

void simulated_machine::close(simulated_end& end) {
  end.is_kept = false;
  if (!end.is_open()) return;
  end.closed_at = time;
  in_order(end, [to = end.other] { to->has_ended = true; });
}

// -- bytes ----------------------------------------------------------------------------------------

size_t simulated_machine::maybe_less(size_t bytes) {
  return below(4) == 0 ? 1 + below(bytes) : bytes;
}

/// Calls `arrive` after a delay, and behind all that the end has sent before.
void simulated_machine::in_order(simulated_end& from, std::function<void()> arrive) {
  if (from.is_mute) return;
  from.last_arrival =
      std::max(from.last_arrival, time + from.shortest_delay + up_to(from.longest_delay));
  after(from.last_arrival - time, [this, &from, arrive = std::move(arrive)] {
    if (from.is_stalled) return from.withheld.push_back(arrive);
    arrive();
    on_change(*from.other);
  });
}

io_result simulated_machine::read(simulated_end& end, const iovec* pieces, int count) {
  if (std::exchange(end.throws, false)) throw std::runtime_error("injected");
  if (end.is_reset) return {io_status::failed, 0, ECONNRESET};
  if (end.input.empty()) return {end.has_ended ? io_status::closed : io_status::would_block};
  const size_t bytes = maybe_less(std::min(end.input.size(), bytes_in(pieces, count)));
  for (size_t done = 0; done < bytes; ++pieces)
    done += end.input.copy(static_cast<char*>(pieces->iov_base),
                           std::min(pieces->iov_len, bytes - done), done);
  end.input.erase(0, bytes);
  if (std::exchange(end.other->unread, end.other->unread - bytes) >= end.other->window)
    on_change(*end.other);
  return {io_status::ok, bytes};
}

io_result simulated_machine::write(simulated_end& end, const iovec* pieces, int count) {
  if (end.is_reset) return {io_status::failed, 0, EPIPE};
  const size_t offered = bytes_in(pieces, count);
  if (offered == 0) return {};
  if (end.unread >= end.window) {
    ++full_windows;
    return {io_status::would_block};
  }
  const size_t bytes = maybe_less(std::min(offered, end.window - end.unread));
  std::string text;
  for (; text.size() < bytes; ++pieces)
    text.append(static_cast<const char*>(pieces->iov_base),
                std::min(pieces->iov_len, bytes - text.size()));
  end.unread += bytes;
  if (const nanos free_at = std::max(end.last_arrival, time); free_at < end.slow_until)
    end.last_arrival =
        std::min(end.slow_until, free_at + end.time_per_byte * static_cast<int64_t>(bytes));
  add_to_digest(text);
  in_order(end, [to = end.other, text] {
    if (!to->has_ended) to->input += text;
  });
  if (end.kind != link_port::mqtt) split_lines(end, text);
  return {io_status::ok, bytes};
}

void simulated_machine::split_lines(simulated_end& from, std::string_view bytes) {
  for (;;) {
    const size_t length = bytes.find('\n');
    from.line.append(bytes.substr(0, std::min(length, longest_line - from.line.size())));
    if (length == bytes.npos) return;
    if (from.line.ends_with('\r')) from.line.pop_back();
    on_line(from, from.line);
    from.line.clear();
    bytes.remove_prefix(length + 1);
  }
}

// -- readiness ------------------------------------------------------------------------------------

void simulated_machine::control(const socket_set& set, int op, int fd, const epoll_event* event) {
  simulated_end& end = ends.at(static_cast<size_t>(first_fd - fd));
  if (op == EPOLL_CTL_ADD) watched_[&set].push_back(&end);
  if (op == EPOLL_CTL_DEL) std::erase(watched_[&set], &end);
  else end.watched = *event;
  end.watcher = op == EPOLL_CTL_DEL ? nullptr : &set;
}

bool simulated_machine::has_ready(const socket_set& set) {
  for (const simulated_end* const end : watched_[&set])
    if (end->ready_events() != 0) return true;
  return false;
}

int simulated_machine::ready(const socket_set& set, epoll_event* events, int room) {
  int count = 0;
  for (const simulated_end* const end : watched_[&set]) {
    const uint32_t due = end->ready_events();
    if (due == 0 || count == room) continue;
    events[count] = end->watched;
    events[count].events = due;
    std::swap(events[count], events[below(static_cast<uint64_t>(count) + 1)]);
    ++count;
  }
  return count;
}

} // namespace troupe::test
