// The part of a link's actor that differs between routes, leaf connections and gateways: joins a
// pure core to the `link_connection` and to the supervisor.
//
// Called on the link's reactor. An exception ends the link.
#pragma once

#include <string>
#include <string_view>

#include "actors/links/directory_messages.hpp"
#include "actors/links/link_messages.hpp"

namespace troupe::links {

class link_protocol {
public:
  /// Plans the stages and calls `link_connection::open`.
  virtual void start() = 0;
  /// The stages are up.
  virtual void on_open() = 0;
  /// Whether the stage that is coming up is TLS. Routes and gateways have no other.
  virtual bool is_opening_tls() const { return true; }
  /// A stage did not come up: for the log. `on_end` follows.
  virtual void on_stage_failure(const std::string& why) = 0;

  /// Takes whole operations from the front; returns the bytes used.
  virtual size_t on_bytes(std::string_view in) = 0;
  /// How long the first unused operation is; 0: its line has no end yet.
  virtual size_t needed() const = 0;
  /// For a verdict or for its admission: nothing is read meanwhile.
  virtual bool is_waiting() const = 0;
  virtual nanos deadline() const = 0;
  /// May come early.
  virtual void on_deadline(nanos now) = 0;
  virtual nanos round_trip() const = 0;
  /// The other end is there, though no whole operation may have come.
  virtual void on_life_sign() = 0;
  /// The bytes of a proxy's turn were queued, and have not left yet.
  virtual void on_output(const output_facts& /*facts*/) {}

  /// Sends `-ERR` unless the text is empty, and calls `link_connection::close`.
  virtual void end(closed_reason why, std::string_view err) = 0;
  /// As the link's log lines begin.
  virtual std::string label() const = 0;
  virtual void log_error(std::string_view text) = 0;
  /// The socket is closed.
  virtual void on_end(closed_reason why) = 0;
  /// Adds the compression, the last error and the penalty.
  virtual void describe(link_status& to) const = 0;
  /// Its kind's share of an event.
  virtual observe::relaxed_u64& counter_in(observe::per_kind& event) const = 0;

protected:
  ~link_protocol() = default;
};

} // namespace troupe::links
