#include "http/status/status_text.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <vector>

#include "http/render.hpp"
#include "http/status/backup_status.hpp"
#include "http/status/migration_status.hpp"
#include "http/status/problem.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/json/value.hpp"
#include "protocol/text_list.hpp"
#include "protocol/utf8.hpp"

namespace troupe::http {

std::string printable(std::string_view text) {
  std::string out;
  for (std::string_view rest = text; !rest.empty();) {
    const decoded_rune r = decode_rune(rest);
    if (is_go_printable(r.rune)) append_rune(out, r.rune);
    else if (r.rune == '\n') out += ' ';
    else out += std::format("\\u{:04x}", static_cast<uint32_t>(r.rune));
    rest.remove_prefix(r.bytes);
  }
  return out;
}

namespace {

using text_rows = std::vector<std::vector<std::string>>;

std::string printable_at(json_value in, std::string_view path) {
  return printable(in.at(path).text());
}

std::string whole_text(double n) { return std::format("{:.0f}", n); }
std::string whole_at(json_value in, std::string_view path) {
  return whole_text(in.at(path).amount());
}
std::string count_at(json_value in, std::string_view path, std::string_view noun) {
  return format_count(static_cast<uint64_t>(in.at(path).amount()), noun);
}
std::string bytes_at(json_value in, std::string_view path) {
  return format_bytes(in.at(path).amount());
}

/// Long names are cut, but never the ID of a server, an account or a user.
size_t widest_cell(std::string_view text) {
  const auto key = read_post_quantum_key(text);
  return key && key->form == post_quantum_form::id ? text.size() : nkey_public_chars;
}

/// The first row is the head; without another there is no table.
std::string text_table(const text_rows& rows) {
  if (rows.size() < 2) return {};
  std::vector<size_t> widths(rows.front().size());
  for (const auto& row : rows)
    for (size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], std::min(row[i].size(), widest_cell(row[i])));
  std::string out = "\n";
  for (const auto& row : rows) {
    for (size_t i = 0; i + 1 < row.size(); ++i)
      out += std::format("{:{}.{}}  ", row[i], widths[i], widest_cell(row[i]));
    out += row.back();
    out.resize(out.find_last_not_of(' ') + 1);
    out += '\n';
  }
  return out;
}

std::string headline_text(json_value s) {
  const bool leaving = s["lame_duck"].flag();
  const std::string own = printable_at(s, "/status"), backups = peer_backups_text(s);
  return std::format("{}: {}{}{} (troupe {}, up {})\n", printable_at(s, "/server_name"),
                     own == "ok" && !backups.empty() ? "warning" : own,
                     leaving ? ", in lame duck mode" : "", backups, printable_at(s, "/version"),
                     printable_at(s, "/uptime"));
}

/// The member `cluster_status`, if the server has peers.
json_value cluster_of(json_value s) {
  return s.at("/cluster_status/servers").amount() > 1 ? s["cluster_status"] : json_value();
}

std::string joined_texts(json_value list) {
  return joined(list.items(), ", ", [](json_value one) { return printable(one.text()); });
}

std::string verdict_text(json_value s) {
  const json_value cluster = cluster_of(s);
  std::string out;
  if (cluster.exists()) {
    const double problems =
        static_cast<double>(cluster["problems"].items().size()) + cluster["unlisted"].amount();
    out = std::format("Cluster {}: {}, {} on {}", printable_at(s, "/cluster"),
                      printable_at(cluster, "/status"),
                      format_count(static_cast<uint64_t>(problems), "problem"),
                      count_at(cluster, "/servers", "server"));
    if (cluster["unheard"].exists()) out += "; no answer from " + joined_texts(cluster["unheard"]);
    out += '\n';
  }
  for (const json_value work : cluster["under_way"].items())
    out += printable_at(work, "/text") + '\n';
  return out;
}

std::string cluster_figures_text(json_value cluster) {
  if (!cluster.exists()) return {};
  const json_value rates = cluster["client_rates"];
  return std::format("Cluster    {}, {}; each second clients send {}, {} and get {}, {}\n",
                     count_at(cluster, "/connections", "connection"),
                     count_at(cluster, "/subscriptions", "subscription"),
                     count_at(rates, "/in_msgs", "message"), bytes_at(rates, "/in_bytes"),
                     count_at(rates, "/out_msgs", "message"), bytes_at(rates, "/out_bytes"));
}

std::string level_text(json_value js) {
  if (js.at("/releases/level").amount() == 0) return {};
  const std::string level = std::format("Protocol   level {}", whole_at(js, "/releases/level"));
  if (js.at("/releases/upgrade/level").amount() == 0) return level + '\n';
  const std::string obstacle = printable_at(js, "/releases/upgrade/obstacle");
  if (!obstacle.empty()) return level + "; an upgrade is under way: " + obstacle + '\n';
  return std::format("{}; `troupe cluster upgrade` raises it to {}\n", level,
                     whole_at(js, "/releases/upgrade/level"));
}

std::string jetstream_text(json_value js) {
  std::string out = std::format(
      "JetStream  {}, {}, files {} of {}, memory {} of {}\n", count_at(js, "/streams", "stream"),
      count_at(js, "/consumers", "consumer"), bytes_at(js, "/storage"),
      bytes_at(js, "/max_storage"), bytes_at(js, "/memory"), bytes_at(js, "/max_memory"));
  if (js.at("/cluster/servers").amount() > 0) {
    const std::string leader = printable_at(js, "/cluster/meta_leader");
    out +=
        std::format("Replicas   on {}, {} down; {}\n", count_at(js, "/cluster/servers", "server"),
                    whole_at(js, "/cluster/servers_down"),
                    leader.empty() ? "no meta leader" : "the meta leader is " + leader);
    out += level_text(js);
  }
  if (const json_value cold = js["cold_storage"]; cold.exists())
    out += std::format("Cold       {} in {}; {} are local, {} wait for their upload\n",
                       bytes_at(cold, "/cold_bytes"), printable_at(cold, "/url"),
                       bytes_at(cold, "/local_bytes"), bytes_at(cold, "/backlog_bytes"));
  const std::string interval = printable_at(js, "/sync_interval");
  const std::string time = printable_at(js, "/sync_time");
  if (interval.empty()) return out; // an older server
  return out + "Sync       " + (interval == "always" ? "before each PubAck" : "every " + interval)
         + (time.empty() ? "" : "; a sync takes " + time) + '\n';
}

std::string figures_text(json_value s) {
  std::string out = std::format(
      "\nClients    {}, {}, {}\nProcess    {:.1f}% of a core, {}, {} of {} descriptors\n",
      count_at(s, "/connections", "connection"), count_at(s, "/subscriptions", "subscription"),
      count_at(s, "/slow_consumers", "slow consumer"), s.at("/cpu").amount(), bytes_at(s, "/mem"),
      whole_at(s, "/descriptors"), whole_at(s, "/max_descriptors"));
  if (const json_value js = s["jetstream"]; js.exists()) out += jetstream_text(js);
  return out + backup_status_text(s) + migration_status_text(s["migration"])
         + std::format("Traffic    in {}, {}; out {}, {}\n", count_at(s, "/in_msgs", "message"),
                       bytes_at(s, "/in_bytes"), count_at(s, "/out_msgs", "message"),
                       bytes_at(s, "/out_bytes"))
         + cluster_figures_text(cluster_of(s));
}

/// "login_failed: 2, link_down: 1", and their sum.
std::pair<std::string, double> counted_problems(json_value s) {
  std::string text;
  double total = 0;
  for (const problem_kind_info& kind : problem_kinds) {
    const double n = s.at("/problem_counts/" + std::string(kind.name)).amount();
    if (n > 0) text += std::format("{}{}: {:.0f}", text.empty() ? "" : ", ", kind.name, n);
    total += n;
  }
  return {text, total};
}

std::string problem_details_text(json_value p, bool names_servers) {
  std::string out;
  const auto add = [&](std::string_view label, const std::string& text) {
    if (!text.empty()) out += std::format("  {:8} {}\n", label, text);
  };
  if (names_servers) add("seen by", joined_texts(p["servers"]));
  const std::string events =
      p["count"].amount() > 0
          ? std::format(", {}: {}", printable_at(p, "/counts"), whole_at(p, "/count"))
          : "";
  if (p["since"].exists())
    add("since",
        std::format("{} ({} ago){}", printable_at(p, "/since"), printable_at(p, "/age"), events));
  add("account", printable_at(p, "/account"));
  if (p["cid"].amount() > 0)
    add("cid", whole_at(p, "/cid") + (names_servers ? " on " + printable_at(p, "/server") : ""));
  const auto has_its_title = [&](json_value other) {
    return other["title"].text() == p["title"].text();
  };
  const bool is_one_of_several = std::ranges::any_of(p["also"].items(), has_its_title);
  add("why",
      (is_one_of_several ? printable_at(p, "/server") + ": " : "") + printable_at(p, "/reason"));
  for (const json_value effect : p["also"].items())
    add("also", !has_its_title(effect)
                    ? printable_at(effect, "/title")
                    : printable_at(effect, "/server") + ": " + printable_at(effect, "/reason"));
  if (p["also_unlisted"].amount() > 0) add("also", whole_at(p, "/also_unlisted") + " more");
  add("do", printable_at(p, "/advice"));
  return out;
}

/// Lists those of the cluster, unless the server's release knows only its own.
std::string problems_text(json_value s, bool brief) {
  constexpr size_t brief_max = 5;
  const json_value cluster = s["cluster_status"];
  auto listed = (cluster.exists() ? cluster : s)["problems"].items();
  const double total = cluster.exists()
                           ? static_cast<double>(listed.size()) + cluster["unlisted"].amount()
                           : counted_problems(s).second;
  if (brief && listed.size() > brief_max) listed.resize(brief_max);
  const bool names_servers = cluster_of(s).exists();
  std::string out;
  for (const json_value p : listed) {
    if (!brief || out.empty()) out += '\n';
    out += std::format("{:10} {}{}\n", printable_at(p, "/severity"), printable_at(p, "/title"),
                       brief && names_servers ? " (" + joined_texts(p["servers"]) + ")" : "");
    if (!brief) out += problem_details_text(p, names_servers);
  }
  const double more = total - static_cast<double>(listed.size());
  return more > 0 ? out + std::format("and {:.0f} more\n", more) : out;
}

std::string peers_text(json_value s) {
  text_rows rows{{"PEER", "STATUS", "CONNS", "SUBS", "MSGS IN", "MSGS OUT", "MEMORY", "PROBLEMS"}};
  for (const json_value p : s.at("/peers").items()) {
    rows.push_back({printable_at(p, "/server_name"), printable_at(p, "/status"),
                    whole_at(p, "/connections"), whole_at(p, "/subscriptions"),
                    whole_at(p, "/in_msgs"), whole_at(p, "/out_msgs"), bytes_at(p, "/mem"),
                    counted_problems(p).first});
    if (!p["connections"].is_number()) rows.back().resize(2);
  }
  return text_table(rows);
}

std::string links_text(json_value s) {
  text_rows rows{{"LINK", "PEER", "ACCOUNT", "STATE", "RTT", "PENDING", "LOST", "LAST ERROR"}};
  for (const json_value l : s.at("/links").items())
    rows.push_back({printable_at(l, "/kind"), printable_at(l, "/peer"), printable_at(l, "/account"),
                    printable_at(l, "/state"), printable_at(l, "/rtt"),
                    bytes_at(l, "/pending_bytes"), whole_at(l, "/losses"),
                    l.at("/state").text() == "up" ? "" : printable_at(l, "/last_error")});
  return text_table(rows);
}

double rate_at(json_value before, json_value now, std::string_view path, double seconds) {
  return std::max(now.at(path).amount() - before.at(path).amount(), 0.0) / seconds;
}

std::string connections_text(json_value before, json_value now, double seconds) {
  std::map<double, json_value> earlier;
  for (const json_value c : before.at("/connections").items())
    earlier.emplace(c.at("/cid").amount(), c);
  text_rows rows{{"CID", "ADDRESS", "SUBS", "PENDING", "IN/S", "OUT/S", "ACCOUNT", "USER", "NAME"}};
  for (const json_value c : now.at("/connections").items()) {
    const auto was = earlier.find(c.at("/cid").amount());
    const auto rate = [&](const char* path) {
      return was == earlier.end() ? "-" : whole_text(rate_at(was->second, c, path, seconds));
    };
    const std::string account = printable_at(c, "/account");
    rows.push_back({whole_at(c, "/cid"), printable_at(c, "/ip"), whole_at(c, "/subscriptions"),
                    bytes_at(c, "/pending_bytes"), rate("/in_msgs"), rate("/out_msgs"),
                    account.empty() ? "$G" : account, nkey_id(printable_at(c, "/authorized_user")),
                    printable_at(c, "/name")});
  }
  return text_table(rows);
}

std::string busy_text(json_value s, size_t limit) {
  if (!s["busy"].exists()) return "\nThis server's release does not report its busiest actors.\n";
  const auto share = [](json_value of) {
    return std::format("{:.1f}%", 100 * of["share"].amount());
  };
  text_rows actors{{"CORE", "MSGS/S", "QUEUE", "REACTOR", "ACCOUNT", "KIND", "NAME"}};
  for (const json_value a : s.at("/busy/actors").items())
    actors.push_back({share(a), whole_at(a, "/msgs_per_second"),
                      a["queued_bytes"].amount() > 0 ? bytes_at(a, "/queued_bytes")
                                                     : whole_at(a, "/queued_msgs"),
                      whole_at(a, "/reactor"), printable_at(a, "/account"),
                      printable_at(a, "/kind"), printable_at(a, "/name")});
  text_rows accounts{std::vector<std::string>{"CORE", "ACCOUNT"}};
  for (const json_value a : s.at("/busy/accounts").items())
    accounts.push_back({share(a), printable_at(a, "/account")});
  for (text_rows* rows : {&actors, &accounts})
    rows->resize(std::min(rows->size(), limit + 1));
  std::string out = std::format("Reactors   {} of a core; longest turn {}", share(s["busy"]),
                                printable_at(s, "/longest_turn"));
  if (const json_value by = s["longest_turn_actor"]; by.exists()) {
    const std::string kind = printable_at(by, "/kind"), name = printable_at(by, "/name");
    out += ", by " + (name == kind ? kind : kind + ' ' + name);
  }
  return out + '\n' + text_table(actors) + text_table(accounts);
}

troupe::error no_status_page() {
  return {errc::malformed, "the answer is not a monitoring page of Troupe"};
}

} // namespace

result<status_report> report_status(std::string_view statusz) {
  json_reader reader;
  const auto s = json_value::read(reader, statusz);
  if (!s["problems"].is_array()) return no_status_page();
  status_report out;
  out.text = headline_text(s) + verdict_text(s) + problems_text(s, false) + figures_text(s)
             + peers_text(s) + links_text(s);
  out.json = s.json();
  out.critical = s["status"].text() == "critical";
  const json_value cluster = s["cluster_status"];
  if (cluster["status"].text() == "critical") out.cluster = cluster_verdict::critical;
  else if (cluster["unheard"].exists()) out.cluster = cluster_verdict::incomplete;
  else if (cluster.exists()) out.cluster = cluster_verdict::not_critical;
  return out;
}

result<status_report> report_top(const top_sample& before, const top_sample& now) {
  std::array<json_reader, 4> readers;
  const auto old = json_value::read(readers[0], before.statusz),
             s = json_value::read(readers[1], now.statusz);
  const auto old_clients = json_value::read(readers[2], before.connz),
             clients = json_value::read(readers[3], now.connz);
  if (!old.exists() || !old_clients.exists() || !clients.exists() || !s["problems"].is_array())
    return no_status_page();
  const double seconds = std::max(now.seconds - before.seconds, 0.001);
  const auto rate = [&](const std::string& name) { return rate_at(old, s, "/" + name, seconds); };
  status_report out;
  out.critical = s.at("/status").text() == "critical";
  const auto shown = [&](const std::string& name) { return rate("client_traffic/" + name); };
  out.text = headline_text(s) + verdict_text(s) + problems_text(s, true) + figures_text(s)
             + std::format("Per second in {:.0f} messages, {}; out {:.0f} messages, {}\n",
                           shown("in_msgs"), format_bytes(shown("in_bytes")), shown("out_msgs"),
                           format_bytes(shown("out_bytes")))
             + (now.actors > 0 ? busy_text(s, now.actors)
                               : peers_text(s) + connections_text(old_clients, clients, seconds));
  json_writer w(out.json);
  w.begin_object();
  w.key("rates");
  w.begin_object();
  for (const char* name : {"in_msgs", "out_msgs", "in_bytes", "out_bytes"})
    w.member(name, rate(name));
  w.end_object();
  w.key("statusz");
  w.raw(s.json());
  w.key("connz");
  w.raw(clients.json());
  w.end_object();
  return out;
}

std::string clip_to_screen(std::string_view text, size_t columns, size_t rows) {
  std::string out;
  for (size_t column = 0; !text.empty() && rows > 0;) {
    const decoded_rune r = decode_rune(text);
    column = r.rune == '\n' ? 0 : column + 1;
    if (column == 0) --rows;
    if (column <= columns) out += text.substr(0, r.bytes);
    text.remove_prefix(r.bytes);
  }
  return out;
}

} // namespace troupe::http
