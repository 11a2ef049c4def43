#include "actors/jetstream/meta/api_router.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/jetstream/replica/missing_peers.hpp"
#include "actors/jetstream/replica/replica_rules.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/request_body.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

/// Longer than a failover after silence, shorter than the 5 s that clients wait.
constexpr std::chrono::seconds wait_for_leader{3};
constexpr nanos shortest_pause = std::chrono::milliseconds(1);
constexpr nanos longest_pause = std::chrono::milliseconds(25);

/// The clients of other servers cannot be told apart, and share a name.
std::string window_client(const routed_request& r) {
  const routing::producer_ref& from = r.request->producer;
  return std::to_string(from.is_remote() ? 0 : value(from.id)) + ' ' + r.account();
}

} // namespace

routed_request::routed_request(api_front& to, api_request_ptr taken, nanos now)
    : front(to), request(std::move(taken)), what(parse_api_subject(request->subject)), began(now),
      route(request->route) {
  if (route.deadline == nanos{}) route.deadline = now + wait_for_leader;
}

// Turns.

void api_router::begin_in_turn(const routed_ptr& r, std::function<void()> work) {
  if (r->request->route.deadline != nanos{}) {
    r->number = ++last_number_;
    return go_on_in_turn(r, std::move(work));
  }
  using enum api_call;
  const api_call call = r->what.call;
  if (is_served_by_stream(call) && find(r->account(), r->what.stream)) {
    begin_with(wait_for_leader, {r, std::move(work)});
    return take_turns();
  }
  const bool is_change = call == stream_create || call == stream_update || call == stream_delete;
  const bool only_adds =
      call == stream_create || call == consumer_create || call == consumer_durable_create;
  if (!only_adds && !may_pass_again(*r->request)) work = unless_outdated(r, std::move(work));
  window_->add(window_client(*r), {{r, std::move(work)}, is_change, r->began});
  take_turns();
}

std::function<void()> api_router::unless_outdated(const routed_ptr& r,
                                                  std::function<void()> work) const {
  return [this, r, work = std::move(work), late = r->route.deadline,
          seen = find(r->account(), r->what.stream)] {
    const assignment_ptr stream = find(r->account(), r->what.stream);
    if (context_.now() < late || !stream
        || (seen && seen->id == stream->id && seen->version == stream->version))
      return work();
    r->refuse(explained_error(api_errc::cluster_not_avail,
                              "the stream has changed while this request waited"));
  };
}

void api_router::begin_with(nanos patience, turn_job job) {
  const routed_ptr r = job.request;
  r->number = ++last_number_;
  r->began = context_.now();
  auto begin = [this, patience, job = std::move(job)] {
    if (patience <= nanos{}) return refuse_without_meta(job.request);
    job.request->route.deadline = context_.now() + patience;
    job.work();
  };
  turns_.add(r->account(), job_stage::begins, {r, std::move(begin)});
}

void api_router::admit_from_window() {
  const auto leave = [this, weak = std::weak_ptr(window_)](const routed_request& r) {
    const auto window = weak.lock();
    if (!window) return;
    window->on_end(window_client(r), !r.is_unserved, r.began, context_.now());
    if (window->has_next()) context_.wake();
  };
  while (auto next = window_->take()) {
    if (next->is_change) next->job.request->on_leaving_window = leave;
    begin_with(wait_for_leader - (context_.now() - next->waits_since), std::move(next->job));
  }
}

void api_router::go_on_in_turn(const routed_ptr& r, std::function<void()> work) {
  turns_.add(r->account(), job_stage::goes_on, {r, std::move(work)});
  take_turns();
}

void api_router::decide_in_turn(const std::string& account, call_port::on_reply reply,
                                std::function<void(call_port::on_reply)> work) {
  const nanos too_late = context_.now() + wait_for_leader / 3;
  auto decide = [this, too_late, reply = std::move(reply), work = std::move(work)] {
    if (context_.now() < too_late) return work(reply);
    call_reply again;
    again.outcome = call_outcome::again;
    reply(std::move(again));
  };
  turns_.add(account, job_stage::goes_on, {nullptr, std::move(decide)});
  take_turns();
}

void api_router::take_turns() {
  admit_from_window();
  while (const auto job = turns_.take(context_.now())) {
    const nanos began = steady_now();
    job->work();
    turns_.on_done(began, steady_now());
  }
}

bool api_router::follows_open_change(const routed_request& r) const {
  const auto oldest = open_changes_.lower_bound({r.account(), 0});
  return oldest != open_changes_.end() && oldest->first == r.account() && oldest->second < r.number;
}

// Waiting.

void api_router::await(const routed_ptr& r, std::function<bool()> attempt,
                       std::function<void()> give_up) {
  if (!attempt()) later({r, std::move(attempt), std::move(give_up)});
}

void api_router::later(waiting what) {
  const nanos now = context_.now();
  const nanos waited = wait_for_leader - (what.request->route.deadline - now);
  const nanos pause =
      std::clamp(std::max(waited, now - what.request->began) / 8, shortest_pause, longest_pause);
  waits_.emplace(now + pause, std::move(what));
}

void api_router::advance() {
  const nanos now = context_.now();
  refuse_late(now);
  take_turns();
  while (!waits_.empty() && waits_.begin()->first <= now) {
    waiting one = std::move(waits_.extract(waits_.begin()).mapped());
    const routed_ptr r = one.request;
    go_on_in_turn(r, [this, one = std::move(one)]() mutable {
      if (context_.now() >= one.request->route.deadline) one.give_up();
      else if (!one.attempt()) later(std::move(one));
    });
  }
}

nanos api_router::next_due() const {
  return std::min({turns_.next_due(), waits_.empty() ? nanos::max() : waits_.begin()->first,
                   front_.with_awaited([](awaited_answers& all) { return all.next_due(); })});
}

void api_router::on_peers() {
  const auto is_gone = [this](raft::node_id node, raft::incarnation start) {
    if (node == context_.port.self()) return false;
    const raft::peer_state* peer = context_.port.peer(node);
    return peer == nullptr || !peer->is_reachable() || peer->start != start;
  };
  for (const api_request_ptr& request :
       front_.with_awaited([&](awaited_answers& all) { return all.take_lost(is_gone); }))
    if (!may_pass_again(*request)
        || !front_.route_again(parse_api_subject(request->subject).call, request))
      refuse_passed(request);
}

void api_router::refuse_late(nanos now) const {
  for (const api_request_ptr& request :
       front_.with_awaited([now](awaited_answers& all) { return all.take_late(now); }))
    refuse_passed(request);
}

void api_router::refuse_passed(const api_request_ptr& request) const {
  front_.respond(request, error_response(parse_api_subject(request->subject).call,
                                         make_api_error(api_errc::cluster_not_avail)));
}

void api_router::refuse_all() {
  refuse_late(nanos::max());
  for (const auto& one : window_->take_all())
    one.job.request->refuse(api_errc::cluster_not_avail);
  while (const auto job = turns_.take(nanos::max()))
    if (job->request) job->request->refuse(api_errc::cluster_not_avail);
  for (const auto& [due, one] : std::exchange(waits_, {}))
    one.request->refuse(api_errc::cluster_not_avail);
}

api_error api_router::lacking(const routed_request& r, api_errc code,
                              std::span<const raft::node_id> nodes) const {
  api_error why = make_api_error(code);
  why.description += missing_text(nodes, context_.port, context_.tools);
  if (r.route.purpose == request_purpose::updated) why.description += "; the change is recorded";
  return why;
}

// The meta leader.

void api_router::refuse_without_meta(const routed_ptr& r) const {
  r->is_unserved = context_.now() >= r->route.deadline;
  if (!meta_) return r->refuse(api_errc::cluster_not_avail);
  r->refuse(lacking(*r, api_errc::cluster_not_avail, meta_->member().members().voters));
}

bool api_router::has_stream_for(std::string_view account, const std::string& subject) const {
  return meta_ && !subject.empty() && !has_wildcard(subject)
         && !catalog().account(account).registry.names(subject).empty();
}

bool api_router::is_any_server_departing() const {
  return meta_
         && std::ranges::any_of(catalog().domain().departures, [this](const node_departure& one) {
              return meta_->member().members().contains(one.node);
            });
}

bool api_router::removes_this_server(const routed_request& r) const {
  server_request asked;
  if (r.what.call != api_call::server_remove || !meta_
      || read_request(r.request->body, unknown_fields::ignored, asked))
    return false;
  const catalog_node* node =
      catalog().find_node(asked.peer_id.empty() ? asked.peer : asked.peer_id);
  return node != nullptr && node->id == context_.port.self();
}

void api_router::await_own_removal(const routed_ptr& r, raft::log_index entry) {
  own_removals_.push_back(r);
  const auto has_left = [this, entry] {
    if (!meta_ || meta_->applied() < entry || is_any_server_departing()) return false;
    confirm_own_removal();
    return true;
  };
  await(r, has_left, [this] { confirm_own_removal(); });
}

void api_router::confirm_own_removal() {
  for (const routed_ptr& r : std::exchange(own_removals_, {}))
    r->respond(success_response(r->what.call));
}

void api_router::ask_leader(const routed_ptr& r, call_body call, bool may_repeat,
                            const call_port::on_reply& then) {
  const auto shared = std::make_shared<const call_body>(std::move(call));
  const auto may_call = [this, r, is_barrier = std::holds_alternative<barrier_call>(*shared)] {
    return meta_leader() != raft::node_id{} && !(is_barrier && follows_open_change(*r));
  };
  if (may_call()) return call_leader(r, shared, may_repeat, then);
  later({r,
         [=, this] {
           if (!may_call()) return false;
           call_leader(r, shared, may_repeat, then);
           return true;
         },
         [this, r] { refuse_without_meta(r); }});
}

void api_router::call_leader(const routed_ptr& r, const std::shared_ptr<const call_body>& call,
                             bool may_repeat, const call_port::on_reply& then) {
  const auto give_up = [this, r] { refuse_without_meta(r); };
  if (std::holds_alternative<change_call>(*call)) open_changes_.emplace(r->account(), r->number);
  calls_.call(meta_leader(), *call, r->route.deadline, [=, this](call_reply reply) {
    open_changes_.erase({r->account(), r->number});
    if (reply.outcome == call_outcome::done) {
      // A new stream keeps its place until it has a leader. An old one may lack its quorum.
      const bool is_new = r->what.call == api_call::stream_create && reply.has_changed;
      if (!is_new && std::holds_alternative<change_call>(*call)) r->leave_window();
      if (reply.response.empty() && removes_this_server(*r))
        return await_own_removal(r, reply.index);
      const auto has_entry = [this, then, reply = std::move(reply)] {
        if (!meta_ || meta_->applied() < reply.index) return false;
        then(reply);
        return true;
      };
      return go_on_in_turn(r, [=, this] { await(r, has_entry, give_up); });
    }
    if (reply.outcome != call_outcome::again && !may_repeat) return give_up();
    const auto repeat = [=, this] {
      ask_leader(r, *call, may_repeat, then);
      return true;
    };
    later({r, repeat, give_up});
  });
}

// Streams.

raft::node_id api_router::leader_of(routing::account& in, const stream_assignment& stream) const {
  const routing::shard_actor& shard = in.shard(context_.port.home().index());
  for (const raft::node_id peer : stream.peers)
    if (context_.port.is_reachable(peer)
        && shard.core().has_interest(leader_subject(stream.id, peer)))
      return peer;
  return {};
}

raft::node_id api_router::replica_of(const stream_assignment& stream) const {
  // The replicas that a change adds may still be empty.
  for (const auto* nodes : {&stream.moves.change.origin, &stream.peers}) {
    if (has_node(*nodes, context_.port.self())) return context_.port.self();
    for (const raft::node_id peer : *nodes)
      if (context_.port.is_up(peer)) return peer;
  }
  return {};
}

void api_router::to_stream(const routed_ptr& r) {
  const auto search = std::make_shared<stream_search>();
  waiting what{r, [this, r, search] { return try_stream(r, search); },
               [this, r] { give_up_stream(r); }};
  // A request that comes back has met a node whose view differs from this one's.
  if (r->request->route.deadline != nanos{} || !what.attempt()) later(std::move(what));
}

bool api_router::needs_detour(routing::account& in, raft::node_id node) const {
  const raft::peer_state* peer = context_.port.peer(node);
  return peer != nullptr && peer->is_up && context_.is_beyond_leaf(peer->facts)
         && !in.shard(context_.port.home().index()).core().has_interest(forward_subject(node));
}

bool api_router::try_stream(const routed_ptr& r, const std::shared_ptr<stream_search>& search) {
  if (!meta_) return false;
  const assignment_ptr stream = meta_->catalog().find(r->account(), r->what.stream);
  if (const raft::node_id leader =
          stream ? leader_of(*r->request->account, *stream) : raft::node_id{};
      leader != raft::node_id{}) {
    pass(r, leader, r->route.purpose);
    return true;
  }
  // Only the nodes on its own side know the leader.
  for (const raft::node_id peer : stream ? stream->peers : std::vector<raft::node_id>{}) {
    if (!needs_detour(*r->request->account, peer)) continue;
    pass(r, peer, r->route.purpose);
    return true;
  }
  if (!rules_in_force.confirms_absence) search->current_at = meta_->applied();
  if (search->current_at && meta_->applied() >= *search->current_at) {
    // A request that comes back has just had a leader, so it waits for the next one.
    if (stream && !stream->unsupported.empty() && r->request->route.deadline == nanos{}) {
      give_up_stream(r);
      return true;
    }
    if (stream && replica_of(*stream) != raft::node_id{}) return false;
    const auto why = check_request_body(r->what, r->request->body, r->strictness, true);
    r->refuse(why.value_or(stream ? lacking(*r, api_errc::stream_offline, stream->peers)
                                  : make_api_error(api_errc::stream_not_found)));
    return true;
  }
  if (search->current_at || search->is_asking || meta_leader() == raft::node_id{}) return false;
  if (follows_open_change(*r)) return false;
  search->is_asking = true;
  calls_.call(meta_leader(), barrier_call{}, r->route.deadline, [search](const call_reply& reply) {
    search->is_asking = false;
    if (reply.outcome == call_outcome::done) search->current_at = reply.index;
  });
  return false;
}

/// A replica answers an info with its own state, and other calls with the reason if it is offline.
void api_router::give_up_stream(const routed_ptr& r) {
  const assignment_ptr stream = find(r->account(), r->what.stream);
  if (!stream) return refuse_without_meta(r);
  if (!stream->unsupported.empty())
    return r->refuse(make_api_error(api_errc::stream_offline_reason, stream->unsupported));
  const raft::node_id replica = replica_of(*stream);
  const bool are_all_up = std::ranges::all_of(
      stream->peers, [this](raft::node_id peer) { return context_.port.is_up(peer); });
  // A leader postpones an update while its followers reopen their files for it.
  const bool is_postponed = r->route.purpose == request_purpose::updated
                            && leader_of(*r->request->account, *stream) != raft::node_id{};
  if (replica == raft::node_id{} || is_postponed
      || (!are_all_up && r->what.call != api_call::stream_info))
    return r->refuse(lacking(*r, api_errc::cluster_not_avail, stream->peers));
  pass(r, replica, request_purpose::last_resort);
}

void api_router::pass(const routed_ptr& r, raft::node_id to, request_purpose purpose) {
  r->leave_window();
  auto next = std::make_shared<api_request>(*r->request);
  next->route = r->route;
  next->route.purpose = purpose;
  if (to == context_.port.self())
    return front_.gate_of(r->account(), r->what.stream).post([next](api_gate& gate) {
      gate.dispatch(next);
    });
  const raft::peer_state* peer = context_.port.peer(to);
  api_gate& gate = front_.gate_at(context_.port.home().index());
  if (peer == nullptr
      || !gate.forward(to, peer->start, next, needs_detour(*r->request->account, to)))
    later({r,
           [this, r] {
             to_stream(r);
             return true;
           },
           [r, name = context_.tools.name_of(to)] {
             r->refuse(explained_error(api_errc::cluster_not_avail,
                                       name
                                           + " takes no requests of this account; check its "
                                             "routes, and that the account has JetStream there"));
           }});
}

} // namespace troupe::jetstream
