#include "http/endpoints/stream_supervision.hpp"

#include "actors/observe/cold_snapshot.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/api_error.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace troupe::http {
namespace {

using observe::health_error;

/// Empty if it is healthy. Each text begins as nats-server's does.
std::string meta_fault(const observe::meta_snapshot& meta) {
  if (!meta.failure.empty()) return "JetStream meta layer is not running: " + meta.failure;
  if (meta.counts_as_current) return "";
  if (meta.leader_id.empty())
    return "JetStream has not established contact with a meta leader"
           + (meta.awaited.empty() ? "" : ": it waits for " + meta.awaited);
  if (!meta.is_voter || !meta.is_current) return "JetStream is not current with the meta leader";
  return meta.has_applied_catalog ? "" : "JetStream is still recovering meta layer";
}

std::string stream_fault(const observe::stream_status& s, bool is_named) {
  if (!s.offline.empty()) return "could not be recovered: " + s.offline;
  if (!s.write_error.empty()) return "write error: " + s.write_error;
  if (s.is_in_transit && !is_named) return "";
  return s.replica_trouble.empty() ? "" : "is not current: " + s.replica_trouble;
}

/// Files of a later release count only if the request names their stream: a probe would take all
/// its servers out of service. Such a stream in memory counts: further restarts would lose it.
std::vector<health_error> broken_streams(const health_request& r,
                                         const observe::jetstream_snapshot& all) {
  std::vector<health_error> errors;
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_status& s : account.statuses)
      if (const std::string why = stream_fault(s, r.stream == s.name);
          !why.empty() && (!s.awaits_release || r.stream == s.name))
        errors.push_back({"STREAM", account.name, s.name, "",
                          "JetStream stream '" + account.name + " > " + s.name + "' " + why});
  return errors;
}

std::optional<health_error> missing_asset(const health_request& r,
                                          const observe::jetstream_snapshot& all) {
  if (r.account.empty()) return std::nullopt;
  const std::string account = go_quote(r.account), stream = go_quote(r.stream);
  if (all.accounts.empty())
    return health_error{"ACCOUNT", r.account, "", "",
                        "JetStream account " + account + " not found"};
  if (!r.stream.empty() && all.accounts.front().statuses.empty())
    return health_error{"STREAM", r.account, r.stream, "",
                        "JetStream stream " + stream + " not found on account " + account};
  if (r.consumer.empty()) return std::nullopt;
  for (const observe::stream_snapshot& s : all.accounts.front().streams)
    if (std::ranges::any_of(s.consumers, [&](const auto& c) { return c.name == r.consumer; }))
      return std::nullopt;
  return health_error{"CONSUMER", r.account, r.stream, r.consumer,
                      "JetStream consumer " + go_quote(r.consumer) + " not found for stream "
                          + stream + " on account " + account};
}

observe::actor_snapshot actor_of_stream(const std::string& account,
                                        const observe::stream_status& s) {
  observe::actor_snapshot out;
  out.kind = "stream";
  out.name = account + " > " + s.name;
  const std::string& trouble = s.offline.empty() ? s.write_error : s.offline;
  out.state = trouble.empty() ? "running" : "failed";
  out.last_error = trouble.empty() ? s.last_error : trouble;
  out.restarts = s.restarts;
  out.uptime = s.uptime;
  return out;
}

observe::actor_snapshot actor_of_meta(const observe::meta_snapshot& meta) {
  observe::actor_snapshot out;
  out.kind = "meta";
  out.name = "member of the meta group";
  out.state = meta.is_offline ? "failed" : meta.failure.empty() ? "running" : "restarting";
  out.restarts = meta.restarted.restarts;
  out.last_error = meta.failure.empty() ? meta.restarted.last_error : meta.failure;
  return out;
}

void add_consumer_actors(observe::actor_snapshot& stream, const observe::stream_snapshot& of) {
  const auto add = [&](const std::string& name) -> observe::actor_snapshot& {
    observe::actor_snapshot& out = stream.children.emplace_back();
    out.kind = "consumer";
    out.name = name;
    if (const auto at = of.restarted_consumers.find(name); at != of.restarted_consumers.end()) {
      out.restarts = at->second.restarts;
      out.last_error = at->second.last_error;
    }
    return out;
  };
  for (const auto& [name, reason] : of.offline_consumers) {
    observe::actor_snapshot& out = add(name);
    out.state = "failed";
    out.last_error = reason;
  }
  for (const consumer_info& c : of.consumers) {
    observe::actor_snapshot& out = add(c.name);
    out.state = c.paused ? "paused" : "running";
    const observe::nanoseconds age{c.ts.unix_ns() - std::max<int64_t>(c.created.unix_ns(), 0)};
    out.uptime = std::clamp(age, {}, stream.uptime);
  }
}

} // namespace

void add_stream_health(observe::health_snapshot& health, const health_request& request,
                       const result<observe::jetstream_snapshot_ptr>& found) {
  if (found && !*found) return;
  std::vector<health_error> errors;
  if (!found) {
    errors.push_back({"JETSTREAM", "", "", "", found.error().context});
  } else if ((*found)->is_clustered()) {
    const std::string why = meta_fault(*(*found)->meta);
    if (!why.empty()) errors.push_back({"JETSTREAM", "", "", "", why});
    else if (request.js_meta_only) return;
  }
  if (errors.empty()) errors = broken_streams(request, **found);
  const auto missing = errors.empty() ? missing_asset(request, **found) : std::nullopt;
  if (missing) errors.push_back(*missing);
  if (errors.empty()) return;
  health.status_code = missing ? 404 : 503;
  health.status = request.details ? "error" : "unavailable";
  if (request.details) health.errors.insert(health.errors.end(), errors.begin(), errors.end());
  else health.error = errors.front().error;
}

void add_removal_health(observe::health_snapshot& health, const health_request& request) {
  add_stream_health(health, request,
                    error{errc::unavailable, to_text(make_api_error(api_errc::not_enabled))});
}

observe::actor_snapshot stream_actors(const observe::jetstream_snapshot& all) {
  observe::actor_snapshot manager;
  manager.kind = "jetstream";
  manager.name = "manager of streams";
  manager.state = "running";
  manager.mailbox_depth = all.api.inflight;
  manager.uptime = all.uptime;
  for (const observe::jetstream_account_snapshot& account : all.accounts) {
    auto reported = account.streams.begin();
    for (const observe::stream_status& status : account.statuses) {
      manager.children.push_back(actor_of_stream(account.name, status));
      if (reported == account.streams.end() || reported->info.config.name != status.name) continue;
      if (!reported->is_follower()) add_consumer_actors(manager.children.back(), *reported);
      ++reported;
    }
  }
  if (all.is_clustered())
    manager.children.emplace_back(actor_of_meta(*all.meta)).uptime = all.uptime;
  if (all.cold) {
    observe::actor_snapshot& cold = manager.children.emplace_back();
    cold.kind = "cold";
    cold.name = "claims of the cold store";
    cold.state = "running";
    cold.restarts = all.cold->actor_restarts;
    cold.last_error = all.cold->actor_error;
    cold.uptime = all.uptime;
  }
  return manager;
}

} // namespace troupe::http
