#include "http/status/leader_reports.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <string_view>
#include <utility>

#include "actors/observe/cluster_snapshot.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/workers/lane_board.hpp"
#include "http/status/group_reports.hpp"

namespace troupe::http {
namespace {

constexpr std::size_t most_leader_bytes = 1024 * 1024;
constexpr std::chrono::seconds leader_timeout{5};
constexpr std::chrono::milliseconds relay_wait{500};
constexpr std::size_t most_relays = 3;
constexpr std::chrono::seconds led_groups_timeout{3};

/// A message above `max_payload` would close a leaf connection. The rest is for the envelope.
std::size_t bytes_for_a_leaf(const config::server_options& options) {
  if (options.max_payload <= 0) return most_leader_bytes;
  return std::clamp<std::size_t>(static_cast<std::size_t>(options.max_payload) / 2, 1,
                                 most_leader_bytes);
}

/// The own cluster's if it has any: a gateway may lead to another domain.
std::vector<observe::jetstream_peer> relays_among(const std::vector<observe::jetstream_peer>& peers,
                                                  const std::vector<link_state>& links) {
  std::vector<observe::jetstream_peer> routed, remote;
  for (const observe::jetstream_peer& peer : peers) {
    if (peer.is == observe::jetstream_peer::relation::nats_server
        || !observe::is_plain_server_id(peer.server_id))
      continue;
    const bool is_routed = std::ranges::any_of(
        links, [&](const link_state& one) { return one.kind == "route" && one.peer == peer.name; });
    auto& to = is_routed ? routed : remote;
    if (to.size() < most_relays) to.push_back(peer);
  }
  return routed.empty() ? remote : routed;
}

/// Empty unless a route or gateway of this very server leads there.
std::string linked_server_id(const std::vector<observe::jetstream_peer>& peers,
                             const std::string& name) {
  for (const observe::jetstream_peer& peer : peers)
    if (peer.name == name && peer.is == observe::jetstream_peer::relation::replicates
        && observe::is_plain_server_id(peer.server_id))
      return peer.server_id;
  return {};
}

std::string leaderz_subject(const std::string& id) { return "$SYS.REQ.SERVER." + id + ".LEADERZ"; }

/// `by_name`: the server that is to answer a request to all; empty in a request to one.
std::string leader_request_body(const leader_question& question,
                                const config::server_options& options, std::string_view by_name,
                                bool is_relayed = false) {
  return compact_document([&](json_writer& w) {
    w.member_if("account", question.account);
    w.member_if("stream", question.stream);
    w.member_if("consumer", question.consumer);
    w.member_if("search", question.search);
    w.member_if("limit", question.limit);
    w.member_if("no_login", !options.identity.monitoring.login);
    w.member_if("relay", is_relayed);
    if (by_name.empty()) return;
    w.member("server_name", by_name);
    w.member("exact_match", true);
    w.member_if("domain", options.js.domain);
    w.member_if("no_domain", options.js.domain.empty());
    w.member("max_bytes", bytes_for_a_leaf(options));
  });
}

/// A JSZ request to all servers that only `server` answers. The answer lists no stream, because it
/// may have to cross a leaf connection.
std::string meta_group_question(const std::string& server, const config::server_options& options) {
  return compact_document([&](json_writer& w) {
    w.member("server_name", server);
    w.member("exact_match", true);
    w.member_if("domain", options.js.domain);
    w.member("leader_only", true);
  });
}

observe::jetstream_query query_for_places(const leader_question& question) {
  return {.depth = observe::jetstream_depth::statuses,
          .account = question.account,
          .stream = question.stream,
          .with_cluster_streams = true};
}

/// The streams of the question, with their leaders; `all` answers `query_for_places`.
std::vector<observe::cluster_stream> places_of_streams(const leader_question& question,
                                                       const observe::jetstream_snapshot& all,
                                                       const std::string& self) {
  std::vector<observe::cluster_stream> out;
  if (all.is_clustered() && all.replication) {
    for (const observe::cluster_stream& stream : all.replication->streams)
      if ((question.account.empty() || stream.account == question.account)
          && (question.stream.empty() || stream.name == question.stream))
        out.push_back(stream);
    return out;
  }
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_status& status : account.statuses) {
      observe::cluster_stream& stream = out.emplace_back();
      stream.account = account.name;
      stream.name = status.name;
      stream.servers.push_back(self);
      if (status.offline.empty()) stream.leader = self;
    }
  return out;
}

bool has_whole_catalog(const observe::jetstream_snapshot& all) {
  return !all.is_clustered() || all.meta->counts_as_current;
}

} // namespace

result<std::string> leader_reports::backlogz(const leader_question& question,
                                             observe::wall_time now) {
  const auto node = source_.node();
  if (!node) return node.error();
  const auto all = source_.jetstream(query_for_places(question));
  if (!all) return all.error();
  if (!*all && !node->options->jetstream) return ask_relay(question, *node->options, now);
  backlogz_view view;
  view.now = now;
  view.knows_all_streams = *all && has_whole_catalog(**all);
  if (!*all) return render_backlogz(question, view);
  const std::string& self = node->server_name;
  view.streams = places_of_streams(question, **all, self);
  // Followers too: the directory learns of a new leader a moment late.
  std::set<std::string> others;
  for (const observe::cluster_stream& stream : view.streams)
    others.insert(stream.servers.begin(), stream.servers.end());
  others.erase(self);
  view.answers.push_back(own_answer(self, list_here(question, most_leader_bytes, now)));
  if (!others.empty())
    for (server_answer& one : ask(others, question, *node->options, *(*all)->meta))
      view.answers.push_back(std::move(one));
  return render_backlogz(question, view);
}

result<std::string> leader_reports::leaderz(const leader_question& question,
                                            observe::wall_time now) {
  const auto node = source_.node();
  if (!node) return node.error();
  const auto all = source_.jetstream(query_for_places(question));
  if (!all) return all.error();
  if (!*all && !node->options->jetstream) return ask_relay(question, *node->options, now);
  const auto without_server = [](std::string_view state) {
    return render_leaderz(own_answer("", answer_without_figures(state)));
  };
  if (!*all) return without_server(leader_state::not_found);
  const auto places = places_of_streams(question, **all, node->server_name);
  if (places.empty())
    return without_server(has_whole_catalog(**all) ? leader_state::not_found
                                                   : leader_state::no_leader);
  // The only server of an offline stream knows the reason.
  const std::string& server =
      places[0].servers.size() == 1 ? places[0].servers[0] : places[0].leader;
  if (server.empty()) return without_server(leader_state::no_leader);
  if (server == node->server_name)
    return render_leaderz(own_answer(server, report_here(question, now)));
  return render_leaderz(ask({server}, question, *node->options, *(*all)->meta).front());
}

result<std::string> leader_reports::serve(const leader_request& request, observe::wall_time now) {
  const auto node = source_.node();
  if (!node) return node.error();
  const config::server_options& options = *node->options;
  if (request.needs_no_domain && !options.js.domain.empty())
    return error{errc::not_found, "filtered response"};
  if (request.lacks_login && options.identity.monitoring.login)
    return answer_without_figures(leader_state::login_required);
  if (request.is_relayed && options.jetstream) return relay(request.question, now);
  const std::size_t max_bytes = request.max_bytes == 0
                                    ? most_leader_bytes
                                    : std::min(request.max_bytes, bytes_for_a_leaf(options));
  if (request.question.limit > 0) return list_here(request.question, max_bytes, now);
  auto report = report_here(request.question, now);
  if (report && report->size() > max_bytes) return answer_without_figures(leader_state::too_large);
  return report;
}

result<std::string> leader_reports::list_here(const leader_question& question,
                                              std::size_t max_bytes, observe::wall_time now) {
  const std::lock_guard lock(table_mutex_);
  if (!table_ || std::chrono::steady_clock::now() >= table_expires_) {
    table_.reset();
    const auto status = board_.current(now);
    // The streams would keep this thread waiting as they did the survey.
    if (!status->evidence.failure.empty())
      return error{errc::unavailable, status->evidence.failure};
    counted_ = std::chrono::steady_clock::now();
    const auto all =
        source_.jetstream({.depth = observe::jetstream_depth::consumers, .only_led = true});
    if (!all) return all.error();
    if (!*all) return answer_without_figures(leader_state::no_leader);
    table_.emplace(*all, status->problems);
    table_expires_ = std::chrono::steady_clock::now() + table_->reuse_time();
  }
  return table_->answer(question, max_bytes, std::chrono::steady_clock::now() - counted_);
}

result<std::string> leader_reports::report_here(const leader_question& question,
                                                observe::wall_time now) {
  using depth = observe::jetstream_depth;
  const auto status = board_.current(now);
  const auto all =
      source_.jetstream({.depth = question.consumer.empty() ? depth::streams : depth::consumers,
                         .account = question.account,
                         .stream = question.stream,
                         .consumer = question.consumer,
                         .only_led = true});
  if (!all) return all.error();
  if (!*all) return answer_without_figures(leader_state::no_leader);
  return answer_leaderz(question, **all, *status, board_);
}

std::vector<server_answer> leader_reports::ask(const std::set<std::string>& servers,
                                               const leader_question& question,
                                               const config::server_options& options,
                                               const observe::meta_snapshot& meta) {
  const std::vector<observe::jetstream_peer> linked = source_.jetstream_peers();
  std::map<std::string, std::string> bodies, subjects;
  std::map<std::string, server_answer> answers;
  for (const std::string& server : servers) {
    const auto member = std::ranges::find(meta.group.replicas, server, &replica_info::name);
    const std::string id = linked_server_id(linked, server);
    const std::string body = leader_request_body(question, options, id.empty() ? server : "");
    if (member != meta.group.replicas.end() && member->offline) {
      answers.emplace(server, server_answer{server, request_outcome::down});
    } else if (id.empty() && body.size() > bytes_for_a_leaf(options)) {
      answers.emplace(server, server_answer{server});
    } else {
      bodies[server] = body;
      subjects[server] = leaderz_subject(id.empty() ? "PING" : id);
    }
  }
  const auto send = [&](const std::string& server, const monitor_source::reply_handler& then) {
    source_.ask_system(subjects.at(server), bodies.at(server), leader_timeout, then);
  };
  answers.merge(poll_.ask(bodies, reply_cache::longest_wait, send));
  std::vector<server_answer> out;
  out.reserve(answers.size());
  for (auto& one : answers)
    out.push_back(std::move(one.second));
  return out;
}

result<std::string> leader_reports::ask_relay(const leader_question& question,
                                              const config::server_options& options,
                                              observe::wall_time now) {
  const std::string body = leader_request_body(question, options, {}, true);
  const auto status = board_.current(now);
  backlogz_view failed;
  failed.now = now;
  failed.knows_all_streams = false;
  for (const auto& peer : relays_among(source_.jetstream_peers(), status->evidence.links)) {
    const auto send = [&](const std::string&, const monitor_source::reply_handler& then) {
      source_.ask_system(leaderz_subject(peer.server_id), body, leader_timeout, then);
    };
    server_answer got = poll_.ask({{peer.name, body}}, relay_wait, send).at(peer.name);
    const leader_answer told(got);
    if (told.state() == leader_state::not_found) return render_leaderz(got);
    if (told.is_stale()) got.body.reset(); // its page would call old figures current
    else if (told.figures()["report"].exists()) return told.figures()["report"].json();
    failed.answers.push_back(std::move(got));
  }
  if (question.limit > 0) return render_backlogz(question, failed);
  if (!failed.answers.empty()) return render_leaderz(failed.answers.front());
  return render_leaderz(own_answer("", answer_without_figures(leader_state::no_leader)));
}

result<std::string> leader_reports::relay(const leader_question& question, observe::wall_time now) {
  const auto page = question.limit > 0 ? backlogz(question, now) : leaderz(question, now);
  if (!page && page.error().code != errc::not_found) return page.error();
  if (!page) return answer_without_figures(leader_state::not_found);
  if (page->size() > most_leader_bytes) return answer_without_figures(leader_state::too_large);
  return compact_document([&](json_writer& w) {
    w.member("state", leader_state::ok);
    w.key("report");
    w.raw(*page);
  });
}

result<stopz_page> leader_reports::stopz(const stopz_options& options) {
  const auto node = source_.node();
  if (!node) return node.error();
  const auto all = source_.jetstream(
      {.depth = observe::jetstream_depth::streams, .with_cluster_streams = true, .only_led = true});
  if (!all) return all.error();
  if (!*all) {
    stop_evidence none;
    none.server = node->server_name;
    none.is_starting = node->options->jetstream && !source_.is_removed_from_jetstream();
    return render_stopz(options, none);
  }
  const auto began = std::chrono::steady_clock::now();
  std::vector<server_answer> answers;
  if ((*all)->is_clustered()) answers = ask_for_led_groups(*node, *(*all)->meta);
  // An answer counts if it has come for this page, or just before.
  const auto max_age = std::max<std::chrono::nanoseconds>(std::chrono::steady_clock::now() - began,
                                                          2 * reply_cache::reused_for);
  return render_stopz(options, gather_stop_evidence(node->server_name, **all, answers, max_age));
}

result<std::string> leader_reports::serve_led_groups() {
  const auto node = source_.node();
  if (!node) return node.error();
  const auto all =
      source_.jetstream({.depth = observe::jetstream_depth::streams, .only_led = true});
  if (!all) return all.error();
  if (!*all) return error{errc::unavailable, "JetStream does not run"};
  return write_led_groups(**all,
                          trouble_of_server(node->lame_duck, lane_board::report(steady_now())));
}

/// The replicas of a stream are in one cluster unless it moves, so routes lead to their servers.
/// Only the meta leader may be out of direct reach.
std::vector<server_answer> leader_reports::ask_for_led_groups(const observe::node_snapshot& node,
                                                              const observe::meta_snapshot& meta) {
  const std::vector<observe::jetstream_peer> linked = source_.jetstream_peers();
  std::map<std::string, std::string> bodies, subjects;
  std::vector<server_answer> out;
  const auto is_silent = [&meta](const std::string& name) {
    const auto member = std::ranges::find(meta.group.replicas, name, &replica_info::name);
    return member != meta.group.replicas.end() && member->offline
           && std::ranges::count(meta.sick_peers, name) == 0;
  };
  // Not by the meta group's members: a server whose own member has failed knows none.
  for (const observe::jetstream_peer& peer : linked)
    if (const std::string id = linked_server_id(linked, peer.name);
        !id.empty() && !is_silent(peer.name)) {
      bodies[peer.name] = std::string(led_groups_question);
      subjects[peer.name] = "$SYS.REQ.SERVER." + id + ".JSZ";
    }
  for (const replica_info& member : meta.group.replicas) {
    if (member.name == node.server_name || bodies.contains(member.name)) continue;
    if (member.offline) {
      out.push_back(server_answer{member.name, request_outcome::down});
    } else if (member.name == meta.group.leader) {
      bodies[member.name] = meta_group_question(member.name, *node.options);
      subjects[member.name] = "$SYS.REQ.SERVER.PING.JSZ";
    }
  }
  const auto send = [&](const std::string& server, const monitor_source::reply_handler& then) {
    source_.ask_system(subjects.at(server), bodies.at(server), led_groups_timeout, then);
  };
  for (auto& one : group_poll_.ask(bodies, led_groups_timeout, send))
    out.push_back(std::move(one.second));
  return out;
}

void leader_reports::forget_old() {
  const auto now = std::chrono::steady_clock::now();
  if (const std::unique_lock idle(table_mutex_, std::try_to_lock); idle && now >= table_expires_)
    table_.reset();
  poll_.forget_old();
  group_poll_.forget_old();
}

} // namespace troupe::http
