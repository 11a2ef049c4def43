#include "http/status/status_metrics.hpp"

#include <algorithm>
#include <array>
#include <span>

#include "http/status/lane_status.hpp"
#include "protocol/client/error_text.hpp"

namespace troupe::http {
namespace {

constexpr size_t metrics_links_max = 1000;

void write_sync_metrics(metrics_writer& w, const storage::sync_figures& syncs) {
  std::array<double, storage::sync_figures::bounds_us.size()> bounds{};
  std::ranges::transform(storage::sync_figures::bounds_us, bounds.begin(),
                         [](int64_t us) { return static_cast<double>(us) / 1e6; });
  w.family("troupe_jetstream_sync_duration_seconds", metric_type::histogram,
           "Time of each sync of a file of the store.", "seconds");
  w.histogram(bounds, syncs.at_most, syncs.all.count,
              std::chrono::duration<double>(syncs.all.time).count());
}

/// Each category starts at 0, since rate() does not see the first sample of a series.
void write_incident_metrics(metrics_writer& w, const observe::incident_table& incidents) {
  using event = observe::incident_kind;
  using enum closed_reason;
  const auto samples = [&](event kind, const char* label,
                           std::initializer_list<std::string_view> categories) {
    auto totals = incidents[kind].totals;
    for (const std::string_view category : categories)
      totals.try_emplace(std::string(category));
    for (const auto& [category, count] : totals)
      w.sample({{label, category}}, count);
  };
  w.family("troupe_clients_refused", metric_type::counter,
           "Clients closed for a failed login, a failed TLS handshake or a connection limit.");
  samples(event::login_failed, "reason",
          {to_text(authentication_timeout), to_text(authentication_failure),
           to_text(authentication_expired), to_text(missing_account), to_text(credentials_revoked),
           to_text(proxy_not_trusted), to_text(proxy_required)});
  samples(event::tls_failed, "reason", {to_text(tls_handshake_failure)});
  samples(event::connection_limit, "reason",
          {to_text(max_connections_exceeded), to_text(max_account_connections_exceeded)});
  w.family("troupe_lines_refused", metric_type::counter,
           "Messages and subscriptions that would have broken a protocol line.");
  samples(event::line_refused, "part",
          {"account", "headers", "length", "origin", "queue", "reply", "subject"});
  w.family("troupe_mqtt_left_out", metric_type::counter,
           "Deliveries, headers, retained messages and sessions that MQTT clients did not get.");
  samples(
      event::mqtt_left_out, "cause",
      {"header", "no topic", "qos 2", "retained", "session", "subscription", "too large", "will"});
  w.family("troupe_mqtt_store_troubles", metric_type::counter,
           "Refusals, losses and waits of MQTT's session store and retained messages.");
  samples(event::mqtt_store, "cause",
          {"away", "damaged", "ended", "failure", "filters", "full", "import", "lost", "overrun",
           "response", "retained", "share", "will", "withheld"});
}

void write_process_metrics(metrics_writer& w, const process_facts& p) {
  constexpr auto gauge = metric_type::gauge;
  w.family("troupe_open_fds", gauge, "Open file descriptors.");
  w.sample(p.descriptors);
  w.family("troupe_max_fds", gauge, "Limit of open file descriptors.");
  w.sample(p.descriptors_max);
  w.family("troupe_log_lines_lost", metric_type::counter, "Log lines that were not written.");
  w.sample(p.log_lines_lost);
  w.family("troupe_certificate_expiry_time_seconds", gauge,
           "When the first certificate of the file expires, Unix time.", "seconds");
  for (const certificate_facts& c : p.certificates)
    w.sample({{"use", c.use}, {"file", c.file}}, c.not_after.time_since_epoch().count());
  write_incident_metrics(w, p.incidents);
  if (p.disk_bytes == 0) return;
  w.family("troupe_jetstream_disk_free_bytes", gauge, "Free space on the disk of the store.",
           "bytes");
  w.sample(p.disk_free_bytes);
  w.family("troupe_jetstream_disk_size_bytes", gauge, "Size of the disk of the store.", "bytes");
  w.sample(p.disk_bytes);
  write_sync_metrics(w, p.syncs);
  w.family("troupe_jetstream_acks_dropped", metric_type::counter,
           "Acks dropped while they waited for the disk.");
  const auto& dropped = p.incidents[observe::incident_kind::acks_dropped].totals;
  w.sample(dropped.empty() ? 0 : dropped.begin()->second);
}

void write_backup_metrics(metrics_writer& w, const survey& of) {
  const std::optional<uint64_t>& began = of.process.last_backup;
  if (!began && of.process.disk_bytes == 0) return;
  w.family("troupe_jetstream_backup_time_seconds", metric_type::gauge,
           "Start of the last good backup through this server, Unix time; 0: all have failed.",
           "seconds");
  if (began) w.sample({{"cluster_name", of.cluster_name}}, *began);
  w.family("troupe_jetstream_backup_age_seconds", metric_type::gauge,
           "Time since the start of the last good backup through this server.", "seconds");
  if (!began || *began == 0) return;
  const auto now = std::chrono::floor<std::chrono::seconds>(of.at.time_since_epoch()).count();
  w.sample({{"cluster_name", of.cluster_name}},
           std::max<int64_t>(now - static_cast<int64_t>(*began), 0));
}

void write_link_metrics(metrics_writer& w, std::span<const link_state> links) {
  const auto samples = [&](auto value) {
    for (const link_state& l : links.first(std::min(links.size(), metrics_links_max)))
      w.sample({{"kind", l.kind}, {"peer", l.peer}, {"account", l.account}}, value(l));
  };
  const auto family = [&](std::string_view name, metric_type type, const char* help,
                          uint64_t link_state::* member) {
    w.family(name, type, help, name.ends_with("_bytes") ? "bytes" : "");
    samples([&](const link_state& l) { return l.*member; });
  };
  constexpr auto gauge = metric_type::gauge, counter = metric_type::counter;
  w.family("troupe_link_up", gauge, "1 if the route, leaf node or gateway is connected.");
  samples([](const link_state& l) { return l.connections > 0 ? 1 : 0; });
  w.family("troupe_link_round_trip_seconds", gauge, "Longest round trip of its connections.",
           "seconds");
  samples([](const link_state& l) { return std::chrono::duration<double>(l.rtt).count(); });
  family("troupe_link_losses", counter, "Connections to the peer that were lost.",
         &link_state::losses);
  family("troupe_link_pending_bytes", gauge, "Bytes that wait for the peer.",
         &link_state::pending_bytes);
  family("troupe_link_received_messages", counter, "Messages from the peer.", &link_state::in_msgs);
  family("troupe_link_received_bytes", counter, "Payload and headers from the peer.",
         &link_state::in_bytes);
  family("troupe_link_sent_messages", counter, "Messages to the peer.", &link_state::out_msgs);
  family("troupe_link_sent_bytes", counter, "Payload and headers to the peer.",
         &link_state::out_bytes);
}

} // namespace

void write_status_metrics(metrics_writer& w, const node_status& status) {
  std::array<uint64_t, problem_kind_count> counts{};
  for (const problem& p : status.problems)
    ++counts[static_cast<size_t>(p.kind)];
  w.family("troupe_problems", metric_type::gauge, "Current problems, as /statusz lists them.");
  for (size_t i = 0; i < counts.size(); ++i)
    w.sample({{"kind", problem_kinds[i].name}, {"severity", problem_kinds[i].severity}}, counts[i]);
  write_process_metrics(w, status.evidence.process);
  write_lane_metrics(w, status.evidence.process.lanes);
  write_backup_metrics(w, status.evidence);
  write_link_metrics(w, status.evidence.links);
}

} // namespace troupe::http
