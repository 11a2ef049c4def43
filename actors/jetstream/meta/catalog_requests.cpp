#include "actors/jetstream/meta/catalog_requests.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/jetstream/api/common_answers.hpp"
#include "actors/jetstream/meta/admission.hpp"
#include "actors/jetstream/meta/remote_streams.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/machine_port.hpp"
#include "config/version.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/level_rules.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/scope_header.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds report_patience{2}, restores_timeout{1};

constexpr std::chrono::seconds figures_lag{1};

bool is_scaling_without_room(const change_call& call, const call_reply& reply,
                             const api_router& router) {
  if (call.what != api_call::stream_update || reply.response.empty()) return false;
  const assignment_ptr stream = router.find(call.account, call.stream);
  const stream_config next = outline_stream_config(call.stream, call.body);
  return stream && std::max<std::int64_t>(next.num_replicas, 1) != std::ssize(stream->goal())
         && reply.response == error_response(call.what, lack_of_room(next.storage));
}

} // namespace

catalog_requests::caller catalog_requests::caller_of(routed_request& r) const {
  const std::lock_guard lock(local_.mutex);
  r.strictness = local_.strictness();
  const auto at = local_.accounts.find(r.account());
  if (at == local_.accounts.end() || at->second.it != r.request->account) return {};
  caller out{at->second.share, local_.server_limits(), {}};
  if (r.what.call == api_call::account_info) out.info = local_.limits_of(at->second);
  return out;
}

void catalog_requests::serve(const routed_ptr& r) {
  const api_call asked = r->what.call;
  const caller of = caller_of(*r);
  const bool is_back = r->route.deadline == r->request->route.deadline;
  if (is_back && asked != api_call::stream_restore) return router_.to_stream(r);
  if (r->request->account->is_system()) return serve_system(r);
  if (const auto response = refuse_caller(asked, r->request->headers, !of.share.empty()))
    return r->respond(*response);
  if (foreign_->is_on() && !r->what.stream.empty() && !is_system_call(asked)
      && r->route.purpose == request_purpose::as_asked) {
    r->leave_window(); // a silent nats-server would hold the place for long
    return foreign_->serve(r, [this, r, of] { serve_account(r, of); });
  }
  serve_account(r, of);
}

void catalog_requests::serve_account(const routed_ptr& r, const caller& of) {
  using enum api_call;
  const api_call asked = r->what.call;
  if (asked == stream_cancel_move) return cancel_change(r, of);
  if (changes_members(asked)) return members_.serve(r);
  switch (asked) {
  case api_call::account_info:
    return router_.ask_leader(
        r, barrier_call{}, true,
        [this, r, info = of.info](const call_reply&) { this->account_info(r, info); });
  case stream_create:
  case stream_update:
    return configure(r, of);
  case stream_delete:
    if (const auto why = check_empty_request(r->request->body)) return r->refuse(*why);
    return remove(r, {asked, r->account(), std::string(r->what.stream), {}, {}, {}, {}, {}},
                  success_response(asked));
  case stream_names:
  case stream_list:
    return list(r);
  case stream_restore:
    return restore(r, of);
  case stream_snapshot:
    r->route.purpose = request_purpose::alone;
    return router_.to_stream(r);
  default:
    if (!is_served_by_stream(asked) && !is_step_down(asked))
      return r->refuse(api_errc::bad_request);
    return router_.to_stream(r);
  }
}

void catalog_requests::serve_system(const routed_ptr& r) {
  const api_call asked = r->what.call;
  if (asked == api_call::account_purge) {
    if (const auto why = check_account_purge(r->what)) return r->refuse(*why);
    return remove(r, {asked, std::string(r->what.account), {}, {}, {}, {}, {}, {}},
                  account_purge_response());
  }
  if (asked == api_call::meta_leader_stepdown)
    return router_.ask_leader(r, step_down_call{r->request->body}, false,
                              [r](const call_reply& reply) { r->respond(reply.response); });
  if (asked == api_call::meta_rescue) return rescue_.serve(r);
  if (is_system_call(asked)) return members_.serve(r);
  r->respond(refuse_system_account(asked));
}

// Changes.

std::optional<change_call> catalog_requests::call_for(const routed_request& r, const caller& of,
                                                      std::int64_t replicas) const {
  const jetstream_limits* limits = limits_for(of.share, replicas);
  if (limits == nullptr) return std::nullopt;
  return change_call{r.what.call,
                     r.account(),
                     std::string(r.what.stream),
                     r.request->body,
                     of.share.contains("") ? "" : tier_of(replicas),
                     *limits,
                     of.server,
                     context_.cluster(),
                     context_.port.self()};
}

void catalog_requests::supersede_updates(const routed_ptr& by) {
  std::erase_if(open_updates_, [&by](const std::weak_ptr<routed_request>& one) {
    const routed_ptr earlier = one.lock();
    if (!earlier) return true;
    earlier->is_superseded =
        earlier->what.stream == by->what.stream && earlier->account() == by->account();
    return earlier->is_superseded;
  });
  open_updates_.emplace_back(by);
}

void catalog_requests::configure(const routed_ptr& r, const caller& of) {
  stream_config_request asked;
  if (auto why = read_request(r->request->body, r->strictness, asked)) return r->refuse(*why);
  const bool is_scoped = confine_stream(asked.config, r->request->headers);
  // A meta leader of an earlier release would not know the feature.
  if (auto why = check_level(asked.config, context_.port.level())) return r->refuse(*why);
  auto made = call_for(*r, of, asked.config.num_replicas);
  if (!made) return r->refuse(api_errc::no_limits);
  change_call call = std::move(*made);
  if (is_scoped) call.body = to_json(asked);
  if (call.what == api_call::stream_update) supersede_updates(r);
  if (const assignment_ptr stream = router_.find(call.account, call.stream))
    call.favorite = router_.leader_of(*r->request->account, *stream);
  if (call.what == api_call::stream_create
      || asked.config.consumer_limits == decltype(asked.config.consumer_limits){})
    return propose(r, call);
  router_.ask_leader(r, barrier_call{}, true,
                     [this, r, call, next = std::move(asked.config)](const call_reply&) {
                       check_consumers(r, call, next);
                     });
}

void catalog_requests::check_consumers(const routed_ptr& r, const change_call& call,
                                       const stream_config& next) {
  const assignment_ptr stream = router_.catalog().find(call.account, call.stream);
  const stream_config* old = router_.catalog().account(call.account).registry.find(call.stream);
  if (!stream || old->consumer_limits == next.consumer_limits) return propose(r, call);
  raft::node_id node = router_.leader_of(*r->request->account, *stream);
  if (node == raft::node_id{}) node = router_.replica_of(*stream);
  if (node == raft::node_id{}) return r->refuse(api_errc::stream_offline);
  gather(r, {{node, report_call{call.account, {call.stream}, false, call.body}}},
         [this, r, call](const std::vector<node_report>& all) {
           if (all.empty()) return r->refuse(api_errc::cluster_not_avail);
           if (all[0].consumers_beyond.empty()) return propose(r, call);
           r->refuse(consumers_beyond_error(all[0].consumers_beyond));
         });
}

void catalog_requests::ask_for_change(const routed_ptr& r, const change_call& call,
                                      const call_port::on_reply& then) {
  const bool may_repeat = call.what != api_call::stream_update;
  router_.ask_leader(r, call, may_repeat, [=, this](const call_reply& reply) {
    if (reply.restoring.empty()) return then(reply);
    const auto left = std::make_shared<std::size_t>(reply.restoring.size());
    for (const raft::node_id node : reply.restoring)
      calls_.call(node, restores_call{}, context_.now() + restores_timeout,
                  [=, this](const call_reply&) {
                    if (--*left == 0) router_.ask_leader(r, call, may_repeat, then);
                  });
  });
}

/// The stream's leader gives the answer, behind its interest in the stream's subjects.
void catalog_requests::propose(const routed_ptr& r, const change_call& call) {
  const bool creates = call.what == api_call::stream_create;
  const assignment_ptr seen = router_.find(call.account, call.stream);
  ask_for_change(r, call, [this, r, call, creates, seen](const call_reply& reply) {
    // A purge may have made room that the leader has not heard of yet.
    if (const nanos heard = r->began + figures_lag;
        context_.now() < heard && is_scaling_without_room(call, reply, router_)) {
      const auto repeat = [this, r, call, heard, seen, refusal = reply.response] {
        // The repetition must not overwrite a later update. The meta leader may know of more.
        const assignment_ptr stream = router_.find(call.account, call.stream);
        const bool is_unchanged = !r->is_superseded && seen && stream && stream->id == seen->id
                                  && stream->config == seen->config;
        if (is_unchanged && context_.now() < heard) return false;
        change_call again = call;
        if (is_unchanged) again.expected_version = stream->version;
        if (is_unchanged) propose(r, again);
        else r->respond(refusal);
        return true;
      };
      return router_.await(r, repeat, [r, refusal = reply.response] { r->respond(refusal); });
    }
    if (reply.streams.size() != 1) return r->respond(reply.response);
    if (reply.has_changed)
      r->front.advise_action(r->request->account, reply.streams[0].name,
                             creates ? stream_action::create : stream_action::modify);
    r->route.purpose = creates ? request_purpose::created : request_purpose::updated;
    r->route.version = value(reply.streams[0].version);
    router_.to_stream(r);
  });
}

/// The answer waits until the stream takes no more messages.
void catalog_requests::remove(const routed_ptr& r, const change_call& call,
                              const std::string& response) {
  const routing::account_ptr in = local_.account_named(call.account);
  router_.ask_leader(r, call, false, [=, this](const call_reply& reply) {
    if (!reply.response.empty()) return r->respond(reply.response);
    const auto answer = [r, in, response, streams = reply.streams] {
      for (const stream_assignment& stream : streams)
        r->front.advise_action(in, stream.name, stream_action::remove);
      r->respond(response);
    };
    const auto has_ended = [this, in, answer, streams = reply.streams] {
      for (const stream_assignment& stream : streams)
        if (in && router_.leader_of(*in, stream) != raft::node_id{}) return false;
      answer();
      return true;
    };
    router_.await(r, has_ended, answer);
  });
}

/// The limits are those for the replicas that the stream returns to.
void catalog_requests::cancel_change(const routed_ptr& r, const caller& of) {
  router_.ask_leader(r, barrier_call{}, true, [this, r, of](const call_reply&) {
    const assignment_ptr stream = router_.find(r->account(), r->what.stream);
    if (!stream) return r->refuse(api_errc::stream_not_found);
    if (!stream->is_changing()) return members_.serve(r);
    auto call = call_for(*r, of, stream->origin_replicas());
    if (!call) return r->refuse(api_errc::no_limits);
    members_.serve(r, std::move(*call));
  });
}

/// One node reserves the stream and restores it. The catalog adopts it, and adds the other
/// replicas.
void catalog_requests::restore(const routed_ptr& r, const caller& of) {
  restore_request asked;
  if (auto why = read_request(r->request->body, r->strictness, asked)) return r->refuse(*why);
  const bool is_scoped = confine_stream(asked.config, r->request->headers);
  if (auto why = check_level(asked.config, context_.port.level())) return r->refuse(*why);
  if (r->route.is_bounded_restore)
    if (auto why = router_.registry_of(r->account())
                       .check_size(asked.config, restore_bound_factor * of.server.size_factor))
      return r->refuse(*why);
  auto call = call_for(*r, of, asked.config.num_replicas);
  if (!call) return r->refuse(api_errc::no_limits);
  if (is_scoped) call->body = R"({"config":)" + to_json(asked.config) + "}";
  const bool migrates = r->route.purpose == request_purpose::migration;
  // Public chunks stay here if they can, since route permissions may block them.
  const bool is_private = r->route.is_operator();
  // A command's first call has no favorite, or its node would get all streams. The chosen node
  // calls again.
  const bool may_stay = r->request->route.deadline != nanos{} || (!migrates && !is_private);
  if (may_stay) call->restore = random_seed() | 1;
  else call->favorite = {};
  const auto ticket = may_stay ? restores_.open(call->restore) : nullptr;
  ask_for_change(r, *call, [this, r, migrates, ticket, sent = *call](const call_reply& reply) {
    if (reply.streams.size() != 1 || reply.streams[0].peers.empty())
      return r->respond(reply.response);
    const std::vector<raft::node_id>& peers = reply.streams[0].peers;
    if (migrates && r->route.version == 0) return r->respond(restore_response({})); // a dry run
    const raft::node_id self = context_.port.self();
    if (!migrates && !ticket) return pass_restore(r, has_node(peers, self) ? self : peers.front());
    r->route.restore = has_node(peers, self) ? ticket : nullptr;
    if (r->route.restore) restores_.on_granted(sent);
    router_.pass(r, r->route.restore ? self : peers.front(),
                 migrates ? request_purpose::migration : request_purpose::alone);
  });
}

/// A node takes no requests of an account that it has not loaded, so it is asked to load it. If it
/// does not, as without its resolver, this node tries in its place.
void catalog_requests::pass_restore(const routed_ptr& r, raft::node_id to) {
  const raft::node_id self = context_.port.self();
  const nanos now = context_.now();
  const nanos until = now + (r->route.deadline - now) / 2; // the rest is for the reservation
  const auto attempt = [this, r, to, self, until] {
    routing::account& in = *r->request->account;
    const bool has_account =
        to == self
        || in.shard(context_.port.home().index()).core().has_interest(forward_subject(to));
    if (!has_account && context_.now() < until && !router_.needs_detour(in, to)) return false;
    router_.pass(r, has_account ? to : self, request_purpose::alone);
    return true;
  };
  if (attempt()) return;
  calls_.call(to, report_call{r->account(), {}, false, {}}, until, [](const call_reply&) {});
  router_.await(r, attempt, [r] { r->refuse(api_errc::cluster_not_avail); });
}

// Questions.

void catalog_requests::list(const routed_ptr& r) {
  stream_list_request asked;
  if (auto why = read_list_request(r->what.call, r->request->body, r->strictness, asked))
    return r->refuse(*why);
  // Clients look a stream up by a subject, which only one side can have.
  if (!foreign_->is_on() || router_.has_stream_for(r->account(), asked.subject))
    return list_with(r, asked, {});
  foreign_->names(r, asked.subject, [this, r, asked](std::vector<std::string> foreign) {
    list_with(r, asked, std::move(foreign));
  });
}

void catalog_requests::list_with(const routed_ptr& r, const stream_list_request& asked,
                                 std::vector<std::string> foreign) {
  router_.ask_leader(
      r, barrier_call{}, true, [this, r, asked, foreign = std::move(foreign)](const call_reply&) {
        const catalog_account& in = router_.catalog().account(r->account());
        std::vector<std::string> all =
            asked.subject.empty() ? names_of(in.streams) : in.registry.names(asked.subject);
        const auto is_foreign = [&in](const std::string& name) {
          return !in.streams.contains(name);
        };
        std::ranges::copy_if(foreign, std::back_inserter(all), is_foreign);
        if (!foreign.empty()) std::ranges::sort(all);
        all.erase(std::unique(all.begin(), all.end()), all.end());
        keep_visible_streams(all, r->request->headers);
        api_page page;
        const auto cost_of = [&in](const std::string& name) -> std::size_t {
          const auto at = in.streams.find(name);
          return at != in.streams.end() ? json_cost(at->second->config) : 0;
        };
        const auto names = page_by_cost(all, r->what.call, asked, cost_of, page);
        if (r->what.call == api_call::stream_names)
          return r->respond(stream_names_response(names, page));
        std::vector<std::string> own, theirs;
        std::ranges::partition_copy(names, std::back_inserter(theirs), std::back_inserter(own),
                                    is_foreign);
        foreign_->infos(r, theirs,
                        [this, r, own, page](const unmoved_streams::stream_infos& infos) {
                          list_infos(r, own, page, infos);
                        });
      });
}

void catalog_requests::list_infos(const routed_ptr& r, std::span<const std::string> names,
                                  const api_page& page,
                                  const unmoved_streams::stream_infos& foreign) {
  std::map<raft::node_id, report_call> wanted;
  std::map<std::string, std::string> missing, known;
  for (const auto& [name, info] : foreign)
    if (info.empty()) missing[name] = "nats-server does not answer";
    else known[name] = info;
  for (const std::string& name : names) {
    const assignment_ptr stream = router_.find(r->account(), name);
    if (!stream) continue; // deleted while nats-server answered
    raft::node_id node = router_.leader_of(*r->request->account, *stream);
    if (node == raft::node_id{}) node = router_.replica_of(*stream);
    missing[name] = node == raft::node_id{} ? "its servers are down" : "it does not answer";
    if (node == raft::node_id{}) {
      known[name] = offline_stream_info(router_.catalog(), *stream, context_.tools);
      continue;
    }
    wanted[node].account = r->account();
    wanted[node].streams.push_back(name);
  }
  gather(r, wanted, [r, page, missing, known](std::vector<node_report> all) {
    std::map<std::string, std::string> offline = missing, by_name = known;
    for (node_report& report : all)
      for (stream_text& one : report.streams) {
        if (!missing.contains(one.name)) continue;
        if (one.info.empty()) offline[one.name] = one.offline;
        else if (offline.erase(one.name) > 0) by_name[one.name] = std::move(one.info);
      }
    std::vector<std::string> infos;
    infos.reserve(by_name.size());
    for (auto& [name, info] : by_name)
      infos.push_back(std::move(info));
    r->respond(stream_list_response_of(infos, page, offline));
  });
}

void catalog_requests::account_info(const routed_ptr& r, jetstream_account_info info) {
  const catalog_account& in = router_.catalog().account(r->account());
  for (const auto& [name, stream] : in.streams)
    add_stream(info, in.registry.find(name));
  add_offline_usage(info, in, context_.tools, context_.port);
  std::map<raft::node_id, report_call> wanted;
  for (const auto& [id, node] : router_.catalog().nodes())
    if (context_.port.is_up(id)) wanted[id] = {r->account(), {}, true, {}};
  gather(r, wanted, [r, known = std::move(info)](const std::vector<node_report>& all) {
    jetstream_account_info sum = known;
    for (const node_report& report : all) {
      sum.api.total += report.api_total;
      sum.api.errors += report.api_errors;
      for (const usage_row& row : report.usage)
        add_usage(sum, row);
    }
    r->respond(account_info_response(sum));
  });
}

void catalog_requests::gather(const routed_ptr& r,
                              const std::map<raft::node_id, report_call>& wanted, reports then) {
  if (wanted.empty()) return then({});
  struct gathering {
    std::size_t left;
    reports then;
    std::vector<node_report> all{};
  };
  const auto state = std::make_shared<gathering>(gathering{wanted.size(), std::move(then)});
  const nanos deadline = std::max(r->route.deadline, context_.now() + report_patience);
  for (const auto& [node, call] : wanted)
    calls_.call(node, call, deadline, [state](call_reply reply) {
      if (reply.outcome == call_outcome::done) state->all.push_back(std::move(reply.report));
      if (--state->left == 0) state->then(std::move(state->all));
    });
}

} // namespace troupe::jetstream
