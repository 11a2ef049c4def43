#include "actors/jetstream/api/api_gate.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <utility>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/api/revocation_client.hpp"
#include "actors/jetstream/requests/stream_requests.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/jetstream/stream/imported_service.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/routing/message_trace.hpp"
#include "protocol/codec/field_codec.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/advisory.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/use_check_header.hpp"
#include "protocol/json/syntax.hpp"

namespace troupe::jetstream {
namespace {

/// Disjoint, and none matches CONSUMER.MSG.NEXT.<stream>.<consumer> or DIRECT.GET.<stream>.
constexpr std::array<std::string_view, 9> gate_filters{"$JS.API.*",
                                                       "$JS.API.*.*",
                                                       "$JS.API.STREAM.*.>",
                                                       "$JS.API.CONSUMER.*.*",
                                                       "$JS.API.CONSUMER.*.*.*",
                                                       "$JS.API.CONSUMER.CREATE.*.*.>",
                                                       "$JS.API.CONSUMER.DURABLE.*.*.>",
                                                       "$JS.API.CONSUMER.LEADER.*.*.>",
                                                       "$JS.API.CONSUMER.PEER.*.*.>"};
constexpr std::string_view system_gate_filter = "$JS.API.>";
constexpr std::string_view audit_subject = "$JS.EVENT.ADVISORY.API";
constexpr std::size_t most_requesters = 4096;

std::string forwarded_headers(const api_request& request, std::string_view cluster) {
  if (parse_api_subject(request.subject).call != api_call::stream_info
      || find_header(request.headers, entry_cluster_header))
    return request.headers;
  return add_header(request.headers, entry_cluster_header, cluster);
}

} // namespace

bool is_served_by_stream(api_call call) {
  switch (call) {
  case api_call::stream_info:
  case api_call::stream_purge:
  case api_call::message_get:
  case api_call::message_delete:
  case api_call::stream_redrive:
  case api_call::consumer_create:
  case api_call::consumer_durable_create:
  case api_call::consumer_names:
  case api_call::consumer_list:
  case api_call::consumer_info:
  case api_call::consumer_delete:
  case api_call::consumer_pause:
  case api_call::consumer_unpin:
  case api_call::consumer_reset:
    return true;
  default:
    return false;
  }
}

api_gate::api_gate(api_front& front, reactor& home, client_id id)
    : front_(front), home_(home), id_(id),
      client_(routing::spawn_internal_client(home, "jetstream", id)),
      audit_(home, front.size_factor(), [this](use_check check) { send_check(std::move(check)); }) {
}

void api_gate::post(std::function<void(api_gate&)> task) {
  routing::run_on(client_.handle, [this, alive = front_.shared_from_this(), task = std::move(task)](
                                      routing::internal_client&) { task(*this); });
}

void api_gate::serve(const routing::account_ptr& account, std::shared_ptr<api_counters> counters) {
  const bool defers_to_leaf = !counters && front_.identity().has_open_border(account->name());
  if (const auto known = accounts_.find(account->name());
      known != accounts_.end() && known->second.defers_to_leaf != defers_to_leaf)
    forget(account->name());
  served_account& served = accounts_[account->name()];
  served.defers_to_leaf = defers_to_leaf;
  served.counters = std::move(counters);
  if (!served.account) served.account = account;
  served.account->peers()->service(home_.index()) = this;
  if (served.account->shard_if_any(home_.index()) != nullptr) subscribe(served);
}

void api_gate::on_shard_opened(const std::string& account) { subscribe(accounts_.at(account)); }

void api_gate::subscribe(served_account& served) {
  routing::account& in = *served.account;
  routing::shard_actor& shard = in.shard(home_.index());
  const auto keep = [&served](routing::subscription* sub) {
    if (sub != nullptr) served.from_nodes.push_back(sub);
  };
  if (is_clustered() && (served.counters || in.is_system())
      && !std::exchange(served.takes_forwarded, true)) {
    const raft::node_id self = front_.identity().node;
    // The home has a shard from the start. It asks for the answers to all reactors, since the
    // interest of a new shard could reach another cluster later than its first request.
    const bool is_home = in.home() == home_.index();
    if (is_home) keep(shard.subscribe_private(this, forward_subject(self), {}, in.name()));
    const std::string answers =
        is_home ? answers_filter(self) : answer_subject(self, home_.index(), "*");
    keep(shard.subscribe_private(this, answers, {}, in.name()));
  }
  served.is_subscribed = true;
  follow_standing(served);
}

std::vector<routing::subscription*> api_gate::subscribe_to_api(const served_account& served) {
  routing::account& in = *served.account;
  std::string queue;
  if (is_clustered())
    queue = served.defers_to_leaf ? std::string(local_gate_group)
                                  : api_queue_group(front_.identity().domain);
  std::vector<routing::subscription*> made;
  const auto add = [&](std::string_view filter) {
    if (auto* const sub = in.shard(home_.index()).subscribe_gate(this, filter, queue, in.name()))
      made.push_back(sub);
  };
  if (in.is_system()) add(system_gate_filter);
  else std::ranges::for_each(gate_filters, add);
  return made;
}

void api_gate::set_standing_aside(bool stands_aside) {
  stands_aside_ = stands_aside;
  for (auto& [name, served] : accounts_)
    if (served.is_subscribed) follow_standing(served);
}

void api_gate::follow_standing(served_account& served) {
  // The answer for an account without JetStream needs no disk.
  if (stands_aside_ && (served.counters || served.account->is_system()))
    served.account->shard(home_.index()).unsubscribe_all(std::exchange(served.from_clients, {}));
  else if (served.from_clients.empty()) served.from_clients = subscribe_to_api(served);
}

bool api_gate::is_clustered() const { return front_.identity().node != raft::node_id{}; }

void api_gate::forget(const std::string& account) {
  const auto gone = accounts_.extract(account);
  if (!gone) return;
  served_account& served = gone.mapped();
  served.account->peers()->service(home_.index()) = nullptr;
  if (!served.is_subscribed) return;
  routing::shard_actor& shard = served.account->shard(home_.index());
  shard.unsubscribe_all(served.from_nodes);
  shard.unsubscribe_all(served.from_clients);
}

void api_gate::close() {
  if (revocations_) revocations_->close();
  audit_.close();
  while (!accounts_.empty())
    forget(accounts_.begin()->first);
  client().quit(caf::exit_reason::user_shutdown);
}

void api_gate::revoke(const std::string& account, routing::rights_change change, client_id as) {
  const auto in = accounts_.find(account);
  if (in == accounts_.end()) return;
  if (!revocations_)
    revocations_ = std::make_shared<revocation_client>(home_, as, front_.identity().system_account);
  revocations_->add(in->second.account, std::move(change));
}

void api_gate::hold_until_turn_end(std::shared_ptr<void> token) {
  tokens_.push_back(std::move(token));
  await_turn_end();
}

void api_gate::await_turn_end() {
  until_turn_end_ = front_.shared_from_this();
  home_.flush_later(*this);
}

void api_gate::at_turn_end() {
  const auto alive = std::exchange(until_turn_end_, nullptr);
  tokens_.clear();
  for (const api_request_ptr& request : std::exchange(entered_, {})) {
    const api_subject what = parse_api_subject(request->subject);
    api_gate& next = front_.gate_of(request->account->name(), what.stream);
    if (&next == this || !is_served_by_stream(what.call)) dispatch(request);
    else next.post([request](api_gate& gate) { gate.dispatch(request); });
  }
}

void api_gate::attach(const std::string& account, const std::string& stream, api_target* target) {
  const auto at = accounts_.find(account);
  if (at == accounts_.end()) return;
  at->second.streams.erase(stream);
  if (target == nullptr) return;
  if (!at->second.slices) at->second.slices = std::make_shared<call_slices>();
  target->share_slices(at->second.slices);
  at->second.streams[stream] = target;
}

bool api_gate::has_interest(routing::account& in, std::string_view subject) const {
  return in.shard(home_.index()).core().has_interest(subject);
}

bool api_gate::is_served_elsewhere(const served_account& served, const routing::message& m) const {
  if (served.counters) return false;
  routing::account& in = *served.account;
  // An account without JetStream may import the API of another one under the same subjects. If it
  // imports INFO, clients expect no responders for the calls that it does not import.
  const routing::shard_actor& shard = in.shard(home_.index());
  return is_imported_service(shard, m.subject) || is_imported_service(shard, "$JS.API.INFO");
}

bool api_gate::deliver(routing::subscription& sub, const routing::message& m) {
  // A response is never a request, whatever reply subject the client has chosen.
  if ((m.producer.id == id_ && !is_answer_subject(m.subject))
      || (m.trace != nullptr && m.trace->only()))
    return false;
  const served_account& served = accounts_.find(sub.sid())->second;
  routing::account& in = *served.account;
  // nats-server copies each request of its clients into the system account. The original comes in
  // the client's account, and is the one to answer.
  if (in.is_system() && m.producer.is_remote() && find_header(m.headers(), "Nats-Request-Info"))
    return true;
  if (m.subject.starts_with(raft::subject_prefix)) return take_private(served, m);
  // In a group, an untaken request would visit each further gate.
  if (served.defers_to_leaf && (m.producer.is_remote() || in.leafs() + in.leafs_elsewhere() > 0))
    return is_clustered();
  if (!is_clustered() && &front_.gate_of(m.producer) != this) return false;
  const api_subject what = parse_api_subject(m.subject);
  request_route route;
  if (what.call == api_call::stream_snapshot || what.call == api_call::stream_restore
      || has_interest(in, audit_subject))
    route.requester = remember_requester(in.name(), m);
  if (is_served_elsewhere(served, m)) return false;
  ++sub.delivered;
  route.audit = audit_.begin_call(in.name(), m);
  if (!is_clustered() && served.counters && is_served_by_stream(what.call)
      && passes_on(served, in.name(), what.stream)) {
    if (route.audit)
      front_.gate_of(in.name(), what.stream).audit_.expect(m, std::move(route.audit));
    return false;
  }
  take_request(served, m, std::move(route));
  return true;
}

bool api_gate::passes_on(const served_account& in, const std::string& account,
                         std::string_view stream) const {
  const reactor_index there = front_.gate_of(account, stream).home().index();
  if (there == home_.index()) return false;
  in.account->shard(there);
  in.account->shard(home_.index()).pass_to(there);
  return true;
}

bool api_gate::take_passed(const std::string& account, const routing::message& m) {
  const served_account& served = accounts_.at(account);
  if (m.subject.starts_with(raft::subject_prefix)) return take_private(served, m);
  take_request(served, m, {.audit = audit_.take_expected(m)});
  return true;
}

bool api_gate::take_private(const served_account& in, const routing::message& m) {
  if (is_answer_subject(m.subject)) return take_answer(in, m);
  return in.account->is_system() ? take_detoured(in, m) : take_forwarded(in, m);
}

void api_gate::take_request(const served_account& in, const routing::message& m,
                            request_route route) {
  admit({in.account,
         std::string(m.subject),
         std::string(m.reply),
         {},
         {},
         m.producer,
         std::move(route)},
        m.headers(), m.payload.substr(m.headers().size()));
}

bool api_gate::take_from_operator(api_request request) {
  if (!accounts_.contains(request.account->name())) return false;
  request.account->shard(home_.index()); // this gate then subscribes to the answers of other nodes
  request.route.sender = request_sender::command;
  const std::string headers = std::exchange(request.headers, {});
  const std::string body = std::exchange(request.body, {});
  admit(std::move(request), headers, body);
  return true;
}

void api_gate::send_check(use_check check) {
  const auto in = accounts_.find(check.account);
  if (in == accounts_.end()) return;
  take_from_operator({in->second.account,
                      std::move(check.subject),
                      {},
                      std::move(check.headers),
                      {},
                      {home_.index(), id_},
                      {.audit = std::move(check.call)}});
}

void api_gate::admit(api_request entering, std::string_view headers, std::string_view body) {
  const auto request = std::make_shared<api_request>(std::move(entering));
  const api_subject what = parse_api_subject(request->subject);
  request_route& route = request->route;
  // Without a reply subject no node would tell the outcome. No request awaits this number.
  if (route.audit && request->reply.empty())
    request->reply = answer_subject(front_.identity().node, home_.index(), "0");
  // Its body is no JSON, and may have a message of any size.
  const bool redrives = what.call == api_call::stream_redrive;
  if (redrives && !route.is_operator())
    return front_.respond(request,
                          error_response(what.call, make_api_error(api_errc::bad_request)));
  if (body.size() > max_request_bytes && !redrives) body = trimmed_request(body);
  // Each stream that a server could store has to come back by `troupe restore`.
  route.is_bounded_restore = what.call == api_call::stream_restore && !route.is_operator();
  const std::size_t factor =
      front_.size_factor() * (what.call == api_call::stream_restore ? restore_bound_factor : 1);
  const bool is_oversized =
      headers.size() + body.size() > max_request_bytes * factor
      || (route.is_bounded_restore && is_oversized_restore(body, front_.size_factor()))
      || (what.call != api_call::stream_restore && is_oversized_request(body, factor));
  if (is_oversized && !redrives)
    return front_.respond(request, error_response(what.call, oversized_request_error(factor)));
  request->headers = headers;
  request->body = body;
  // These reach one gate only, which need not be that of their stream.
  if (is_clustered() || route.is_operator()) enter_cluster(request, what);
  else dispatch(request);
}

void api_gate::enter_cluster(api_request_ptr request, const api_subject& what) {
  if (target_of(*request, what) != nullptr) return dispatch(request);
  entered_.push_back(std::move(request));
  await_turn_end();
}

bool api_gate::forward(raft::node_id to, raft::incarnation start, const api_request_ptr& request,
                       bool is_detour) {
  routing::account& in = is_detour ? *front_.identity().system_account : *request->account;
  const request_route& route = request->route;
  const std::string subject = forward_subject(to);
  const level_number level = front_.identity().level.get();
  const request_sender sender =
      route.is_operator() && is_detour ? request_sender::detoured_command : route.sender;
  std::string headers = forwarded_headers(*request, front_.identity().cluster);
  std::string body = encode_forwarded({request->subject, std::move(headers), request->body,
                                       route.requester, route.purpose, route.version,
                                       std::max(route.deadline - home_.now(), nanos{}), sender},
                                      level);
  if (is_detour)
    body = encode_fields(detoured_request{request->account->name(), std::move(body)}, level);
  if (request->reply.empty()) return client().publish(in, {subject, {}, {}, body, true});
  const auto number = front_.with_awaited(
      [&](awaited_answers& all) { return all.add(request, to, start, home_.now(), &in); });
  if (!number) return false;
  // The client's reactor need not have a shard of the system account.
  reactor_index back = front_.gate_of(request->producer).home().index();
  if (is_detour || in.shard_if_any(back) == nullptr) back = in.home();
  const std::string reply = answer_subject(front_.identity().node, back, std::to_string(*number));
  if (has_interest(in, reply) && client().publish(in, {subject, reply, {}, body, true}))
    return true;
  front_.with_awaited([&](awaited_answers& all) { all.take(*number, &in); });
  return false;
}

/// The node that has made the answer has counted and audited it.
bool api_gate::take_answer(const served_account& in, const routing::message& m) {
  if (!m.subject.starts_with(answer_subject(front_.identity().node, home_.index(), {})))
    return false;
  const std::string_view token = m.subject.substr(m.subject.rfind('.') + 1);
  std::uint64_t number = 0;
  std::from_chars(token.data(), token.data() + token.size(), number);
  api_request_ptr request =
      front_.with_awaited([&](awaited_answers& all) { return all.take(number, in.account.get()); });
  if (!request) return false;
  returned_.all.push_back({std::move(request), std::string(m.payload), m.header_bytes});
  await_turn_end(); // keeps the hook alive
  home_.flush_early(returned_);
  return true;
}

void api_gate::returned_answers::at_turn_end() {
  for (const answer& one : std::exchange(all, {}))
    gate.send_answer(*one.request, one.payload, one.header_bytes);
}

void api_gate::send_answer(const api_request& request, std::string_view payload,
                           std::int32_t header_bytes) const {
  if (request.route.audit)
    request.route.audit->on_response(
        payload.substr(static_cast<std::size_t>(std::max(header_bytes, 0))));
  if (request.reply.empty()) return;
  routing::message m;
  m.subject = request.reply;
  m.payload = payload;
  m.header_bytes = header_bytes;
  m.producer = {home_.index(), id_};
  m.origin = &client();
  routing::shard_actor& shard = request.account->shard(home_.index());
  if (is_answer_subject(m.subject)) shard.publish_private(m);
  else shard.publish(m, nullptr);
}

bool api_gate::take_forwarded(const served_account& in, const routing::message& m) {
  auto asked = decode_forwarded(m.payload);
  if (!asked || !m.producer.is_remote()
      || passes_on(in, in.account->name(), parse_api_subject(asked->subject).stream))
    return false;
  dispatch(request_of(in, std::move(*asked), m, std::string(m.reply)));
  return true;
}

api_request_ptr api_gate::request_of(const served_account& in, forwarded_request asked,
                                     const routing::message& m, std::string reply) const {
  // Only the node that takes the archive sees the end of a restore.
  const bool is_audited = asked.sender == request_sender::client
                          && asked.purpose != request_purpose::migration
                          && parse_api_subject(asked.subject).call == api_call::stream_restore;
  auto audit = is_audited ? audit_.begin_remote_call(in.account->name(), asked.subject, asked.body)
                          : nullptr;
  return std::make_shared<const api_request>(api_request{in.account,
                                                         std::move(asked.subject),
                                                         std::move(reply),
                                                         std::move(asked.headers),
                                                         std::move(asked.body),
                                                         m.producer,
                                                         {.purpose = asked.purpose,
                                                          .version = asked.version,
                                                          .deadline = home_.now() + asked.time_left,
                                                          .requester = std::move(asked.requester),
                                                          .sender = asked.sender,
                                                          .audit = std::move(audit)}});
}

/// This node asks in the client's account, and passes the answer back in the system account.
bool api_gate::take_detoured(const served_account& system, const routing::message& m) {
  const auto detour = decode_fields<detoured_request>(m.payload);
  auto asked = detour ? decode_forwarded(detour->request) : std::nullopt;
  if (!asked || !m.producer.is_remote()) return false;
  const api_subject what = parse_api_subject(asked->subject);
  if (passes_on(system, detour->account, what.stream)) return false;
  const api_call call = what.call;
  const auto outer = std::make_shared<const api_request>(api_request{system.account,
                                                                     asked->subject,
                                                                     std::string(m.reply),
                                                                     {},
                                                                     {},
                                                                     m.producer,
                                                                     {.sender = asked->sender}});
  const auto in = accounts_.find(detour->account);
  const raft::node_id self = front_.identity().node;
  const auto number = front_.with_awaited([&](awaited_answers& all) {
    return in == accounts_.end() || !in->second.counters
               ? std::nullopt
               : all.add(outer, self, {}, home_.now(), in->second.account.get());
  });
  if (!number) {
    front_.respond(outer, error_response(call, make_api_error(api_errc::cluster_not_avail)));
    return true;
  }
  in->second.account->shard(home_.index()).send_interest(); // in the answer, if the shard is new
  // The sender has chosen this node for those; for the others it only knows that it is near.
  const bool is_for_here =
      call == api_call::stream_restore || asked->purpose == request_purpose::last_resort;
  const api_request_ptr inner =
      request_of(in->second, std::move(*asked), m,
                 answer_subject(self, home_.index(), std::to_string(*number)));
  if (is_for_here) dispatch(inner);
  else if (!front_.route_again(call, inner)) refuse_overload(inner, call);
  return true;
}

std::string api_gate::remember_requester(const std::string& account, const routing::message& m) {
  std::string json;
  if (const auto* session = dynamic_cast<const routing::producer*>(m.origin))
    json = session->describe_requester({.detailed = true, .server = true, .service = {}}).json;
  else if (m.by_service && !m.producer.is_remote())
    json = find_header(m.headers(), "Nats-Request-Info").value_or("");
  if (find_whole_json_value(json).what != json_extent::kind::value) return {};
  if (requesters_.size() >= most_requesters) requesters_.clear();
  // By account too: an exporter learns no more of a client than the import shares.
  return requesters_[{value(m.producer.id), account}] = std::move(json);
}

api_target* api_gate::target_of(const api_request& request, const api_subject& what) const {
  const request_route& route = request.route;
  const bool is_routed = route.purpose == request_purpose::as_asked && route.deadline != nanos{};
  if (route.purpose > request_purpose::alone
      || !(is_served_by_stream(what.call) || (is_routed && is_step_down(what.call))))
    return nullptr;
  const auto in = accounts_.find(request.account->name());
  if (in == accounts_.end()) return nullptr;
  const auto at = in->second.streams.find(what.stream);
  return at == in->second.streams.end() ? nullptr : at->second;
}

void api_gate::dispatch(const api_request_ptr& request) {
  const api_subject what = parse_api_subject(request->subject);
  api_target* target = target_of(*request, what);
  const bool taken =
      target != nullptr ? target->take_api_request(request) : front_.submit(what.call, request);
  if (!taken) refuse_overload(request, what.call);
}

void api_gate::refuse_overload(const api_request_ptr& request, api_call call) {
  front_.respond(request, error_response(call, make_api_error(api_errc::cluster_not_avail)));
  ++refused_;
  if (home_.now() < warn_again_) return;
  warn_again_ = home_.now() + std::chrono::seconds(1);
  const std::uint64_t count = std::exchange(refused_, 0);
  log::warn("JetStream API queue limit reached, refusing {} requests", count);
  const routing::account_ptr& system = front_.identity().system_account;
  if (!system) return;
  front_.advise(system, {advisory_subject("API.LIMIT_REACHED"), "api_limit_reached",
                         [server = front_.identity().server_name, count](json_writer& w) {
                           w.member("server", server);
                           w.member("dropped", count);
                         }});
}

void api_gate::record(const api_request_ptr& request, std::string_view response) {
  if (request->route.audit) request->route.audit->on_response(response);
  const auto in = accounts_.find(request->account->name());
  if (in == accounts_.end()) return;
  // No client has made this call, so it stays out of the statistics.
  if (request->route.is_operator() && find_header(request->headers, use_check_header)) return;
  const bool failed = is_error_response(response);
  if (failed) request->route.close_restore();
  // As in nats-server: an audit would copy the message.
  if (!failed && request->subject.starts_with("$JS.API.STREAM.MSG.GET.")) return;
  if (in->second.counters)
    for (api_counters* counters : {in->second.counters.get(), &front_.counters()}) {
      ++counters->total;
      if (failed) ++counters->errors;
    }
  if (request->route.is_operator() || !has_interest(*request->account, audit_subject)) return;
  const auto members = [server = front_.identity().server_name, request,
                        text = std::string(response)](json_writer& w) {
    w.member("server", server);
    w.member("subject", request->subject);
    w.member_if("request", request->body);
    w.member("response", text);
  };
  front_.advise(request->account, {std::string(audit_subject), "api_audit", members,
                                   request->producer, request->route.requester});
}

void api_gate::publish(routing::account& in, const api_advisory& advisory) {
  const std::string id = ids_.next();
  const advisory_head head{advisory.type, id, cluster_time(), front_.identity().domain};
  const std::string body = write_advisory(head, [&](json_writer& w) {
    advisory.members(w);
    if (!advisory.client) return;
    w.key("client");
    if (!advisory.requester.empty()) return w.raw(advisory.requester);
    const auto known = requesters_.find({value(advisory.client->id), in.name()});
    if (known != requesters_.end()) return w.raw(known->second);
    w.begin_object();
    w.member("acc", in.name());
    w.end_object();
  });
  client().publish(in, {.subject = advisory.subject, .reply = {}, .headers = {}, .body = body});
}

} // namespace troupe::jetstream
