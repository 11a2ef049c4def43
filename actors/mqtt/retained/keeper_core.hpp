// Stands in for `$MQTT_rmsgs` in an account without JetStream: takes what is published for that
// stream, confirms it, and answers requests for pages. Pure, over a port.
//
// Each node has all retained messages. One that starts copies them from any other, and serves after
// that.
#pragma once

#include <chrono>
#include <deque>
#include <set>
#include <string>
#include <string_view>

#include "actors/mqtt/retained/retained_memory.hpp"
#include "actors/routing/message.hpp"

namespace troupe::mqtt {

class keeper_port {
public:
  /// Whether anyone may have taken it.
  virtual bool publish(const message_parts& message, std::string_view reply) = 0;
  virtual void listen(const std::string& filter, std::string_view queue) = 0;
  virtual void report(std::string_view category, std::string text) = 0;

protected:
  ~keeper_port() = default;
};

class keeper_core {
public:
  using nanos = std::chrono::nanoseconds;

  struct keeper_turn {
    nanos now{};
    int64_t unix_ms = 0, max_payload = 1 << 20;
    bool is_linked = false;
  };

  /// `domain` is its own on this node.
  keeper_core(keeper_port& port, std::string domain, channel_id id);

  /// Only queues.
  void on_message(const routing::message& m);
  /// Returns when the next call is due.
  nanos work(const keeper_turn& turn);
  const retained_memory& memory() const { return memory_; }

private:
  struct received {
    std::string subject, reply, payload;
    size_t header_bytes = 0;
    bool is_remote = false;

    size_t bytes() const { return sizeof *this + subject.size() + reply.size() + payload.size(); }
  };

  void take_record(const received& in);
  void answer(const received& in, const keeper_turn& turn);
  void ask_peer(std::string from, const keeper_turn& turn);
  void take_page(std::string_view bytes, const keeper_turn& turn);
  void serve();

  keeper_port& port_;
  const std::string domain_, inbox_;
  retained_memory memory_;
  std::deque<received> inputs_;
  size_t input_bytes_ = 0;
  // While it copies.
  std::set<std::string, std::less<>> deleted_;
  parcel_joiner joiner_;
  uint64_t asked_ = 0;
  nanos gives_up_at_ = nanos::max();

  nanos expires_at_{};
  bool has_started_ = false, serves_ = false;
};

} // namespace troupe::mqtt
