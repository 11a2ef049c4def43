#include "http/status/problem_causes.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "actors/observe/units.hpp"
#include "http/status/problem.hpp"

namespace troupe::http {
namespace {

constexpr std::size_t max_reported_problems = 2000, max_reported_text = 4096, max_effects = 10;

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
  p.title = fmt::format("{} of the kind {}", observe::format_count(count, "problem"), kind.name);
  p.reason = "that server's monitoring port is more private than this one, or its release is "
             "older; with a monitoring login here, the names show";
  p.advice = kind.advice;
  return p;
}

/// Returns the address of a route that is down, with which its reason begins; otherwise nothing.
std::string address_of_lost_route(const reported_problem& p) {
  if (!has_kind(p, {problem_kind::link_down}) || !p.title.starts_with("The route ")) return {};
  return p.reason.substr(0, p.reason.find(": "));
}

/// A server knows a peer that it has not reached since its start only by its address. This gives
/// it the name that another server knows there, or that of the only JetStream server left over.
void name_lost_routes(std::vector<server_problems>& servers) {
  std::map<std::string, std::string> names; // by address
  for (const server_problems& one : servers)
    for (const reported_problem& p : one.listed)
      if (const std::string address = address_of_lost_route(p);
          !address.empty() && address != p.link)
        names.try_emplace(address, p.link);
  for (server_problems& one : servers) {
    std::vector<reported_problem*> unnamed;
    std::set<std::string> left_over;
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

/// Finds for each problem a key, which is equal for problems with one cause.
class cause_finder {
public:
  using key = std::array<std::string, 5>;

  explicit cause_finder(const std::vector<server_problems>& servers) {
    using enum problem_kind;
    for (const server_problems& one : servers)
      troubled_routes_[one.server];
    for (const server_problems& one : servers)
      for (const reported_problem& p : one.listed) {
        lacks_quorum_ = lacks_quorum_ || has_kind(p, {no_meta_leader});
        if (concerns_link(p) && !p.link.empty()) named_link_kinds_.insert(p.kind);
        if (!has_kind(p, {link_down, link_lost, link_closed}) || !is_between_members(p)) continue;
        troubled_routes_[p.server].insert(p.link);
        troubled_routes_[p.link].insert(p.server);
      }
  }

  /// A problem without names most likely repeats what another server says of the same link.
  bool is_repeat(const reported_problem& p) const {
    return concerns_link(p) && p.link.empty() && named_link_kinds_.contains(p.kind);
  }

  key key_of(const reported_problem& p) {
    using enum problem_kind;
    if (concerns_link(p) && !p.link.empty()) return key_of_link(p);
    if (has_kind(p, {consumer_stalled, consumer_lagging}) && !p.consumer.empty())
      return {"consumer", p.account, p.stream, p.consumer};
    if (has_kind(p, {no_meta_leader, no_stream_leader}) && lacks_quorum_) return {"quorum"};
    if (has_kind(p, {stuck_job, replica_behind})
        || (has_kind(p, {storage_full}) && p.account.empty()))
      return {"disk", p.server};
    if (has_kind(p, {client_lagging})) return {"client", p.server, std::to_string(p.cid)};
    // A server may report one title several times, for different reasons.
    const int nth = seen_[{p.server, p.kind, p.title, p.account}]++;
    return {"title", p.kind, p.title, p.account, std::to_string(nth)};
  }

private:
  bool is_between_members(const reported_problem& p) const {
    return p.account.empty() && troubled_routes_.contains(p.link);
  }

  /// Both ends report a route. It is the fault of the end that has trouble with more servers.
  key key_of_link(const reported_problem& p) const {
    if (!is_between_members(p)) return {"link", p.link, p.account};
    const auto &here = troubled_routes_.at(p.server), &there = troubled_routes_.at(p.link);
    if (has_kind(p, {problem_kind::jetstream_peer_down}) && !here.contains(p.link))
      return {"disk", p.link};
    const bool is_here = std::pair(here.size(), p.server) > std::pair(there.size(), p.link);
    return {"link", is_here ? p.server : p.link};
  }

  std::map<std::string, std::set<std::string>> troubled_routes_; // of each server that has answered
  std::set<std::string> named_link_kinds_;
  std::map<key, int> seen_;
  bool lacks_quorum_ = false;
};

void add_to_cause(problem_cause& cause, reported_problem p) {
  if (!std::ranges::contains(cause.servers, p.server)) cause.servers.push_back(p.server);
  const auto is_same = [&](const reported_problem& other) {
    return std::tie(other.kind, other.title, other.account) == std::tie(p.kind, p.title, p.account);
  };
  if (is_same(cause.first)) cause.first.count += p.count;
  else if (std::ranges::any_of(cause.also, is_same)) return;
  else if (cause.also.size() < max_effects) cause.also.push_back(std::move(p));
  else ++cause.also_unlisted;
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
  using enum problem_kind;
  server_problems out;
  out.server = server;
  if (with_names)
    for (const json_value told : page["problems"].items())
      if (out.listed.size() < max_reported_problems)
        out.listed.push_back(read_reported_problem(server, told));
  for (const problem_kind_info& kind : problem_kinds) {
    const auto count =
        static_cast<std::uint64_t>(std::min(page["problem_counts"][kind.name].amount(), 1e9));
    const bool has_one_cause =
        kind.name == info_of(replica_behind).name || kind.name == info_of(stuck_job).name;
    if (!with_names && count > 0) out.listed.push_back(problem_without_names(server, kind, count));
    else if (count > problems_listed_of_kind && !has_one_cause)
      out.unlisted += count - problems_listed_of_kind;
  }
  return out;
}

std::vector<problem_cause> join_by_cause(std::vector<server_problems> servers) {
  std::ranges::stable_sort(servers, {}, &server_problems::server);
  name_lost_routes(servers);
  cause_finder finder(servers);
  std::vector<reported_problem> all;
  for (server_problems& one : servers)
    for (reported_problem& p : one.listed)
      if (!finder.is_repeat(p)) all.push_back(std::move(p));
  std::ranges::stable_sort(all, {}, [](const reported_problem& p) {
    return std::pair(p.severity != "critical", rank_of_kind(p.kind));
  });
  std::vector<problem_cause> causes;
  std::map<cause_finder::key, std::size_t> places;
  for (reported_problem& p : all) {
    const auto [place, is_new] = places.try_emplace(finder.key_of(p), causes.size());
    if (is_new) causes.push_back({p, {p.server}, {}});
    else add_to_cause(causes[place->second], std::move(p));
  }
  for (problem_cause& cause : causes)
    std::ranges::sort(cause.servers);
  return causes;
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
