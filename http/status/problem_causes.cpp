#include "http/status/problem_causes.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <format>
#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "actors/observe/units.hpp"
#include "http/status/problem.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::http {
namespace {

constexpr std::size_t max_reported_problems = 2000, max_reported_text = 4096, max_effects = 10;
constexpr std::size_t max_away = 100;

using reported_text = std::pair<const char*, std::string reported_problem::*>;
constexpr std::array<reported_text, 14> reported_texts{{{"kind", &reported_problem::kind},
                                                        {"severity", &reported_problem::severity},
                                                        {"title", &reported_problem::title},
                                                        {"reason", &reported_problem::reason},
                                                        {"advice", &reported_problem::advice},
                                                        {"since", &reported_problem::since},
                                                        {"last", &reported_problem::last},
                                                        {"age", &reported_problem::age},
                                                        {"counts", &reported_problem::counts},
                                                        {"account", &reported_problem::account},
                                                        {"user", &reported_problem::user},
                                                        {"stream", &reported_problem::stream},
                                                        {"consumer", &reported_problem::consumer},
                                                        {"link", &reported_problem::link}}};

bool has_kind(const reported_problem& p, std::initializer_list<problem_kind> kinds) {
  return std::ranges::contains(kinds, p.kind, [](problem_kind one) { return info_of(one).name; });
}

bool concerns_link(const reported_problem& p) {
  using enum problem_kind;
  return has_kind(p, {link_down, link_lost, link_closed, jetstream_peer_down});
}

bool tells_absence(const reported_problem& p) {
  return has_kind(p, {problem_kind::link_down, problem_kind::jetstream_peer_down});
}

bool concerns_route(const reported_problem& p) {
  return concerns_link(p) && p.title.starts_with("The route ");
}

/// A kind of a later release comes last.
std::size_t rank_of_kind(std::string_view name) {
  const auto known = std::ranges::find(problem_kinds, name, &problem_kind_info::name);
  return static_cast<std::size_t>(known - problem_kinds.begin());
}

reported_problem read_reported_problem(const std::string& server, json_value told) {
  reported_problem p;
  p.server = server;
  for (const auto& [name, member] : reported_texts)
    p.*member = told[name].text().substr(0, max_reported_text);
  if (p.severity != "critical") p.severity = "warning";
  p.cid = told["cid"].number();
  p.count = static_cast<std::uint64_t>(told["count"].amount());
  return p;
}

reported_problem problem_without_names(const std::string& server, const problem_kind_info& kind,
                                       std::uint64_t count) {
  reported_problem p;
  p.server = server;
  p.kind = kind.name;
  p.severity = kind.severity;
  p.title = std::format("{} of the kind {}", observe::format_count(count, "problem"), kind.name);
  p.reason = "the names stay on that server, whose monitoring port is more private than this one; "
             "a monitoring login without open_to shows them here";
  p.stands_for = count;
  p.advice = kind.advice;
  return p;
}

/// Returns the address of a route that is down, with which its reason begins; otherwise nothing.
std::string address_of_lost_route(const reported_problem& p) {
  if (!has_kind(p, {problem_kind::link_down}) || !concerns_route(p)) return {};
  return p.reason.substr(0, p.reason.find(": "));
}

/// A server knows a peer that it has not reached since its start only by its address. This gives
/// it the name that another server knows there, or that of the only missing server left over.
void name_lost_routes(std::vector<server_problems>& servers, const std::set<std::string>& away) {
  std::map<std::string, std::string> names; // by address
  for (const server_problems& one : servers)
    for (const reported_problem& p : one.listed)
      if (const std::string address = address_of_lost_route(p);
          !address.empty() && address != p.link)
        names.try_emplace(address, p.link);
  for (server_problems& one : servers) {
    std::vector<reported_problem*> unnamed;
    // A server that has seen a peer leave knows the route to it by name.
    std::set<std::string> left_over = away;
    for (const std::string& seen : one.away)
      left_over.erase(seen);
    for (const reported_problem& p : one.listed)
      if (has_kind(p, {problem_kind::jetstream_peer_down})
          && !std::ranges::contains(servers, p.link, &server_problems::server))
        left_over.insert(p.link);
    for (reported_problem& p : one.listed) {
      const std::string address = address_of_lost_route(p);
      if (address.empty()) continue;
      if (address == p.link && names.contains(address)) p.link = names[address];
      if (address == p.link) unnamed.push_back(&p);
      else left_over.erase(p.link);
    }
    if (unnamed.size() == 1 && left_over.size() == 1) unnamed.front()->link = *left_over.begin();
  }
}

/// A server that has started since another one left cannot know that this was planned. So an
/// absence counts as planned while one server says so, and does not report it as a problem itself.
std::set<std::string> planned_absences(const std::vector<server_problems>& servers) {
  std::set<std::string> all;
  for (const server_problems& one : servers) {
    std::set<std::string> expected = one.away;
    for (const reported_problem& p : one.listed)
      if (tells_absence(p)) expected.erase(p.link);
    all.merge(expected);
  }
  for (const server_problems& one : servers)
    all.erase(one.server);
  return all;
}

/// Finds for each problem a key, which is equal for problems with one cause.
class cause_finder {
public:
  using key = std::array<std::string, 5>;

  cause_finder(const std::vector<server_problems>& servers, const std::set<std::string>& away)
      : absent_(away) {
    for (const server_problems& one : servers)
      troubled_routes_[one.server];
    for (const server_problems& one : servers)
      for (const reported_problem& p : one.listed)
        note(p);
  }

  /// Problems without names repeat what the others say of routes, if those are as many.
  bool is_repeat(const reported_problem& p) const {
    const auto named = named_peers_.find(p.kind);
    return p.link.empty() && named != named_peers_.end() && p.stands_for <= named->second.size();
  }

  key key_of(const reported_problem& p) {
    using enum problem_kind;
    if (concerns_link(p) && !p.link.empty()) return key_of_link(p);
    if (has_kind(p, {consumer_stalled, consumer_lagging}) && !p.consumer.empty())
      return {"consumer", p.account, p.stream, p.consumer};
    if (has_kind(p, {no_meta_leader, no_stream_leader}) && lacks_quorum_) return {"quorum"};
    if (has_kind(p, {no_stream_leader}))
      for (const std::string& server : absent_)
        if (p.reason.contains(go_quote(server))) return {"link", server};
    if (has_kind(p, {replica_behind}) || (has_kind(p, {stuck_job}) && hung_.contains(p.server))
        || (has_kind(p, {storage_full}) && p.title.starts_with("The file storage of the server")))
      return {"disk", p.server};
    if (has_kind(p, {client_lagging})) return {"client", p.server, std::to_string(p.cid)};
    // A server may report one title several times, for different reasons.
    const int nth = seen_[{p.server, p.kind, p.title, p.account}]++;
    return {"title", p.kind, p.title, p.account, std::to_string(nth)};
  }

private:
  static constexpr std::size_t max_absent = 100;

  void note(const reported_problem& p) {
    using enum problem_kind;
    lacks_quorum_ = lacks_quorum_ || has_kind(p, {no_meta_leader});
    if (p.title == "Lane commit is stuck" || p.title == "Lane raft-log is stuck")
      hung_.insert(p.server);
    if (p.link.empty() || (!concerns_route(p) && !has_kind(p, {jetstream_peer_down}))) return;
    named_peers_[p.kind].insert(p.link);
    if (!is_between_members(p)) {
      if (tells_absence(p) && absent_.size() < max_absent) absent_.insert(p.link);
    } else if (concerns_route(p)) {
      troubled_routes_[p.server].insert(p.link);
    }
  }

  bool is_between_members(const reported_problem& p) const {
    return p.account.empty() && troubled_routes_.contains(p.link);
  }

  /// A route that both ends report is the fault of the end that has trouble with more servers.
  key key_of_link(const reported_problem& p) const {
    if (!is_between_members(p)) return {"link", p.link, p.account};
    const auto &here = troubled_routes_.at(p.server), &there = troubled_routes_.at(p.link);
    if (has_kind(p, {problem_kind::jetstream_peer_down})
        && (!here.contains(p.link) || hung_.contains(p.link)))
      return {"disk", p.link};
    const bool is_here = there.contains(p.server)
                         && std::pair(here.size(), p.server) > std::pair(there.size(), p.link);
    return {"link", is_here ? p.server : p.link};
  }

  std::map<std::string, std::set<std::string>> troubled_routes_; // of each server that has answered
  std::map<std::string, std::set<std::string>> named_peers_;     // by the kind of the problem
  std::set<std::string> absent_, hung_;                          // servers
  std::map<key, int> seen_;
  bool lacks_quorum_ = false;
};

/// `keeps_reasons`: only its title has joined it, so another reason may need another remedy.
void add_to_cause(problem_cause& cause, reported_problem p, bool keeps_reasons) {
  if (!std::ranges::contains(cause.servers, p.server)) cause.servers.push_back(p.server);
  const auto is_same = [&](const reported_problem& other) {
    return std::tie(other.kind, other.title, other.account) == std::tie(p.kind, p.title, p.account)
           && (!keeps_reasons || other.reason == p.reason);
  };
  if (is_same(cause.first)) cause.first.count += p.count;
  else if (std::ranges::any_of(cause.also, is_same)) return;
  else if (cause.also.size() < max_effects) cause.also.push_back(std::move(p));
  else ++cause.also_unlisted;
}

/// The causes that the listed problems have gone to, by server and kind.
using cause_places = std::map<std::pair<std::string, std::string>, std::set<std::size_t>>;

/// Where all listed problems of a kind have one cause, the unlisted ones have it too.
void count_unlisted(const std::vector<server_problems>& servers, const cause_places& places,
                    joined_problems& out) {
  std::map<std::size_t, std::uint64_t> effects;
  std::map<std::string, std::uint64_t> of_kind;
  for (const server_problems& one : servers)
    for (const auto& [kind, count] : one.unlisted) {
      const auto went = places.find({one.server, kind});
      const bool is_seen_by_all = kind == info_of(problem_kind::no_stream_leader).name
                                  || kind == info_of(problem_kind::subjects_overlap).name;
      std::uint64_t& sum = went != places.end() && went->second.size() == 1
                               ? effects[*went->second.begin()]
                               : of_kind[kind];
      sum = is_seen_by_all ? std::max(sum, count) : sum + count;
    }
  for (const auto& [place, count] : effects)
    out.causes[place].also_unlisted += count;
  for (const auto& [kind, count] : of_kind)
    out.unlisted += count;
}

void write_reported_members(json_writer& w, const reported_problem& p) {
  for (const auto& [name, member] : reported_texts)
    w.member_if(name, p.*member);
  w.member_if("count", p.count);
  w.member_if("cid", p.cid);
  w.member("server", p.server);
}

} // namespace

server_problems read_server_problems(const std::string& server, json_value page, bool with_names) {
  server_problems out;
  out.server = server;
  if (with_names)
    for (const json_value told : page["problems"].items())
      if (out.listed.size() < max_reported_problems)
        out.listed.push_back(read_reported_problem(server, told));
  for (const problem_kind_info& kind : problem_kinds) {
    const auto count =
        static_cast<std::uint64_t>(std::min(page["problem_counts"][kind.name].amount(), 1e9));
    if (!with_names && count > 0) out.listed.push_back(problem_without_names(server, kind, count));
    else if (count > problems_listed_of_kind)
      out.unlisted[std::string(kind.name)] = count - problems_listed_of_kind;
  }
  // Without names, nothing would tell when that server begins to miss them.
  for (const json_value name : page["away"].items())
    if (with_names && out.away.size() < max_away)
      out.away.emplace(name.text().substr(0, max_reported_text));
  return out;
}

joined_problems join_by_cause(std::vector<server_problems> servers) {
  joined_problems out;
  std::ranges::stable_sort(servers, {}, &server_problems::server);
  out.away = planned_absences(servers);
  name_lost_routes(servers, out.away);
  cause_finder finder(servers, out.away);
  std::vector<reported_problem> all;
  for (server_problems& one : servers)
    for (reported_problem& p : one.listed)
      if (!finder.is_repeat(p) && !(tells_absence(p) && out.away.contains(p.link)))
        all.push_back(std::move(p));
  std::ranges::stable_sort(all, {}, [](const reported_problem& p) {
    return std::pair(p.severity != "critical", rank_of_kind(p.kind));
  });
  std::map<cause_finder::key, std::size_t> known;
  cause_places places;
  for (reported_problem& p : all) {
    const auto [place, is_new] = known.try_emplace(finder.key_of(p), out.causes.size());
    places[{p.server, p.kind}].insert(place->second);
    if (is_new) out.causes.push_back({p, {p.server}, {}});
    else add_to_cause(out.causes[place->second], std::move(p), place->first[0] == "title");
  }
  for (problem_cause& cause : out.causes)
    std::ranges::sort(cause.servers);
  count_unlisted(servers, places, out);
  return out;
}

void write_cause(json_writer& w, const problem_cause& cause) {
  w.begin_object();
  write_reported_members(w, cause.first);
  w.member_if("servers", cause.servers);
  w.key("also");
  w.begin_array();
  for (const reported_problem& p : cause.also) {
    w.begin_object();
    write_reported_members(w, p);
    w.end_object();
  }
  w.end_array();
  w.member_if("also_unlisted", cause.also_unlisted);
  w.end_object();
}

} // namespace troupe::http
