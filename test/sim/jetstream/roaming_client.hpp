// A client of MQTT 3.1.1 on simulated TCP. It pings, acknowledges, and moves to another node when
// it is closed, refused or unanswered.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/mqtt/decoder.hpp"
#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

struct roaming_options {
  std::string id;
  bool is_clean = true;
  bool has_will = false;   // "offline <connection>" on "status/<id>", retained, with QoS 1
  bool changes_id = false; // each connection has a client id of its own
  uint16_t keep_alive_s = 10;
  nanos timeout = std::chrono::seconds(3); // for CONNACK and PINGRESP
};

/// Has to `stop` before `cluster_simulation::shut_down`, and to outlive it.
class roaming_client {
public:
  roaming_client(cluster_simulation& world, roaming_options how)
      : options(std::move(how)), world_(world) {}
  virtual ~roaming_client() = default;

  void start(size_t node);
  /// Leaves without a DISCONNECT, and sometimes without closing the socket.
  void roam(std::string_view why);
  /// The same, for good.
  void die();
  /// Also closes all sockets.
  void stop();
  bool is_dead() const { return is_dead_; }
  bool is_connected() const { return accepted_at_.has_value(); }

  const roaming_options options;

protected:
  virtual void on_connack(bool is_session_present) = 0;
  virtual void on_ack(mqtt::packet_id) {}
  virtual void on_message(const mqtt::publish_packet&) {}
  /// At least once a second while it is connected.
  virtual void on_tick() {}
  /// The server has ended an accepted connection.
  virtual void on_closed() {}

  void publish(std::string_view topic, std::string_view payload, uint8_t qos, bool retain);
  mqtt::packet_id subscribe(std::string_view filter, uint8_t qos);

  cluster_simulation& world_;
  size_t node_ = 0, connection_ = 0; // connections count from 1
  std::optional<nanos> accepted_at_;

private:
  void tick();
  void connect();
  void send(std::string bytes);
  void read();
  void handle(const mqtt::frame& in);
  void trace(std::string_view text) const;

  std::unique_ptr<transport> socket_;
  std::vector<std::unique_ptr<transport>> left_open_;
  std::string input_;
  std::optional<nanos> unanswered_since_;
  nanos pinged_at_{};
  uint16_t last_id_ = 0;
  bool is_dead_ = false;
};

} // namespace troupe::test
