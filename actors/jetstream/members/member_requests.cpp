#include "actors/jetstream/members/member_requests.hpp"

#include <memory>
#include <utility>

#include "actors/jetstream/api/common_answers.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

namespace troupe::jetstream {

namespace {

template <class Request>
std::optional<api_error> check_body_as(const routed_request& r) {
  Request asked;
  return read_request(r.request->body, r.strictness, asked);
}

std::optional<api_error> check_move(const routed_request& r) {
  move_request asked;
  if (auto why = read_request(r.request->body, r.strictness, asked)) return why;
  // The domain only qualifies the name of the server.
  if (asked.server.empty() || asked.domain.empty() || asked.domain == r.front.identity().domain)
    return std::nullopt;
  return make_api_error(api_errc::cluster_server_not_member);
}

std::optional<api_error> check_member_body(const routed_request& r) {
  using enum api_call;
  const api_call call = r.what.call;
  if (call == stream_cancel_move || call == account_stream_cancel_move) return std::nullopt;
  if (call == account_stream_move) return check_move(r);
  return is_system_call(call) ? check_body_as<server_request>(r) : check_body_as<peer_request>(r);
}

} // namespace

void member_requests::serve(const routed_ptr& r, change_call call) {
  if (const auto why = check_member_body(*r)) return r->refuse(*why);
  call.what = r->what.call;
  call.account = is_system_call(call.what) ? std::string(r->what.account) : r->account();
  call.stream = r->what.stream;
  call.body = r->request->body;
  router_.ask_leader(r, call, false, [this, r](const call_reply& reply) {
    if (!reply.response.empty()) return r->respond(reply.response);
    const raft::log_index version =
        reply.streams.empty() ? raft::log_index{} : reply.streams[0].version;
    switch (r->what.call) {
    case api_call::stream_cancel_move:
      r->route.purpose = request_purpose::updated;
      r->route.version = value(version);
      return router_.to_stream(r);
    case api_call::account_stream_move:
    case api_call::account_stream_cancel_move:
      return answer_move(r, version);
    case api_call::server_remove:
      return answer_removal(r);
    default:
      return r->respond(success_response(r->what.call));
    }
  });
}

void member_requests::answer_move(const routed_ptr& r, raft::log_index version) {
  struct search {
    bool is_asking = false;
    std::string info;
  };
  const auto attempt = [this, r, version, state = std::make_shared<search>()] {
    if (state->info.starts_with('{')) {
      r->respond(R"({"type":")" + response_type(r->what.call) + "\"," + state->info.substr(1));
      return true;
    }
    const assignment_ptr stream = router_.find(r->what.account, r->what.stream);
    if (!stream || state->is_asking) return false;
    const routing::account_ptr in = local_.account_named(stream->account);
    raft::node_id node = in ? router_.leader_of(*in, *stream) : raft::node_id{};
    if (node == raft::node_id{}) node = router_.replica_of(*stream);
    if (node == raft::node_id{}) return false;
    state->is_asking = true;
    calls_.call(node, report_call{stream->account, {stream->name}, false, {}}, r->route.deadline,
                [state, version](const call_reply& reply) {
                  state->is_asking = false;
                  for (const stream_text& one : reply.report.streams)
                    if (one.version >= value(version)) state->info = one.info;
                });
    return false;
  };
  router_.await(r, attempt, [r] {
    r->refuse(explained_error(api_errc::cluster_not_avail,
                              "the change is recorded, but no server of the stream answers"));
  });
}

void member_requests::answer_removal(const routed_ptr& r) {
  const auto answer = [r] { r->respond(success_response(r->what.call)); };
  router_.await(
      r,
      [this, answer] {
        if (router_.is_any_server_departing()) return false;
        answer();
        return true;
      },
      answer);
}

} // namespace troupe::jetstream
