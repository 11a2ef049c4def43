#include "actors/leaf/leaf_report.hpp"

namespace troupe::leaf {

observe::leaf_link_snapshot snapshot_of(const leaf_member& link, const links::link_status& status) {
  const leaf_peer& peer = *link.peer;
  observe::leaf_link_snapshot out;
  status.describe(out);
  out.rid = static_cast<uint64_t>(link.id);
  out.remote_id = peer.id;
  out.remote_name = peer.name;
  out.remote_cluster = peer.cluster;
  out.spoke = peer.is_hub;
  out.isolated = peer.isolated;
  out.dialed = out.configured = link.is_dialed();
  out.websocket = link.is_websocket;
  out.account = link.account->name();
  out.proxy_key = link.proxy_key;
  out.subscriptions = link.gauges->subscriptions;
  out.last_error = status.last_error;
  return out;
}

observe::connection_snapshot as_connection(const leaf_member& link) {
  links::link_status young;
  young.address = link.address;
  young.start = young.last_activity = link.start;
  return as_connection(link, link.last ? *link.last : young);
}

observe::connection_snapshot as_closed_connection(const leaf_member& link, closed_reason why) {
  observe::connection_snapshot out = as_connection(link);
  out.stop = observe::wall_now();
  out.reason = to_text(why);
  if (out.issuer_key != out.account) out.jwt = nullptr; // its key's scope may yet admit bearers
  if (out.jwt) out.jwt = std::make_shared<std::string>(*out.jwt); // frees the user's rules
  return out;
}

observe::connection_snapshot as_connection(const leaf_member& link,
                                           const links::link_status& status) {
  constexpr size_t longest_text = 256; // closed connections are kept, also those of strangers
  observe::connection_snapshot out = status.as_connection();
  out.tls_version = status.tls_version;
  out.tls_cipher_suite = status.tls_cipher_suite;
  out.subscriptions = static_cast<uint32_t>(link.gauges->subscriptions);
  out.proxy_key = link.proxy_key;
  out.cid = static_cast<uint64_t>(link.id);
  out.kind = "Leafnode";
  out.start = link.start;
  out.name = link.peer->name.substr(0, longest_text);
  out.version = link.peer->version.substr(0, longest_text);
  out.account = link.account ? link.account->name() : routing::global_account;
  out.authorized_user = link.shown_user;
  if (const user_rules_ptr& user = link.user; user && !user->nkey.empty()) {
    out.issuer_key = user->issuer_key.empty() ? out.account : user->issuer_key;
    out.jwt = proven_jwt(user);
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
      row.reactor = link.reactor;
      row.mailbox_depth = link.mailbox_depth;
      row.restarts = link.losses;
      row.last_error = link.last_error;
    }
  return root;
}

} // namespace troupe::leaf
