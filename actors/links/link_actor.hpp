// One route, leaf connection or gateway connection as an actor: a `link_connection` and the
// `link_protocol` of its kind.
//
// Pinned to the reactor that had the fewest links of its kind when it started. Its supervisor
// monitors it and touches no socket. A slow, stale or failed link exits with its `closed_reason`.
#pragma once

#include <utility>

#include "actors/links/link_connection.hpp"
#include "actors/reactor/pinned_actor.hpp"

namespace troupe::links {

/// `Orders`: the messages of this kind of link.
template <class... Orders>
using link_handle =
    output_handle::extend<caf::reacts_to<handshake_stepped>, caf::reacts_to<supervisor_ready>,
                          caf::reacts_to<close_link>, caf::reacts_to<link_complaint>,
                          caf::replies_to<status_query>::with<link_status_ptr>,
                          caf::reacts_to<Orders>...>;

/// `Protocol` is a `link_protocol` with a type `parts`, and a method `on` for each order.
template <class Protocol, class... Orders>
class link_actor final : public pinned<typename link_handle<Orders...>::base> {
public:
  using handle = link_handle<Orders...>;
  using parts = typename Protocol::parts;
  using behavior_type = typename handle::behavior_type;

  link_actor(caf::actor_config& cfg, connection_parts connection, parts own)
      : pinned<typename handle::base>(cfg), connection_(*this, this->home(), std::move(connection)),
        protocol_(connection_, std::move(own)) {
    connection_.speak(protocol_);
  }

  const char* name() const override { return "link"; }
  std::string fault_label() { return connection_.status()->is_open ? protocol().label() : ""; }
  void describe_load(observe::actor_facts& facts) override { connection_.describe_load(facts); }
  void inject_failure() {
    connection_.handle([] { throw injected_failure(); });
  }

protected:
  behavior_type make_behavior() override {
    connection_.handle([this] { protocol().start(); });
    return {
        [this](const link_output_ptr& output) { connection_.take_output(*output, output->bytes); },
        [this](const handshake_stepped&) {
          connection_.handle([this] { connection_.step_done(); });
        },
        [this](const supervisor_ready&) {
          connection_.handle([this] { connection_.on_supervisor_ready(); });
        },
        [this](const close_link& order) { connection_.handle([&] { connection_.drain(order); }); },
        [this](const link_complaint& fault) {
          connection_.handle([&] { protocol().log_error(fault.text); });
        },
        [this](const status_query&) { return connection_.status(); },
        handler_of<Orders>()...,
    };
  }

  void on_exit() override { connection_.release(); }

private:
  link_protocol& protocol() { return protocol_; }
  template <class Order>
  auto handler_of() {
    return [this](const Order& order) { connection_.handle([&] { protocol_.on(order); }); };
  }

  link_connection connection_;
  Protocol protocol_;
};

} // namespace troupe::links
