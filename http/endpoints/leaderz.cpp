#include "http/endpoints/leaderz.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "http/endpoints/historyz.hpp"
#include "http/status/cold_status.hpp"
#include "http/status/statusz.hpp"

namespace troupe::http {
namespace {

/// Without those that name a client: these stay on the client's server.
std::vector<const problem*> problems_about(const leader_question& question,
                                           const node_status& status) {
  std::vector<const problem*> out;
  for (const problem& p : status.problems)
    if (out.size() < problems_listed_of_kind && p.account == question.account
        && p.stream == question.stream && p.user.empty() && p.cid == 0
        && (question.consumer.empty() || p.consumer == question.consumer))
      out.push_back(&p);
  return out;
}

void write_cold_part(json_writer& w, const leader_question& question,
                     const observe::cold_snapshot& cold) {
  const auto found = std::ranges::find_if(cold.streams, [&](const auto& one) {
    return one.account == question.account && one.stream == question.stream;
  });
  if (found == cold.streams.end()) return;
  w.key("cold");
  write_cold_stream(w, *found);
}

} // namespace

std::string compact_document(const std::function<void(json_writer&)>& body) {
  std::string out;
  json_writer w(out);
  w.begin_object();
  body(w);
  w.end_object();
  return out;
}

std::string answer_without_figures(std::string_view state) {
  return compact_document([&](json_writer& w) { w.member("state", state); });
}

server_answer own_answer(std::string server, const result<std::string>& data) {
  if (!data) return {std::move(server), request_outcome::timed_out};
  return {std::move(server), request_outcome::answered,
          std::make_shared<const std::string>("{\"data\":" + *data + "}")};
}

leader_answer::leader_answer(const server_answer& from) : server_(from.server) {
  if (from.outcome == request_outcome::waiting) state_ = "waiting";
  if (from.outcome == request_outcome::no_responders) state_ = "unsupported";
  if (from.outcome == request_outcome::down) state_ = "down";
  if (!from.body) return;
  const json_value data = json_value::read(reader_, *from.body)["data"];
  const std::string_view told = data["state"].text();
  const auto there = static_cast<std::int64_t>(std::min(data["age_ms"].amount(), 1e9));
  age_ = std::chrono::duration_cast<std::chrono::milliseconds>(from.age)
         + std::chrono::milliseconds(there);
  const bool is_current = from.outcome == request_outcome::answered && age_ <= stale_after;
  if (told == leader_state::ok) {
    figures_ = data;
    state_ = "stale";
  }
  for (const std::string_view known :
       {leader_state::ok, leader_state::not_found, leader_state::no_leader,
        leader_state::login_required, leader_state::too_large})
    if (is_current && told == known) state_ = known;
}

void leader_answer::write_server(json_writer& w) const {
  w.begin_object();
  w.member("name", server_);
  w.member("state", state_);
  if (figures_.exists()) w.member("age_ms", age_.count());
  w.end_object();
}

result<leader_question> check_lengths(leader_question question) {
  constexpr std::size_t longest = 1024;
  if (question.account.size() + question.stream.size() + question.consumer.size()
          + question.search.size()
      > longest)
    return error{errc::limit_exceeded, "the parameters have more than 1024 bytes"};
  return question;
}

result<leader_question> parse_leaderz(const query& params) {
  leader_question out{params.get("acc"), params.get("stream"), params.get("consumer")};
  if (out.account.empty()) out.account = "$G";
  if (!out.stream.empty()) return check_lengths(std::move(out));
  return error{errc::malformed, "name the stream with stream, and its account with acc"};
}

std::string answer_leaderz(const leader_question& question, const observe::jetstream_snapshot& all,
                           const node_status& status, const status_board& history) {
  if (all.accounts.empty() || all.accounts[0].statuses.empty())
    return answer_without_figures(all.is_clustered() ? leader_state::no_leader
                                                     : leader_state::not_found);
  const auto& streams = all.accounts[0].streams;
  const observe::stream_snapshot* const stream =
      streams.empty() || streams[0].is_follower() ? nullptr : &streams[0];
  const std::vector<const problem*> problems = problems_about(question, status);
  const bool is_offline =
      std::ranges::count(problems, problem_kind::stream_failed, &problem::kind) > 0;
  const bool runs = stream != nullptr && (question.consumer.empty() || !stream->consumers.empty());
  if (!runs && !is_offline)
    return answer_without_figures(stream ? leader_state::not_found : leader_state::no_leader);
  return compact_document([&](json_writer& w) {
    w.member("state", leader_state::ok);
    w.key("report");
    w.begin_object();
    w.key("problems");
    w.begin_array();
    for (const problem* p : problems)
      write_problem(w, *p, status.evidence.at);
    w.end_array();
    if (all.cold && question.consumer.empty()) write_cold_part(w, question, *all.cold);
    if (runs && question.consumer.empty())
      write_stream_page(w, *stream, history.samples_of({question.account, question.stream}));
    else if (runs)
      write_consumer_page(
          w, *stream, stream->consumers[0],
          history.backlog_of({question.account, question.stream, question.consumer}));
    w.end_object();
  });
}

result<std::string> render_leaderz(const server_answer& from) {
  const leader_answer leader(from);
  if (leader.state() == leader_state::not_found)
    return error{errc::not_found, "there is no such stream or consumer"};
  return compact_document([&](json_writer& w) {
    w.key("server");
    leader.write_server(w);
    const json_value report = leader.figures()["report"];
    if (!report.exists()) return;
    w.key("report");
    w.raw(report.json());
  });
}

} // namespace troupe::http
