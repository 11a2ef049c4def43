#include "http/endpoints/gatewayz.hpp"

#include <algorithm>

#include "http/endpoints/connz.hpp"
#include "http/render.hpp"

namespace troupe::http {
namespace {

/// nats-server switches an optimistic account after so many refused subjects, and shows it always.
constexpr int interest_only_threshold = 1000;

void write_gateway_accounts(json_writer& w, const observe::gateway_link_snapshot& link,
                            const gatewayz_options& options) {
  const auto is_shown = [&](const observe::gateway_account_snapshot& account) {
    return options.account.empty() ? options.accounts : account.name == options.account;
  };
  if (std::ranges::none_of(link.accounts, is_shown)) return;
  w.key("accounts");
  w.begin_array();
  for (const observe::gateway_account_snapshot& account : link.accounts) {
    if (!is_shown(account)) continue;
    w.begin_object();
    w.member("name", account.name);
    w.member("interest_mode", account.interest_only ? "Interest-Only" : "Optimistic");
    w.member_if("no_interest_count", account.no_interest);
    w.member("interest_only_threshold", interest_only_threshold);
    w.member_if("num_subs", account.subscriptions);
    w.member_if("num_queue_subs", account.queue_subscriptions);
    write_subs(w, account.subs, {options.subs, options.subs_detail});
    w.end_object();
  }
  w.end_array();
}

void write_gateway_link(json_writer& w, const observe::gateway_link_snapshot& link, bool configured,
                        const gatewayz_options& options, wall_time now) {
  w.begin_object();
  w.member("configured", configured);
  w.key("connection");
  write_connection(w, link.connection, {}, now);
  write_gateway_accounts(w, link, options);
  w.end_object();
}

} // namespace

std::string render_gatewayz(const gatewayz_options& options, const std::string& server_id,
                            const observe::gateway_snapshot& gateways, wall_time now) {
  const auto is_shown = [&](const std::string& cluster) {
    return options.name.empty() || options.name == cluster;
  };
  return document([&](json_writer& w) {
    w.member("server_id", server_id);
    w.member("now", format_time(now));
    w.member_if("name", gateways.name);
    w.member_if("host", gateways.host);
    w.member_if("port", gateways.port);
    w.key("outbound_gateways");
    w.begin_object();
    for (const observe::remote_gateway_snapshot& remote : gateways.remotes) {
      if (!remote.outbound || !is_shown(remote.name)) continue;
      w.key(remote.name);
      write_gateway_link(w, *remote.outbound, remote.configured, options, now);
    }
    w.end_object();
    w.key("inbound_gateways");
    w.begin_object();
    const auto& links = gateways.inbound;
    for (size_t i = 0; i < links.size(); ++i) {
      if (!is_shown(links[i].cluster)) continue;
      if (i == 0 || links[i - 1].cluster != links[i].cluster) {
        w.key(links[i].cluster);
        w.begin_array();
      }
      write_gateway_link(w, links[i], false, options, now);
      if (i + 1 == links.size() || links[i + 1].cluster != links[i].cluster) w.end_array();
    }
    w.end_object();
  });
}

} // namespace troupe::http
