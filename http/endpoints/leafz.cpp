#include "http/endpoints/leafz.hpp"

#include <algorithm>

#include "http/render.hpp"

namespace troupe::http {
namespace {

void write_leaf_link(json_writer& w, const observe::leaf_link_snapshot& link, bool with_subs) {
  w.begin_object();
  w.member("id", link.rid);
  w.member("name", link.remote_name);
  w.member("is_spoke", link.spoke);
  w.member_if("is_isolated", link.isolated);
  w.member("account", link.account);
  w.member("ip", link.ip);
  w.member("port", link.port);
  w.member("rtt", format_rtt(link.rtt));
  w.member("in_msgs", link.in_msgs);
  w.member("out_msgs", link.out_msgs);
  w.member("in_bytes", link.in_bytes);
  w.member("out_bytes", link.out_bytes);
  w.member("subscriptions", link.subscriptions);
  write_subs(w, link.subs, {with_subs, false});
  w.member_if("compression", link.compression);
  w.member_if("websocket", link.websocket);
  if (!link.proxy_key.empty()) {
    w.key("proxy");
    w.begin_object();
    w.member("key", link.proxy_key);
    w.end_object();
  }
  w.end_object();
}

} // namespace

std::string render_leafz(const leafz_options& options, const observe::node_snapshot& node,
                         const observe::leaf_snapshot& leafs, wall_time now) {
  const auto is_wanted = [&](const observe::leaf_link_snapshot& link) {
    return options.account.empty() || link.account == options.account;
  };
  return document([&](json_writer& w) {
    w.member("server_id", node.server_id);
    w.member("now", format_time(now));
    w.member("leafnodes", std::ranges::count_if(leafs.links, is_wanted));
    w.key("leafs");
    w.begin_array();
    for (const observe::leaf_link_snapshot& link : leafs.links)
      if (is_wanted(link)) write_leaf_link(w, link, options.subs);
    w.end_array();
  });
}

} // namespace troupe::http
