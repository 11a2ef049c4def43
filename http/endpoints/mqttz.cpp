#include "http/endpoints/mqttz.hpp"

#include <algorithm>
#include <optional>
#include <span>

#include "http/endpoints/metrics.hpp"
#include "http/render.hpp"
#include "protocol/jetstream/api_time.hpp"

namespace troupe::http {
namespace {

void write_unix_ms(json_writer& w, std::string_view name, std::optional<int64_t> unix_ms) {
  constexpr int64_t ns_per_ms = 1'000'000;
  if (unix_ms)
    w.member(name, to_text(api_time::at(std::clamp<int64_t>(*unix_ms, 0, INT64_MAX / ns_per_ms)
                                        * ns_per_ms)));
}

void write_mqtt_session(json_writer& w, const observe::mqtt_session_line& session) {
  w.begin_object();
  w.member("client_id", session.client_id);
  w.member_if("user", session.user);
  w.member("connected", session.is_connected);
  w.member("subscriptions", session.subscriptions);
  w.member("queued", session.queued);
  w.member("in_flight", session.in_flight);
  write_unix_ms(w, "left", session.left_ms);
  write_unix_ms(w, "expires", session.expires_ms);
  w.end_object();
}

void write_mqtt_account(json_writer& w, const observe::mqtt_account& account) {
  w.begin_object();
  w.member("account", account.name);
  w.member_if("domain", account.domain);
  w.member("connections", account.connections);
  w.member_if("store_state", account.state);
  w.member_if("reason", account.reason);
  w.member_if("retained_in_memory", account.retained_in_memory);
  w.member_if("retained_bytes", account.retained_bytes);
  if (const auto& store = account.store) {
    w.key("store");
    w.begin_object();
    w.member("served_here", account.is_served_here);
    w.member("sessions", store->sessions);
    w.member("connected", store->connected);
    w.member("subscriptions", store->subscriptions);
    w.member("shared_subscriptions", store->shared_groups);
    w.member("messages", store->messages);
    w.end_object();
  }
  w.key("sessions");
  w.begin_array();
  for (const observe::mqtt_session_line& session : account.sessions)
    write_mqtt_session(w, session);
  w.end_array();
  w.end_object();
}

} // namespace

result<observe::mqtt_query> parse_mqttz(const query& params) {
  constexpr uint64_t usual_limit = 100, largest_limit = 10'000;
  const auto limit = params.get_uint64("limit");
  if (!limit) return limit.error();
  return observe::mqtt_query{
      params.get("acc"), params.get("client_id"),
      static_cast<uint32_t>(*limit == 0 ? usual_limit : std::min(*limit, largest_limit))};
}

std::string render_mqttz(const std::vector<observe::mqtt_account>& accounts) {
  return document([&](json_writer& w) {
    w.key("accounts");
    w.begin_array();
    for (const observe::mqtt_account& account : accounts)
      write_mqtt_account(w, account);
    w.end_array();
  });
}

void write_mqtt_metrics(metrics_writer& w, const std::vector<observe::mqtt_account>& accounts) {
  const auto shown = std::span(accounts).first(std::min(accounts.size(), metrics_accounts_max));
  w.family("troupe_mqtt_connections", metric_type::gauge, "MQTT clients of this server.");
  for (const observe::mqtt_account& one : shown)
    w.sample({{"account", one.name}}, one.connections);
  w.family("troupe_mqtt_retained_memory_bytes", metric_type::gauge,
           "Retained messages of an account without JetStream.", "bytes");
  for (const observe::mqtt_account& one : shown)
    if (one.retained_bytes > 0) w.sample({{"account", one.name}}, one.retained_bytes);
  const auto of_stores = [&](std::string_view name, std::string_view help,
                             uint64_t observe::mqtt_store_figures::* figure) {
    w.family(name, metric_type::gauge, help);
    for (const observe::mqtt_account& one : shown)
      if (one.store) w.sample({{"account", one.name}}, (*one.store).*figure);
  };
  using figures = observe::mqtt_store_figures;
  of_stores("troupe_mqtt_sessions", "Stored MQTT sessions.", &figures::sessions);
  of_stores("troupe_mqtt_sessions_connected", "Stored MQTT sessions whose client is there.",
            &figures::connected);
  of_stores("troupe_mqtt_stored_messages", "Messages that an MQTT session has not acknowledged.",
            &figures::messages);
}

} // namespace troupe::http
