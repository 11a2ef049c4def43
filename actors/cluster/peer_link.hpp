// A route as `peer_shard` and `peer_places` use it: its core, and a way to send messages.
//
// `route_link` implements it on a socket, the simulation on an event queue.
#pragma once

#include <string_view>

#include "actors/cluster/route_core.hpp"
#include "actors/routing/message.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/peer/pace_signal.hpp"

namespace troupe::cluster {

// Ids of producers behind a route have its number in them.
inline constexpr uint64_t most_links = 0x7fffffff;
/// The route that such an id names.
inline link_id link_of_producer(client_id id) { return link_id{value(id) >> 32 & most_links}; }

class peer_link : public route_port {
public:
  /// False: too much waits for the peer, and the message is dropped. `from` may be held back.
  virtual bool send_message(const peer_message& line, std::string_view payload,
                            const routing::producer_ref& from) = 0;
  /// Reads no more until the reactor there has caught up.
  virtual void pause_for(reactor_index target) = 0;
  void end(closed_reason why, std::string_view err) { core_.end(why, err); }

  /// Holds the payload of the message that is being delivered; nullptr: it has to be copied.
  buffer* reading_from() const { return reading_from_; }
  /// Stands for the peer's publishers of this subject when a consumer holds them back.
  client_id producer_of(std::string_view subject) const {
    return client_id{routing::remote_producer | (static_cast<uint64_t>(id_) & most_links) << 32
                     | flow_of(subject)};
  }
  /// How traces name the other server.
  routing::trace_peer trace_peer() const { return {static_cast<uint64_t>(id_), core_.peer_name()}; }
  route_core& core() { return core_; }
  const route_core& core() const { return core_; }
  link_id id() const { return id_; }

protected:
  peer_link(link_id id, const route_settings& settings) : id_(id), core_(*this, settings) {}
  ~peer_link() = default;

  const link_id id_;
  route_core core_;
  buffer* reading_from_ = nullptr; // while the bytes of a block are read
};

} // namespace troupe::cluster
