// The publishers that wait because of a link: for its socket, or for readers at the other server.
//
// The socket is a reader like a client, with a max_pending of 64 MiB, but hurried publishers cannot
// outrun it: they wait as nats-server stalls them, and at the link's `max_backlog` they stop. So no
// message is dropped. A link that stops them for `write_deadline`, and meanwhile takes less than a
// stalled publisher sends, has to be closed. So has a link to a silent server, but sooner.
//
// Pure: messages, signals, the backlog and the time come in, calls on the port go out.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/links/named_publishers.hpp"
#include "actors/links/peer_publishers.hpp"

namespace troupe::links {

class link_pacing {
public:
  static constexpr int64_t max_pending = int64_t{64} * 1024 * 1024;
  /// Publishers wait from this backlog on.
  static constexpr int64_t waiting_backlog = max_pending / 4 * 3;
  /// They wait no longer for a silent server, unless `write_deadline` was raised.
  static constexpr nanos longest_silence = std::chrono::seconds(4);

  struct socket_state {
    int64_t pending = 0;
    int64_t taken = 0; // all bytes so far
    int64_t max_backlog = max_pending;
    nanos write_deadline{};
    bool holds_nobody = false; // it is too slow at `max_backlog` instead
    nanos silent_for{};        // its server counts as silent, and it has taken nothing for so long
  };

  /// `link`: not 0, and no other link's.
  link_pacing(pacing_port& port, uint32_t link)
      : port_(port), link_(link), socket_(max_pending), own_(port, link), peers_(port) {}

  named_publishers& own() { return own_; }
  peer_publishers& peers() { return peers_; }
  const peer_publishers& peers() const { return peers_; }

  /// The hot path's question: `on_sent` has nothing to do.
  bool is_idle(haste hurry, int64_t pending) const {
    return hurry == haste::none && pending <= socket_.gate().quick_limit();
  }
  /// `m` has added `bytes` to the backlog. Call `on_progress` by the end of the turn.
  void on_sent(const routing::message& m, int64_t bytes, const socket_state& socket, nanos now);
  void on_signal(const pace_signal& signal, std::string_view account, int64_t pending, nanos now);
  /// At the end of a turn, after writes, and at the deadline. False: the link is too slow.
  bool on_progress(const socket_state& socket, nanos now);
  nanos deadline() const;
  bool waits_for_socket() const { return !socket_.held().empty(); }
  void release_all();

private:
  struct full_window {
    nanos began{}, moved_at{}, longest_pause{};
    int64_t taken_before = 0, taken = 0;
  };
  struct traffic {
    int64_t messages = 0, bytes = 0;
  };

  reader_terms terms(bool is_full) const;
  bool is_full(const socket_state& socket) const;
  static bool is_silent_too_long(const socket_state& socket);
  int64_t stalled_bytes(nanos time) const;
  bool is_fast_enough(const socket_state& socket, nanos now);

  pacing_port& port_;
  const uint32_t link_;
  reader_pacing socket_;
  named_publishers own_;
  peer_publishers peers_;
  std::optional<full_window> full_;
  traffic hurried_;                       // since the backlog has passed the mark
  config::slow_consumer_policy policy_{}; // as of the last look
  routing::producer_ref reported_;        // in this turn
  bool peer_knows_names_ = false;
};

} // namespace troupe::links
