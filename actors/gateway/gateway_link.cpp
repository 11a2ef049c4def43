#include "actors/gateway/gateway_link.hpp"

#include <utility>

#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::gateway {

gateway_link::gateway_link(gateway_owner& owner, links::link_directory& directory,
                           gateway_link_parts parts)
    : link_socket(directory, std::move(parts.socket), std::move(parts.host), *parts.settings),
      owner_(owner), id_(parts.id), kept_settings_(std::move(parts.settings)),
      core_(*this, *kept_settings_, std::move(parts.target)) {}

void gateway_link::authorized(bool accepted) {
  contained([&] {
    core_.authorized(accepted);
    resume();
  });
}

void gateway_link::admit() {
  core_.admit(owner_.mesh().self());
  const peer_info& remote = core_.remote();
  const bool outbound = core_.is_outbound();
  links::link_role role;
  role.kind = outbound ? links::link_kind::outbound_gateway : links::link_kind::inbound_gateway;
  role.id = static_cast<uint64_t>(id_);
  role.name = remote.server_name.empty() ? remote.server_id : remote.server_name;
  role.cluster = remote.gateway;
  role.is_troupe = remote.go.starts_with(troupe_runtime);
  role.traces = remote.proto >= trace_protocol;
  role.headers = remote.headers;
  role.is_optimistic = is_restricted_ = core_.optimistic().has_value();
  directory_.add(*this, std::move(role));
  log::info("{} - {} {} ({}) registered", log_prefix(),
            outbound ? "Outbound gateway connection to" : "Inbound gateway connection from",
            go_quote(remote.gateway), remote.server_id);
}

/// A link without a measurement must not pass for the nearest.
nanos gateway_link::round_trip() const {
  return core_.round_trip() == nanos::zero() ? std::chrono::hours(1) : core_.round_trip();
}

bool gateway_link::may_send(std::string_view account, std::string_view subject,
                            std::string_view queue) {
  const std::optional<optimistic_interest>& interest = core_.optimistic();
  return !queue.empty() || !interest || interest->wants(account, subject);
}

void gateway_link::on_introduction(const peer_info& who) {
  owner_.mesh().on_introduction(id_, who, home_.now());
  owner_.arm();
}

void gateway_link::on_news(const peer_info& info) {
  owner_.mesh().on_news(id_, info, home_.now());
  owner_.arm();
}

void gateway_link::on_interest(const peer_op& change) {
  note_activity();
  directory_.on_interest(*this, change);
}

void gateway_link::on_message(const peer_op& message) {
  if (note_message(message)) directory_.on_message(*this, message);
}

void gateway_link::run_elsewhere(std::function<void()> step) {
  owner_.run_elsewhere(id_, std::move(step));
}

void gateway_link::on_stage_failure(const std::string& why) {
  log_error("TLS gateway handshake error: " + why);
}

void gateway_link::on_slow_consumer() {
  directory_.context().counters->slow_consumers.gateways.add(1);
}

std::string gateway_link::log_prefix() const {
  return host() + " - gid:" + std::to_string(static_cast<uint64_t>(id_));
}

void gateway_link::log_error(std::string_view text) {
  last_error_ = text;
  // The socket's advice on TLS is worded for routes.
  if (const size_t at = last_error_.find("cluster { tls }"); at != std::string::npos)
    last_error_.replace(at, std::string_view("cluster").size(), "gateway");
  log::error("{} - {}", log_prefix(), last_error_);
}

void gateway_link::on_end(closed_reason why) {
  log::info("{} - Gateway connection closed: {}", log_prefix(), to_text(why));
  if (why == closed_reason::stale_connection)
    directory_.context().counters->stale_connections.gateways.add(1);
  if (last_error_.empty()) last_error_ = to_text(why);
  owner_.mesh().on_closed(id_, last_error_, home_.now());
  owner_.on_end(id_);
}

} // namespace troupe::gateway
