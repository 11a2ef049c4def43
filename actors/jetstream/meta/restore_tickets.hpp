// The restores that this node runs. It has the meta leader end each reservation that names this
// node and has no open ticket: after a failure, a restart, or a call whose outcome was unknown.
// It reserves again for a restore that runs without, as after a lost route, and notes a refusal
// in its ticket.
//
// Part of the meta actor.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "actors/jetstream/meta/api_router.hpp"

namespace troupe::jetstream {

class restore_tickets {
public:
  restore_tickets(const meta_context& context, const api_router& router, call_port& calls)
      : context_(context), router_(router), calls_(calls) {}

  /// Before the call that reserves.
  std::shared_ptr<restore_ticket> open(std::uint64_t id);
  /// The leader has accepted that call.
  void on_granted(const change_call& call) { open_.at(call.restore).granted = call; }
  /// Call it now and then.
  void survey();
  /// `then` follows the leader's reply.
  void report_ended(const call_port::on_reply& then);

private:
  struct open_restore {
    std::weak_ptr<restore_ticket> ticket;
    std::optional<change_call> granted;
    nanos renew_at{};
  };
  static constexpr std::chrono::seconds timeout{2};

  void on_renewal(std::uint64_t id, const call_reply& reply);

  const meta_context& context_;
  const api_router& router_;
  call_port& calls_;
  std::map<std::uint64_t, open_restore> open_;
};

} // namespace troupe::jetstream
