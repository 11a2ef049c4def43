// The calls about imported copies. Their answers travel encoded in `call_reply::response`.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/consumer_state.hpp"
#include "storage/import/copy_origin.hpp"

namespace troupe::storage {

void fields(auto& io, copy_extent& x) { io(x.created, x.first, x.last, x.messages, x.is_damaged); }
void fields(auto& io, consumer_position& x) { io(x.consumer, x.stream); }
void fields(auto& io, pending_message& x) { io(x.stream, x.consumer, x.time, x.deliveries); }
void fields(auto& io, stored_consumer& x) {
  io(x.name, x.config, x.created, x.state.delivered, x.state.ack_floor, x.state.pending);
}

} // namespace troupe::storage

namespace troupe::jetstream {

inline constexpr std::string_view awaits_copies_text =
    "it was imported, and waits for the copies of the other servers of nats-server's cluster";

/// An imported stream that waits for its other copies.
struct held_copy {
  std::uint64_t id = 0;
  std::string account, name;
  std::int64_t replicas = 1;
  storage::copy_extent extent;
  std::vector<std::string> servers; // of nats-server
  bool is_rescued = false;          // an operator has given up the missing copies
  bool has_heir = false;            // another copy has taken its consumers, and may be held no more

  std::string label() const { return "'" + account + " > " + name + "'"; }
};

/// The answer is a list of all `held_copy` of the receiver.
struct copies_call {};

/// The caller's copy goes on. The answer is a `consumer_page` of the receiver's.
struct consumers_call {
  held_copy heir;
  std::string after; // a consumer's name
};

/// In the order of the names.
struct consumer_page {
  std::vector<storage::stored_consumer> consumers;
  bool has_more = false;
};

void fields(auto& io, held_copy& x) {
  io(x.id, x.account, x.name, x.replicas, x.extent, x.servers, x.is_rescued, x.has_heir);
}
void fields(auto& /*io*/, copies_call& /*x*/) {}
void fields(auto& io, consumers_call& x) { io(x.heir, x.after); }
void fields(auto& io, consumer_page& x) { io(x.consumers, x.has_more); }

} // namespace troupe::jetstream
