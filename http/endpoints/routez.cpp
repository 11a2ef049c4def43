#include "http/endpoints/routez.hpp"

#include "http/render.hpp"
#include "protocol/client/permission_json.hpp"

namespace troupe::http {
namespace {

void write_subjects(json_writer& w, std::string_view key,
                    const std::optional<config::subject_permission>& lists) {
  if (!lists) return;
  w.key(key);
  write_json(w, subject_permission{lists->allow, lists->deny});
}

void write_route(json_writer& w, const observe::route_snapshot& route,
                 const routez_options& options, wall_time now) {
  w.begin_object();
  w.member("rid", route.rid);
  w.member("remote_id", route.remote_id);
  w.member("remote_name", route.remote_name);
  w.member("did_solicit", route.dialed);
  w.member("is_configured", route.configured);
  w.member("ip", route.ip);
  w.member("port", route.port);
  w.member("start", format_time(route.start));
  w.member("last_activity", format_time(route.last_activity));
  w.member("rtt", format_rtt(route.rtt));
  w.member("uptime", format_uptime(now - route.start));
  w.member("idle", format_uptime(now - route.last_activity));
  write_subjects(w, "import", route.imports);
  write_subjects(w, "export", route.exports);
  w.member("pending_size", route.pending_bytes);
  w.member("in_msgs", route.in_msgs);
  w.member("out_msgs", route.out_msgs);
  w.member("in_bytes", route.in_bytes);
  w.member("out_bytes", route.out_bytes);
  w.member("subscriptions", route.subscriptions);
  write_subs(w, route.subs, {options.subs, options.subs_detail});
  w.member_if("account", route.account);
  w.member_if("compression", route.compression);
  w.end_object();
}

} // namespace

routed_interest wanted_interest(const routez_options& options) {
  return options.subs || options.subs_detail ? routed_interest::list : routed_interest::count;
}

std::string render_routez(const routez_options& options, const observe::node_snapshot& node,
                          const observe::cluster_snapshot& cluster, wall_time now) {
  return document([&](json_writer& w) {
    w.member("server_id", node.server_id);
    w.member("server_name", node.server_name);
    w.member("now", format_time(now));
    if (const auto& permissions = node.options->cluster.perms) {
      write_subjects(w, "import", permissions->publish);
      write_subjects(w, "export", permissions->subscribe);
    }
    w.member("num_routes", cluster.routes.size());
    w.key("routes");
    w.begin_array();
    for (auto& route : cluster.routes)
      write_route(w, route, options, now);
    w.end_array();
  });
}

} // namespace troupe::http
