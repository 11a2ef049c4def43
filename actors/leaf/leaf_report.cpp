#include "actors/leaf/leaf_report.hpp"

namespace troupe::leaf {

observe::leaf_link_snapshot snapshot_of(const leaf_link& link) {
  const leaf_peer& peer = link.core().peer();
  const observe::wall_time epoch = observe::wall_now() - steady_now();
  observe::leaf_link_snapshot out;
  out.rid = link.id();
  out.remote_id = peer.id;
  out.remote_name = peer.name;
  out.remote_cluster = peer.cluster;
  out.spoke = peer.is_hub;
  out.isolated = peer.isolated;
  out.dialed = out.configured = link.is_dialed();
  out.websocket = link.is_websocket();
  out.ip = link.host();
  out.port = link.origin().address.port;
  out.start = epoch + link.opened();
  out.last_activity = epoch + link.last_activity();
  out.rtt = link.core().round_trip();
  out.pending_bytes = static_cast<int64_t>(link.pending());
  out.in_msgs = link.traffic().in_msgs;
  out.out_msgs = link.traffic().out_msgs;
  out.in_bytes = link.traffic().in_bytes;
  out.out_bytes = link.traffic().out_bytes;
  out.dropped_msgs = link.dropped();
  out.account = link.membership.account ? link.membership.account->name() : routing::global_account;
  out.proxy_key = link.membership.proxy_key;
  out.compression = to_text(link.core().compression());
  out.subscriptions = link.subscriptions();
  out.last_error = link.last_error();
  return out;
}

observe::connection_snapshot as_connection(const leaf_link& link) {
  const observe::leaf_link_snapshot from = snapshot_of(link);
  observe::connection_snapshot out;
  out.cid = from.rid;
  out.kind = "Leafnode";
  out.type.clear();
  out.ip = from.ip;
  out.port = from.port;
  out.start = from.start;
  out.last_activity = from.last_activity;
  out.rtt = from.rtt;
  out.in_msgs = static_cast<int64_t>(from.in_msgs);
  out.out_msgs = static_cast<int64_t>(from.out_msgs);
  out.in_bytes = static_cast<int64_t>(from.in_bytes);
  out.out_bytes = static_cast<int64_t>(from.out_bytes);
  out.name = from.remote_name;
  out.version = link.core().peer().version;
  out.account = from.account;
  out.authorized_user = link.membership.shown_user;
  if (const user_rules_ptr& user = link.membership.user; user && !user->nkey.empty()) {
    out.issuer_key = user->issuer_key.empty() ? from.account : user->issuer_key;
    out.tags = user->tags;
  }
  return out;
}

observe::actor_snapshot as_actors(const observe::leaf_snapshot& leafs) {
  observe::actor_snapshot root;
  root.kind = root.name = "leafnodes";
  for (const auto* list : {&leafs.links, &leafs.missing})
    for (const observe::leaf_link_snapshot& link : *list) {
      observe::actor_snapshot& row = root.children.emplace_back();
      row.kind = "leaf";
      row.name = link.name();
      row.state = link.rid != 0 ? "running" : "connecting";
      row.link = {.rid = link.rid, .rtt = link.rtt, .pending_bytes = link.pending_bytes};
      row.uptime = link.rid != 0 ? observe::wall_now() - link.start : nanos{};
      row.restarts = link.losses;
      row.last_error = link.last_error;
    }
  return root;
}

} // namespace troupe::leaf
