// A `gateway_core` of the cluster "west" without a socket. Every call on its port is recorded.
#pragma once

#include <string>
#include <string_view>

#include "actors/gateway/gateway_core.hpp"
#include "actors/gateway/gateway_filter.hpp"

namespace troupe::gateway {

struct scripted_gateway final : gateway_port {
  explicit scripted_gateway(bool outbound)
      : core(*this, settings,
             outbound ? std::optional(dial_target{"east", {"east:1", "u", "p"}}) : std::nullopt) {
    self.gateway = "west";
    core.start(self, {});
  }

  void feed(std::string_view bytes, nanos now = {}) {
    unread += bytes;
    unread.erase(0, core.on_bytes(unread, now));
  }

  void write(std::string_view bytes) override { written += bytes; }
  void close(closed_reason reason) override { closed = reason; }
  login_verdict authorize(const peer_connect& who) override {
    logged_in = who.pass == "p";
    return logged_in ? verdict : login_verdict::refused;
  }
  bool accepts_cluster(const std::string& name) override { return name == "east"; }
  void on_introduction(const peer_info& who) override {
    filter.emplace(!who.gateway_interest_only);
    core.admit(self);
  }
  void on_news(const peer_info& info) override { news += info.gateway + ';'; }
  void on_pong() override {}
  void on_interest(const peer_op& told) override {
    peer_op change = told;
    if (!filter->takes_interest(change)) return;
    (interest += change.kind == peer_op_kind::subscribe ? '+' : '-') += change.subject;
  }
  void on_message(const peer_op& message) override {
    messages.append(message.subject).append("=").append(message.payload);
  }
  void log_error(std::string_view) override {}

  links::link_settings settings;
  gateway_core core;
  std::optional<outbound_filter> filter;
  peer_info self;
  login_verdict verdict = login_verdict::accepted; // for the right password
  bool logged_in = false;
  std::string unread, written, news, interest, messages;
  std::optional<closed_reason> closed;
};

} // namespace troupe::gateway
