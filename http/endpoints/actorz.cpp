#include "http/endpoints/actorz.hpp"

#include <algorithm>
#include <cmath>

#include "http/endpoints/metrics.hpp"
#include "http/endpoints/raft_groups.hpp"
#include "http/render.hpp"

namespace troupe::http {

namespace {

/// Returns the `limit` elements with the largest keys, in falling order.
template <class Range, class Key>
auto largest_of(const Range& all, size_t limit, Key key) {
  std::vector<const typename Range::value_type*> out;
  out.reserve(all.size());
  for (const auto& one : all)
    out.push_back(&one);
  std::ranges::sort(out, [&](auto* a, auto* b) { return key(*a) > key(*b); });
  out.resize(std::min(out.size(), limit));
  return out;
}

void write_share(json_writer& w, double share) { w.member("share", std::round(share * 1e5) / 1e5); }

void write_actor_names(json_writer& w, const observe::actor_facts& facts) {
  w.member("kind", facts.kind);
  w.member("name", facts.name);
  w.member_if("account", facts.account);
}

void write_actor(json_writer& w, const observe::actor_snapshot& a,
                 const observe::busy_snapshot& busy) {
  w.begin_object();
  w.member("kind", a.kind);
  w.member("name", a.name);
  w.member("state", a.state);
  if (a.reactor) w.member("reactor", uint64_t{*a.reactor});
  w.member("mailbox_depth", a.mailbox_depth);
  w.member("restarts", a.restarts);
  w.member_if("last_error", a.last_error);
  w.member("uptime", format_uptime(a.uptime));
  if (a.longest_turn) w.member("longest_turn", format_span(*a.longest_turn));
  for (size_t i = 0; a.longest_turn && i < busy.reactors.size(); ++i)
    if (a.name == "reactor " + std::to_string(i)) write_turn_actor(w, busy.reactors[i].longest);
  if (a.lane) {
    w.member("jobs", a.lane->running);
    w.member("failures", a.lane->failed + a.lane->refused);
    w.member_if("oldest_job", a.lane->oldest_job);
    if (a.lane->running > 0) w.member("oldest_job_age", format_span(a.lane->oldest_age));
  }
  if (a.link) {
    w.member_if("rid", a.link->rid);
    w.member("rtt", format_rtt(a.link->rtt));
    w.member("pending_bytes", a.link->pending_bytes);
  }
  if (!a.children.empty()) {
    w.key("children");
    w.begin_array();
    for (auto& child : a.children)
      write_actor(w, child, busy);
    w.end_array();
  }
  w.end_object();
}

} // namespace

void write_busy(json_writer& w, const observe::busy_snapshot& busy) {
  constexpr size_t max_rows = 100;
  double share = 0;
  for (const auto& reactor : busy.reactors)
    share += reactor.share;
  w.key("busy");
  w.begin_object();
  write_share(w, share);
  w.key("actors");
  w.begin_array();
  for (const auto* one :
       largest_of(busy.actors, max_rows, [](auto& a) { return a.recent.share; })) {
    w.begin_object();
    write_actor_names(w, one->facts);
    w.member("reactor", uint64_t{one->reactor});
    write_share(w, one->recent.share);
    w.member("msgs_per_second", std::round(one->recent.msgs_per_second));
    w.member("queued_msgs", one->facts.queued_msgs);
    w.member("queued_bytes", one->facts.queued_bytes);
    w.end_object();
  }
  w.end_array();
  w.key("accounts");
  w.begin_array();
  for (const auto* one :
       largest_of(busy.accounts, max_rows, [](auto& a) { return a.second.share; })) {
    if (one->second.share == 0) break;
    w.begin_object();
    w.member("account", one->first);
    write_share(w, one->second.share);
    w.end_object();
  }
  w.end_array();
  w.end_object();
}

void write_turn_actor(json_writer& w, const observe::busy_snapshot::turn& turn) {
  if (turn.took.count() == 0) return;
  w.key("longest_turn_actor");
  w.begin_object();
  write_actor_names(w, turn.actor);
  w.end_object();
}

void write_busy_metrics(metrics_writer& w, const observe::busy_snapshot& busy) {
  using in_seconds = std::chrono::duration<double>;
  w.family("troupe_reactor_busy_seconds", metric_type::counter, "Time of the reactor's turns.",
           "seconds");
  for (size_t i = 0; i < busy.reactors.size(); ++i)
    w.sample({{"reactor", std::to_string(i)}}, in_seconds(busy.reactors[i].total).count());
  w.family("troupe_account_busy_seconds", metric_type::counter,
           "Time of the reactors that the account's actors have taken, by samples.", "seconds");
  for (const auto* one :
       largest_of(busy.accounts, metrics_accounts_max, [](auto& a) { return a.second.total; }))
    w.sample({{"account", one->first}}, in_seconds(one->second.total).count());
}

std::string render_actorz(const observe::actor_snapshot& root, const observe::busy_snapshot& busy,
                          const observe::jetstream_snapshot* streams, const std::string& server_id,
                          wall_time now) {
  return document([&](json_writer& w) {
    w.member("server_id", server_id);
    w.member("now", format_time(now));
    w.key("root");
    write_actor(w, root, busy);
    write_busy(w, busy);
    if (streams != nullptr) write_raft_summary(w, *streams);
  });
}

} // namespace troupe::http
