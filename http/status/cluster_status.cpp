#include "http/status/cluster_status.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <format>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "actors/observe/units.hpp"
#include "http/status/client_traffic.hpp"
#include "http/status/problem.hpp"
#include "http/status/problem_causes.hpp"
#include "http/status/survey.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {
namespace {

struct work_under_way {
  std::string_view kind;
  std::string server, text;
  std::uint64_t copied = 0, total = 0;
};

class cluster_summary {
public:
  void add_page(const std::string& server, json_value page, bool with_names) {
    problems_.push_back(read_server_problems(server, page, with_names));
    add_clients(page);
    rates_.add(page["client_rates"]);
    if (page["lame_duck"].flag())
      work_.push_back({"lame_duck", server,
                       "Server " + go_quote(server) + " is in lame duck mode, and will stop"});
    if (const json_value progress = page.at("/jetstream/catch_up"); progress.exists())
      add_catch_up(server, progress);
  }

  void add_clients(json_value figures) {
    connections_ += figures["connections"].amount();
    subscriptions_ += figures["subscriptions"].amount();
  }

  void write(json_writer& w) && {
    auto [causes, unlisted, away] = join_by_cause(std::move(problems_));
    w.member("status", causes.empty() ? "ok" : causes.front().first.severity);
    std::map<std::string_view, std::size_t> of_kind;
    w.key("problems");
    w.begin_array();
    for (const problem_cause& cause : causes)
      if (++of_kind[cause.first.kind] > problems_listed_of_kind) ++unlisted;
      else write_cause(w, cause);
    w.end_array();
    w.member("unlisted", unlisted);
    write_work(w, away);
    w.member("connections", connections_);
    w.member("subscriptions", subscriptions_);
    rates_.write(w, "client_rates");
  }

private:
  void add_catch_up(const std::string& server, json_value progress) {
    const auto number = [&](const char* name) {
      return static_cast<std::uint64_t>(progress[name].amount());
    };
    const catch_up_progress told{number("streams"), number("copied"), number("total")};
    std::string text = std::format("Server {} is catching up on {}", go_quote(server),
                                   observe::format_count(told.streams, "stream"));
    if (told.total > 0) text += std::format(": {}% copied", told.percent());
    work_.push_back({"catch_up", server, std::move(text), told.copied, told.total});
  }

  void write_work(json_writer& w, const std::set<std::string>& away) {
    for (const std::string& server : away)
      work_.push_back(
          {"away", server,
           "Server " + go_quote(server)
               + " has left by lame duck mode; streams that only it holds wait for it"});
    std::ranges::stable_sort(work_, {}, &work_under_way::server);
    w.key("under_way");
    w.begin_array();
    for (const work_under_way& one : work_) {
      w.begin_object();
      w.member("kind", one.kind);
      w.member("server", one.server);
      w.member("text", one.text);
      if (one.total > 0) w.member("copied", one.copied);
      w.member_if("total", one.total);
      w.end_object();
    }
    w.end_array();
  }

  std::vector<server_problems> problems_;
  std::vector<work_under_way> work_;
  double connections_ = 0, subscriptions_ = 0;
  client_traffic rates_;
};

} // namespace

void write_cluster_status(json_writer& w, std::string_view own_page,
                          const std::vector<peer_status>& peers) {
  json_reader reader;
  cluster_summary summary;
  const json_value own = json_value::read(reader, own_page);
  summary.add_page(std::string(own["server_name"].text()), own, true);
  std::vector<std::string> unheard;
  for (const peer_status& peer : peers) {
    const json_value root = json_value::read(reader, peer.answer);
    if (peer.state == peer_state::ok || peer.state == peer_state::withheld)
      summary.add_page(peer.name, root["data"], peer.may_show_names);
    else if (peer.state == peer_state::unsupported) summary.add_clients(root["statsz"]);
    else if (peer.state != peer_state::down) unheard.push_back(peer.name);
  }
  w.key("cluster_status");
  w.begin_object();
  std::move(summary).write(w);
  w.member("servers", peers.size() + 1);
  w.member_if("unheard", unheard);
  w.end_object();
}

} // namespace troupe::http
