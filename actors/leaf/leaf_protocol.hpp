// The actor of a leaf connection: joins its `leaf_core` to the connection, and to the `leaf_actor`
// by messages.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/leaf/leaf_login.hpp"
#include "actors/leaf/leaf_messages.hpp"
#include "actors/leaf/leaf_opening.hpp"
#include "actors/links/core_protocol.hpp"
#include "actors/links/link_actor.hpp"

namespace troupe::leaf {

/// How a remote was reached.
struct leaf_dial {
  const remote_rules* remote = nullptr; // within the connection's rules
  leaf_url url;
  std::vector<std::string> names; // as for `make_tls_client_transport`
  remote_login login;
};

/// As the log lines of a leaf connection begin.
std::string label_of(link_id id, const peer_address& address, bool is_websocket);

class leaf_protocol final : public links::core_protocol<leaf_protocol>, private leaf_port {
public:
  struct parts {
    leaf_events supervisor;
    leaf_rules_ptr rules;
    leaf_info_ptr self;
    leaf_opening* stages = nullptr;  // the connection's transport, until it is open
    std::unique_ptr<leaf_dial> dial; // nullptr: accepted. Kept until CONNECT is sent
  };

  leaf_protocol(links::link_connection& connection, parts own);

  void on(const leaf_admission_ptr& terms);
  void on(const leaf_change& change) {
    std::visit([this](const auto& one) { apply(one); }, change);
  }

private:
  friend core_protocol;

  // link_protocol
  void start() override;
  void on_open() override;
  bool is_opening_tls() const override { return parts_.stages->is_in_tls(); }
  void on_stage_failure(const std::string& why) override;
  nanos deadline() const override {
    return std::min({core_.deadline(), tls_delay_ends_, opening_deadline()});
  }
  void on_deadline(nanos at) override;
  void on_output(const links::output_facts& facts) override;
  void log_error(std::string_view text) override;
  void on_end(closed_reason why) override;
  void describe(links::link_status& to) const override;
  observe::relaxed_u64& counter_in(observe::per_kind& event) const override { return event.leafs; }

  // leaf_port
  void send(std::string_view bytes) override { connection().send(bytes); }
  void answer_ping() override { connection().answer_ping(); }
  void close(closed_reason reason) override { connection().close(reason); }
  void compress(compression_mode how) override;
  leaf_info own_info() override;
  void sign(leaf_connect& login, std::string_view nonce) override;
  void authorize(const leaf_connect& who) override;
  void welcomed() override;
  void news(const leaf_info& info) override;
  void permissions_changed() override { connection().restrict(filter()); }
  void probe_answered(int32_t number) override { connection().take_probe_answer(number); }
  void change_interest(const peer_op& change) override { connection().take_interest(change); }
  void deliver(const peer_op& message) override;
  void check_consumer_call(const peer_op& message, bool is_in_block);
  void bind_and_take(const peer_op& message, bool is_in_block);

  void apply(const leaf_limits& limits);
  void apply(const leaf_widening& wider) { core_.widen(wider.user); }
  void apply(const leaf_renewal& renewal);
  void apply(const leaf_info_ptr& self);
  void apply(const leaf_loop_found& loop) { core_.end_loop(loop.account); }

  nanos opening_deadline() const {
    return parts_.stages != nullptr ? parts_.stages->deadline() : nanos::max();
  }
  websocket_stage* websocket() const { return connection().stages()->websocket(); }
  bool is_websocket() const { return websocket() != nullptr; }
  std::string label() const override {
    return label_of(connection().id(), connection().address(), is_websocket());
  }
  links::socket_settings socket_limits() const;
  links::filter_maker filter() const;
  void avoid_double_compression();
  void report_verdict() const;

  parts parts_;
  const bool is_dialed_;
  bool is_of_system_ = false;
  leaf_core core_;
  nanos tls_delay_ends_ = nanos::max();
  s2_stage* s2_below_websocket_ = nullptr;
  std::string dialed_address_, nonce_, last_error_;
  uint64_t errors_ = 0;
};

using leaf_link_actor = links::link_actor<leaf_protocol, leaf_admission_ptr, leaf_change>;

} // namespace troupe::leaf
