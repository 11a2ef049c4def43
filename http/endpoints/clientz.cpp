#include "http/endpoints/clientz.hpp"

#include <algorithm>
#include <cstddef>
#include <format>
#include <limits>
#include <ranges>
#include <utility>

#include "http/endpoints/leaderz.hpp"
#include "http/render.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/json/value.hpp"

namespace troupe::http {
namespace {

std::int64_t depth_of(const clientz_options& options) {
  return options.clients.offset + options.clients.limit;
}

/// Not before 1970, so that the difference of two times cannot overflow.
wall_time read_client_time(json_value text) {
  const auto time = parse_api_time(text.text());
  return wall_time(nanoseconds(time ? std::max<std::int64_t>(time->unix_ns(), 0) : 0));
}

template <class Number>
Number read_client_number(json_value told) {
  return static_cast<Number>(
      std::min(told.amount(), static_cast<double>(std::numeric_limits<Number>::max())));
}

void read_client_subs(json_value told, observe::connection_snapshot& c) {
  for (const json_value subject : told["subscriptions_list"].items())
    c.subs.emplace_back().subject = subject.text();
  for (const json_value one : told["subscriptions_list_detail"].items()) {
    observe::sub_snapshot& sub = c.subs.emplace_back();
    sub.subject = one["subject"].text();
    sub.queue = one["qgroup"].text();
    sub.sid = one["sid"].text();
    sub.msgs = read_client_number<decltype(sub.msgs)>(one["msgs"]);
    sub.max = read_client_number<decltype(sub.max)>(one["max"]);
    sub.cid = c.cid;
  }
}

observe::connection_snapshot read_client(json_value told) {
  using client = observe::connection_snapshot;
  static constexpr std::pair<const char*, std::string client::*> texts[] = {
      {"kind", &client::kind},
      {"type", &client::type},
      {"ip", &client::ip},
      {"reason", &client::reason},
      {"name", &client::name},
      {"lang", &client::lang},
      {"version", &client::version},
      {"tls_version", &client::tls_version},
      {"tls_cipher_suite", &client::tls_cipher_suite},
      {"authorized_user", &client::authorized_user},
      {"account", &client::account},
      {"issuer_key", &client::issuer_key},
      {"name_tag", &client::name_tag},
      {"mqtt_client", &client::mqtt_client}};
  static constexpr std::pair<const char*, std::int64_t client::*> counts[] = {
      {"pending_bytes", &client::pending_bytes}, {"in_msgs", &client::in_msgs},
      {"out_msgs", &client::out_msgs},           {"in_bytes", &client::in_bytes},
      {"out_bytes", &client::out_bytes},         {"stalls", &client::stalls}};
  client c;
  for (const auto& [name, member] : texts)
    if (told[name].is_text()) c.*member = told[name].text();
  for (const auto& [name, member] : counts)
    c.*member = read_client_number<std::int64_t>(told[name]);
  for (const auto& [name, list] : {std::pair{"tags", &c.tags}, std::pair{"roles", &c.roles}})
    for (const json_value word : told[name].items())
      list->emplace_back(word.text());
  c.cid = told["cid"].number();
  c.port = read_client_number<std::uint16_t>(told["port"]);
  c.subscriptions = read_client_number<std::uint32_t>(told["subscriptions"]);
  c.start = read_client_time(told["start"]);
  c.last_activity = read_client_time(told["last_activity"]);
  if (told["stop"].exists()) c.stop = read_client_time(told["stop"]);
  c.rtt =
      nanoseconds(std::max<std::int64_t>(parse_duration_text(told["rtt"].text()).value_or(0), 0));
  read_client_subs(told, c);
  return c;
}

void write_client_servers(json_writer& w, const std::vector<server_clients>& servers) {
  w.key("servers");
  w.begin_array();
  for (const server_clients& one : servers) {
    w.begin_object();
    w.member("name", one.name);
    w.member("state", one.state);
    w.member("total", one.total);
    w.end_object();
  }
  w.end_array();
}

} // namespace

result<clientz_options> parse_clientz(const query& params) {
  auto clients = parse_connz(params);
  if (!clients) return clients.error();
  if (clients->cid > 0)
    clients->limit = max_clientz_depth - std::min(clients->offset, max_clientz_depth);
  if (params.get("limit").empty() && clients->offset < max_clientz_depth)
    clients->limit = std::min(clients->limit, max_clientz_depth - clients->offset);
  if (clients->limit > max_clientz_depth - clients->offset)
    return error{errc::malformed,
                 std::format("offset plus limit is above {}; narrow the list with search, acc or "
                             "server, or read each server's /connz",
                             max_clientz_depth)};
  return clientz_options{std::move(*clients), std::string(params.get("server"))};
}

std::string clientz_question(const clientz_options& options) {
  const connz_options& asked = options.clients;
  return compact_document([&](json_writer& w) {
    w.member("troupe_clientz", true);
    w.member("auth", true); // the search covers users and accounts
    w.member_if("subscriptions", asked.subs);
    w.member_if("subscriptions_detail", asked.subs_detail);
    w.member("limit", depth_of(options));
    w.member_if("cid", asked.cid);
    w.member("state", static_cast<int>(asked.state));
    w.member_if("sort", asked.sort);
    w.member_if("user", asked.user);
    w.member_if("acc", asked.account);
    w.member_if("mqtt_client", asked.mqtt_client);
    w.member_if("troupe_search", asked.search);
  });
}

void keep_first_clients(const clientz_options& options, const observe::connections_snapshot& all,
                        server_clients& into) {
  const auto listed = listed_connections(options.clients, all, into.now);
  into.total = listed.size();
  for (const observe::connection_snapshot* c : listed | std::views::take(depth_of(options)))
    (c->stop ? into.first.closed : into.first.open).push_back(*c);
}

bool read_clients(const clientz_options& options, std::string_view answer, server_clients& into) {
  json_reader reader;
  const json_value page = json_value::read(reader, answer)["data"];
  if (!page["total"].is_number()) return false;
  into.now = read_client_time(page["now"]);
  observe::connections_snapshot sent;
  for (const json_value told : page["connections"].items() | std::views::take(depth_of(options))) {
    observe::connection_snapshot c = read_client(told);
    (c.stop ? sent.closed : sent.open).push_back(std::move(c));
  }
  keep_first_clients(options, sent, into);
  // A server that does not know `search` has also counted those that do not match.
  if (into.total == sent.open.size() + sent.closed.size())
    into.total =
        std::max<std::uint64_t>(into.total, read_client_number<std::uint32_t>(page["total"]));
  return true;
}

std::string render_clientz(const clientz_options& options,
                           const std::vector<server_clients>& servers, wall_time now) {
  // All count as open here: the servers have filtered them, and ids repeat between servers.
  observe::connections_snapshot all;
  std::vector<const server_clients*> homes;
  std::uint64_t total = 0;
  for (const server_clients& one : servers) {
    all.open.append_range(one.first.open);
    all.open.append_range(one.first.closed);
    homes.resize(all.open.size(), &one);
    total += one.total;
  }
  connz_options order;
  order.sort = options.clients.sort;
  auto page = listed_connections(order, all, now) | std::views::drop(options.clients.offset)
              | std::views::take(options.clients.limit);
  return document([&](json_writer& w) {
    w.member("now", format_time(now));
    w.member("num_connections", page.size());
    w.member("total", total);
    w.member("offset", options.clients.offset);
    w.member("limit", options.clients.limit);
    write_client_servers(w, servers);
    w.key("connections");
    w.begin_array();
    for (const observe::connection_snapshot* c : page) {
      const server_clients& home = *homes[static_cast<std::size_t>(c - all.open.data())];
      w.begin_object();
      w.member("server_name", home.name);
      w.member("server_id", home.server_id);
      write_connection_members(w, *c, options.clients, home.now);
      w.end_object();
    }
    w.end_array();
  });
}

} // namespace troupe::http
