#include "actors/observe/snapshot_json.hpp"

namespace troupe::observe {

namespace {

/// `msgs` and `bytes` are those of clients; the totals have those of links too.
void write_traffic(json_writer& w, std::string_view name, int64_t msgs, int64_t bytes,
                   const account_snapshot& a, uint64_t link_traffic::*link_msgs,
                   uint64_t link_traffic::*link_bytes) {
  const auto of_links = [&](uint64_t link_traffic::*count) {
    return static_cast<int64_t>(a.gateways.*count + a.routes.*count + a.leafs.*count);
  };
  w.key(name);
  w.begin_object();
  w.member("msgs", msgs + of_links(link_msgs));
  w.member("bytes", bytes + of_links(link_bytes));
  for (const auto& [kind, link] : {std::pair{"gateways", a.gateways}, {"routes", a.routes}, {"leafs", a.leafs}}) {
    w.key(kind);
    w.begin_object();
    w.member("msgs", link.*link_msgs);
    w.member("bytes", link.*link_bytes);
    w.end_object();
  }
  w.end_object();
}

} // namespace

void write_account_stat(json_writer& w, const account_snapshot& a) {
  w.member("acc", a.name);
  w.member("name", a.name_tag.empty() ? a.name : a.name_tag);
  w.member("conns", a.connections);
  w.member("leafnodes", a.leafnodes);
  w.member("total_conns", a.total_connections);
  w.member("num_subscriptions", a.subscriptions);
  write_traffic(w, "sent", a.sent_msgs, a.sent_bytes, a, &link_traffic::out_msgs, &link_traffic::out_bytes);
  write_traffic(w, "received", a.received_msgs, a.received_bytes, a, &link_traffic::in_msgs,
                &link_traffic::in_bytes);
  w.member("slow_consumers", a.slow_consumers);
}

void write_kinds(json_writer& w, std::string_view name, const kind_counts& counts) {
  w.key(name);
  w.begin_object();
  w.member("clients", counts.clients);
  w.member("routes", counts.routes);
  w.member("gateways", counts.gateways);
  w.member("leafs", counts.leafs);
  w.end_object();
}

} // namespace troupe::observe
