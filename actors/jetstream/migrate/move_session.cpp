#include "actors/jetstream/migrate/move_session.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/jetstream/meta/meta_catalog.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/client/api_response.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds desk_patience{5}, renew_every{1};
constexpr std::chrono::milliseconds ask_again_after{3};
/// For a question that is repeated after silence.
constexpr std::chrono::milliseconds probe_patience{250};

error refusal_of(const cluster_member& node, const std::string& why) {
  return {errc::unavailable, "server " + go_quote(node.name) + ": " + why};
}

error silent_member_error(const cluster_member& node) {
  return refusal_of(node, "it does not answer: it is down, or lacks `migrate: true`");
}

} // namespace

bool run_parts::accepts(const std::string& account, const std::string& stream,
                        const std::string& risk) const {
  if (options.is_forced) journal.add({run_event::kind::warning, account, stream, risk});
  else
    journal.add({run_event::kind::failed, account, stream, risk + "; or accept that with --force"});
  return options.is_forced;
}

move_session::move_session(const run_parts& run, std::string account)
    : run_(run), move_(random_seed()), name_(std::move(account)), nodes_(run.node.members()) {
  for (const cluster_member& one : nodes_)
    if (!one.is_up) absent_ = one.name;
  std::erase_if(nodes_, [](const cluster_member& one) { return !one.is_up; });
  run_.port.while_waiting([this] { renew(); });
}

move_session::~move_session() {
  run_.port.while_waiting(nullptr);
  for (const cluster_member& node : nodes_)
    run_.port.send(request_to(node.id, {move_, desk_step::end, {}, {}}));
  for (const std::string& copy : copies_)
    run_.port.send(
        {account_, copy, {}, encode_fields(copy_order{copy_step::cancel}, run_.port.level())});
}

bus_request move_session::request_to(raft::node_id node, const desk_order& order) const {
  return {run_.port.identity().system_account,
          desk_subject(node),
          {},
          encode_fields(order, run_.port.level())};
}

void move_session::renew() {
  if (steady_now() < renew_at_) return;
  renew_at_ = steady_now() + renew_every;
  for (const cluster_member& node : nodes_)
    run_.port.send(request_to(node.id, {move_, desk_step::renew, {}, {}}));
  for (const cluster_member& node : unreached_)
    run_.port.send(request_to(node.id, {move_, desk_step::release, name_, released_}));
  for (const std::string& copy : copies_)
    run_.port.send({account_, copy, {}, encode_fields(copy_order{}, run_.port.level())});
}

std::string move_session::new_server() const {
  for (const cluster_member& one : run_.node.members())
    if (one.is_up && std::ranges::count(nodes_, one.id, &cluster_member::id) == 0) return one.name;
  return {};
}

const routing::account_ptr& move_session::account() {
  if (!account_) account_ = run_.node.shared().local->account_named(name_);
  return account_;
}

std::vector<result<desk_answer>> move_session::ask(const std::vector<cluster_member>& nodes,
                                                   desk_step step,
                                                   const std::vector<moving_stream>& streams,
                                                   nanos timeout) {
  std::vector<bus_request> requests;
  requests.reserve(nodes.size());
  for (const cluster_member& node : nodes)
    requests.push_back(request_to(node.id, {move_, step, name_, streams}));
  std::vector<result<desk_answer>> out;
  for (const result<std::string>& body : run_.port.ask_all(std::move(requests), timeout)) {
    if (auto answer = body ? decode_fields<desk_answer>(*body) : std::nullopt)
      out.emplace_back(std::move(*answer));
    else out.emplace_back(body ? error{errc::io_failed, "its answer is unreadable"} : body.error());
  }
  return out;
}

result<std::vector<seen_acks>> move_session::order(desk_step step, nanos patience,
                                                   const std::vector<moving_stream>& streams) {
  std::vector<seen_acks> acks;
  const nanos until = steady_now() + patience;
  for (std::vector<cluster_member> left = nodes_; !left.empty();) {
    auto answers = ask(left, step, streams, desk_patience);
    const std::vector<cluster_member> asked = std::exchange(left, {});
    for (std::size_t n = 0; n < asked.size(); ++n) {
      result<desk_answer>& answer = answers[n];
      if (!answer) return silent_member_error(asked[n]);
      if (answer->refusal.empty()) std::ranges::move(answer->acks, std::back_inserter(acks));
      else if (answer->may_repeat && steady_now() < until) left.push_back(asked[n]);
      else return refusal_of(asked[n], answer->refusal);
    }
    if (!left.empty()) run_.port.pause(ask_again_after);
  }
  return acks;
}

result<void> move_session::release(const std::vector<moving_stream>& streams,
                                   const std::function<result<void>()>& go_on) {
  released_ = streams;
  for (std::vector<cluster_member> left = nodes_;; run_.port.pause(ask_again_after)) {
    const auto answers = ask(left, desk_step::release, streams, probe_patience);
    const std::vector<cluster_member> asked = std::exchange(left, {});
    for (std::size_t n = 0; n < asked.size(); ++n) {
      if (answers[n] ? answers[n]->may_repeat : answers[n].error().code == errc::io_failed)
        left.push_back(asked[n]);
      else if (!answers[n]) unreached_.push_back(asked[n]);
    }
    if (left.empty()) return {};
    if (auto ok = go_on(); !ok) return ok;
  }
}

result<std::vector<cluster_member>> move_session::holders_of(const moving_stream& stream) {
  std::vector<cluster_member> out;
  const auto answers = ask(nodes_, desk_step::locate, {stream}, desk_patience);
  for (std::size_t n = 0; n < nodes_.size(); ++n) {
    if (!answers[n]) return silent_member_error(nodes_[n]);
    if (answers[n]->refusal.empty()) out.push_back(nodes_[n]);
  }
  return out;
}

result<void> move_session::check_holders(std::vector<cluster_member> holders,
                                         const moving_stream& stream) {
  if (const auto listed = run_.node.shared().tools->cluster->board->find(name_, stream.name))
    std::erase_if(holders, [&](const auto& one) { return !has_node(listed->peers, one.id); });
  const auto answers = ask(holders, desk_step::locate, {stream}, probe_patience);
  for (std::size_t n = 0; n < holders.size(); ++n) {
    if (!answers[n] && answers[n].error().code != errc::io_failed)
      return refusal_of(holders[n], "it had the copy, and has left the cluster. Start it");
    if (answers[n] && !answers[n]->refusal.empty())
      return refusal_of(holders[n], answers[n]->refusal);
  }
  return {};
}

result<std::string> move_session::begin_copy(const stream_config& config, std::int64_t created) {
  if (!account()) return error{errc::unavailable, "its account is not known here"};
  request_route route;
  route.purpose = request_purpose::migration;
  route.version = static_cast<std::uint64_t>(created);
  const auto answer = run_.port.call({account(),
                                      "$JS.API.STREAM.RESTORE." + config.name,
                                      {},
                                      R"({"config":)" + to_json(config) + "}"},
                                     std::move(route), desk_patience);
  if (!answer) return answer.error();
  const api_response response(*answer);
  if (const auto ok = response.outcome(); !ok)
    return response.is_name_taken() ? error{errc::limit_exceeded, ok.error().context} : ok.error();
  const std::string_view subject = response["deliver_subject"].text();
  if (subject.empty() && created != 0)
    return error{errc::malformed, "the server of its copy has named no subject"};
  if (created != 0) copies_.emplace_back(subject);
  return std::string(subject);
}

result<copy_report> move_session::order_copy(const std::string& subject, const copy_order& order,
                                             nanos patience) {
  const bus_request request{account(), subject, {}, encode_fields(order, run_.port.level())};
  const auto answer = run_.port.ask_privately(copy_answer_prefix, {request}, patience).front();
  auto report = answer ? decode_fields<copy_report>(*answer) : std::nullopt;
  if (!report) return error{errc::io_failed, "the server that copies it does not answer"};
  if (!report->failure.empty()) return error{errc::unavailable, report->failure};
  return std::move(*report);
}

result<std::string> move_session::call(const api_query& query) {
  if (!account()) return error{errc::unavailable, "its account is not known here"};
  request_route route;
  route.sender = request_sender::command;
  const auto send = [&] {
    return run_.port.call({account(), query.subject(), query.headers, query.body}, route,
                          desk_patience);
  };
  const auto wait = [this, until = steady_now() + desk_patience] {
    run_.port.pause(ask_again_after);
    return !run_.port.is_stopping() && steady_now() < until;
  };
  return call_api(query, {send, wait});
}

} // namespace troupe::jetstream
