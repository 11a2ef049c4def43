// A client's output, and both directions of back-pressure: its backlog holds publishers
// (`reader_pacing`), and other readers hold it (`publisher_pacing`).
//
// Thread: the connection's reactor. The protocol writes its deliveries into the outbox itself, and
// calls `on_written` after each.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>

#include "actors/observe/snapshots.hpp"
#include "actors/session/owed_reports.hpp"
#include "actors/session/publisher_pacing.hpp"
#include "actors/session/rate_pacing.hpp"
#include "actors/session/reader_pacing.hpp"
#include "actors/session/write_deadline.hpp"

namespace troupe {

class hub_client;

class connection_pacing {
public:
  /// Payloads from here on travel by reference to the block they were read into. Smaller ones are
  /// cheaper to copy than to list: each piece costs the kernel a check and a copy of its own, and
  /// may keep a whole read block from being used again.
  static constexpr size_t by_reference_bytes = 4096;

  connection_pacing(hub_client& client, int64_t max_pending)
      : client_(client), as_reader_(max_pending) {}

  // -- as a reader

  /// Queues an answer of the protocol.
  void send(std::string_view bytes);
  /// Whether the next message is left out, under `no_fast_producer_stall`.
  bool drops(size_t backlog) const {
    return static_cast<int64_t>(backlog) > gate().quick_limit() && drops_beyond_limit();
  }
  /// `m` has added `bytes`, of which `payload_bytes` are payload, and made the backlog `backlog`.
  [[gnu::always_inline]] void on_written(const routing::message& m, size_t bytes,
                                         size_t payload_bytes, size_t backlog, bool is_queued) {
    const size_t early =
        payload_bytes < large_payload_bytes
            ? early_flush_bytes
            : std::min(early_flush_large_bytes, static_cast<size_t>(gate().quick_limit()) / 2);
    if (!is_queued || backlog > early) queue_flush(early);
    if (static_cast<int64_t>(backlog) > gate().quick_limit()) on_congested(m, bytes);
  }
  /// For `subscriber::keeps_up`. After a no, the publisher of `m` hears when that changes.
  bool keeps_up(const routing::message& m) const;
  void flush();
  /// The connection closes.
  void release_all() { as_reader_.release_all(terms()); }
  /// Takes the account's policy for slow consumers, or else the server's.
  void choose_policy();

  int64_t backlog() const;
  bool lags() const;
  /// Adds the publishers that wait for it.
  void list_held(observe::connection_snapshot& to) const;
  uint64_t stalls() const { return stalls_; }

  // -- as a publisher

  void on_notice(const pace_notice& notice);
  /// The client has been sent `m`, which has a reply subject.
  void on_request(const routing::message& m);
  void on_publish(const std::string_view& subject) { as_publisher_.on_publish(subject); }
  /// After input that was handled with a haste other than `none`.
  void on_read(size_t bytes);
  bool is_held() const { return as_publisher_.waits(); }
  void choose_rate_limits() { rate_pacing::choose(client_, rate_); }
  /// nullptr without a limit.
  rate_pacing* rate() const { return rate_.get(); }
  bool is_paced() const { return rate_ && rate_->waits(); }
  /// See rate_pacing. True: input that has waited may go on.
  bool allow_last_words();
  void report_unread_input() const {
    if (rate_) rate_->report_unread_input();
  }
  haste hurry() const { return as_publisher_.current(); }

  // -- time

  nanos deadline() const;
  void on_deadline(nanos now);
  /// Whether the client cannot have answered since the last call: a question waits behind a backlog
  /// that moves, or its socket is not read.
  bool take_excuse();

private:
  /// A backlog of this size is written at once instead of at the end of the turn, while it is still
  /// in the nearest cache. Of large payloads it is more: each write wakes its reader, and four of
  /// them to a write are too few.
  static constexpr size_t early_flush_bytes = size_t{60} * 1024;
  static constexpr size_t early_flush_large_bytes = size_t{1024} * 1024;
  static constexpr size_t large_payload_bytes = size_t{16} * 1024;

  const flow_gate& gate() const { return as_reader_.gate(); }
  reader_terms terms() const;
  /// The socket, or the window of the protocol, takes no more.
  bool is_stalled() const;
  bool is_caught_up() const;
  bool drops_beyond_limit() const;
  bool overflows(int64_t pending) const;
  void queue_flush(size_t early_bytes);
  void on_congested(const routing::message& m, size_t bytes);
  void release_producers();
  void follow_own_pace();
  void on_write_deadline(nanos now);
  void overflow();
  void count_slow_consumer();

  hub_client& client_;
  reader_pacing as_reader_;
  publisher_pacing as_publisher_;
  std::unique_ptr<rate_pacing> rate_; // null without a limit
  mutable owed_reports owed_reports_; // to the publishers that `keeps_up` has denied
  write_deadline write_deadline_;     // while the socket takes no more
  uint32_t stalls_ = 0;
  config::slow_consumer_policy policy_{};
  bool was_late_ = false; // once, and stayed (write_timeout: retry)
};

} // namespace troupe
