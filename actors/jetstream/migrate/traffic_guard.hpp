// Carries out the decisions of a `traffic_core` at the shard of an account: keeps the held
// messages, and publishes them afterwards in their order.
//
// Thread: the shard's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/traffic_core.hpp"
#include "actors/jetstream/stream/held_publishers.hpp"
#include "actors/routing/account.hpp"

namespace troupe::jetstream {

class traffic_guard final : private routing::publish_guard {
public:
  traffic_guard(routing::account_ptr account, reactor& home, client_hub& hub);
  ~traffic_guard();
  traffic_guard(const traffic_guard&) = delete;
  traffic_guard& operator=(const traffic_guard&) = delete;

  const routing::account_ptr& account() const { return account_; }
  routing::shard_actor& shard() const { return account_->shard(home_.index()); }
  traffic_core& core() { return core_; }

  /// Outside of matches. `has_moved`: the readers that wait at nats-server are to ask again.
  void release(bool has_moved);

private:
  struct held_message {
    std::string subject, reply, payload, stream_subject;
    std::int32_t header_bytes = -1;
    routing::producer_ref producer;
    bool wants_untaken = false, by_service = false;
  };

  bool takes(const routing::message& m) override;

  const routing::account_ptr account_;
  reactor& home_;
  traffic_core core_;
  std::vector<held_message> held_;
  std::size_t held_bytes_ = 0, dropped_ = 0;
  held_publishers publishers_;
};

} // namespace troupe::jetstream
