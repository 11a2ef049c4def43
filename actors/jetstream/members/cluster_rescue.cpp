#include "actors/jetstream/members/cluster_rescue.hpp"

#include <memory>
#include <utility>

#include "actors/jetstream/members/server_dismissal.hpp"
#include "actors/jetstream/replica/missing_peers.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/jetstream/advisory.hpp"
#include "protocol/jetstream/cluster_requests.hpp"

namespace troupe::jetstream {

namespace {

constexpr std::chrono::milliseconds between_looks{1500}, between_catalog_checks{100};
constexpr std::chrono::seconds rescue_call_patience{3}, rescue_leader_patience{5};
constexpr int most_looks = 8;

} // namespace

call_reply cluster_rescue::own_standings() const {
  std::vector<group_standing> out;
  if (meta_) out.push_back({value(raft::meta_group), standing_of(meta_->member(), context_.port)});
  const std::lock_guard lock(local_.mutex);
  for (const auto& [account, of] : local_.accounts)
    for (const auto& [name, stream] : of.streams)
      // A replica that waits for a later release may be the longest, so it prevents a rescue.
      if ((stream.actor || stream.is_unsupported) && stream.meta.group != 0)
        out.push_back({stream.meta.group,
                       stream.actor ? stream.standing->read() : stranded_board::standing{}});
  return standings_reply(std::move(out));
}

// The two ways in.

void cluster_rescue::serve(const routed_ptr& r) {
  rescue_request asked;
  if (const auto why = read_request(r->request->body, r->strictness, asked)) return r->refuse(*why);
  const auto respond = [this, r](const result<std::string>& how) {
    std::string out;
    json_writer w(out);
    w.begin_object();
    w.member("type", response_type(api_call::meta_rescue));
    if (how) {
      w.member("prev_quorum", old_quorum_);
      w.member("new_quorum", new_quorum_);
    } else {
      w.key("error");
      write_json(w, make_api_error(api_errc::cluster_rescue, how.error().context));
    }
    w.member("server", front_.identity().server_name);
    w.member("server_id", front_.identity().server_id);
    w.end_object();
    r->respond(std::move(out));
  };
  if (!begin(respond)) return;
  if (asked.quorum_needed < 1) return refuse("quorum_needed has to be 1 or more");
  rescue_meta(static_cast<std::size_t>(asked.quorum_needed), [this] { end(text_); });
}

void cluster_rescue::run(const operator_order& order) {
  if (!begin(order.done)) return;
  const step streams = [this, name = order.stream] {
    await_catalog(context_.now() + rescue_leader_patience,
                  [this, name] { look_twice([this, name] { rescue_streams(name, 2); }); });
  };
  if (order.stream.empty() && meta_->member().leader() == raft::node_id{}) rescue_meta(1, streams);
  else streams();
}

// Steps.

bool cluster_rescue::begin(std::function<void(result<std::string>)> done) {
  if (done_ || !meta_) {
    done(error{errc::unavailable,
               done_ ? "another rescue is under way" : "the server is in no JetStream cluster"});
    return false;
  }
  done_ = std::move(done);
  text_.clear();
  return true;
}

void cluster_rescue::end(result<std::string> outcome) {
  earlier_.clear();
  latest_.clear();
  std::exchange(done_, nullptr)(std::move(outcome));
}

void cluster_rescue::refuse(const std::string& why) {
  end(error{text_.empty() ? errc::unavailable : errc::io_failed, text_ + why});
}

void cluster_rescue::after(nanos pause, step next) {
  next_at_ = context_.now() + pause;
  next_ = std::move(next);
}

void cluster_rescue::advance() {
  if (!done_) survivors_.advance();
  if (context_.now() < next_due()) return;
  const step next = std::exchange(next_, nullptr);
  if (meta_) next();
  else refuse("this server's member of the meta group has failed; see its log");
}

void cluster_rescue::look(const step& then) {
  earlier_ = std::exchange(latest_, {});
  std::vector<raft::node_id> nodes{context_.port.self()};
  for (const raft::peer_state& peer : context_.port.peers())
    if (context_.port.is_up(peer.id) && !meta_->catalog().is_gone(peer.id))
      nodes.push_back(peer.id);
  const auto left = std::make_shared<std::size_t>(nodes.size());
  const auto silent = std::make_shared<std::vector<raft::node_id>>();
  for (const raft::node_id node : nodes)
    calls_.call(node, standings_call{}, context_.now() + rescue_call_patience,
                [=, this](const call_reply& reply) {
                  if (reply.outcome != call_outcome::done) silent->push_back(node);
                  for (const group_standing& one : reply.standings)
                    latest_[one.group][node] = one.standing;
                  if (--*left > 0) return;
                  if (silent->empty()) return after({}, then);
                  refuse("no answer from " + name_list(*silent, context_.tools) + "; try again");
                });
}

void cluster_rescue::look_twice(const step& then) {
  look([this, then] { after(between_looks, [this, then] { look(then); }); });
}

void cluster_rescue::await_catalog(nanos deadline, const step& then) {
  const raft::group_member& member = meta_->member();
  if (context_.now() >= deadline)
    return refuse("the meta group has no leader"
                  + missing_text(member.members().voters, context_.port, context_.tools)
                  + "; `troupe cluster rescue --all` rescues it too");
  const step again = [=, this] { await_catalog(deadline, then); };
  if (member.leader() == raft::node_id{}) return after(between_catalog_checks, again);
  calls_.call(member.leader(), barrier_call{}, deadline, [=, this](const call_reply& reply) {
    after(between_catalog_checks, reply.outcome == call_outcome::done ? then : again);
  });
}

// The meta group.

void cluster_rescue::rescue_meta(std::size_t least_survivors, const step& then) {
  if (meta_->member().leader() != raft::node_id{}) return refuse("the meta group has a leader");
  look_twice([=, this] {
    const auto& replicas = latest_[value(raft::meta_group)];
    std::vector<raft::node_id> up;
    for (const auto& [node, standing] : replicas)
      up.push_back(node);
    const auto best = choose_survivor(value(raft::meta_group), earlier_, latest_, up);
    if (!best) return refuse("the meta group has a leader, or all its servers are up");
    if (up.size() < least_survivors)
      return refuse("fewer than quorum_needed servers are up: " + name_list(up, context_.tools));
    old_quorum_ = meta_->member().members().voters.size() / 2 + 1;
    new_quorum_ = up.size() / 2 + 1;
    const auto seized = [=, this](const call_reply& reply) {
      if (reply.outcome == call_outcome::unknown) text_ = "The meta group may have been rescued.\n";
      if (reply.outcome != call_outcome::done)
        return refuse("a server has not answered; try again");
      if (!reply.response.empty()) return refuse(reply.response);
      text_ = "The meta group goes on with " + name_list(up, context_.tools)
              + ". All other servers are removed; start them only with empty stores.\n";
      const api_identity& server = front_.identity();
      front_.advise(server.system_account,
                    {advisory_subject("SERVER.META_RESCUE"), "meta_rescue",
                     [server, before = old_quorum_, now = new_quorum_](json_writer& w) {
                       write_server_members(w, server);
                       w.member("prev_quorum", before);
                       w.member("new_quorum", now);
                     }});
      after({}, then);
    };
    calls_.call(*best, seize_call{up}, context_.now() + rescue_call_patience, seized);
  });
}

// Streams.

void cluster_rescue::rescue_streams(const std::string& name, int looks) {
  const rescue_plan plan = plan_rescue(meta_->catalog(), name, earlier_, latest_);
  if (!plan.undecided.empty() && looks < most_looks)
    return after(between_looks,
                 [=, this] { look([=, this] { rescue_streams(name, looks + 1); }); });
  if (!name.empty() && plan.call.streams.size() + plan.undecided.size() > 1)
    return refuse("several accounts have such a stream; name one as ACCOUNT/STREAM");
  if (plan.call.streams.empty()) return report_streams(plan, {});
  calls_.call(meta_->member().leader(), plan.call, context_.now() + rescue_call_patience,
              [this, plan](const call_reply& reply) { report_streams(plan, reply); });
}

void cluster_rescue::report_streams(const rescue_plan& plan, const call_reply& reply) {
  constexpr std::size_t most_text = 16 * 1024;
  for (const stream_assignment& stream : reply.streams) {
    const std::string line = "Stream " + stream.label() + " goes on from the replica of "
                             + name_list(stream.peers, context_.tools)
                             + ". Messages that only the missing servers had are lost.";
    log::warn("JetStream rescue: {}", line);
    if (text_.size() < most_text) text_ += line + '\n';
  }
  if (text_.size() >= most_text) text_ += "The server's log has the whole list.\n";
  if (reply.outcome == call_outcome::unknown) text_ += "Streams may have been rescued.\n";
  if (reply.streams.size() < plan.call.streams.size())
    return refuse("the catalog or its leader has changed meanwhile; try again");
  if (!plan.without_copy.empty())
    return refuse("no server that is up has a whole replica of " + plan.without_copy.front()
                  + ". To go on without its messages, remove its missing servers first");
  if (!plan.undecided.empty())
    return refuse("the replicas of " + plan.undecided.front() + " are not ready yet; try again");
  if (text_.empty()) return refuse("no such stream has a replica that is up and lacks a quorum");
  end(text_);
}

} // namespace troupe::jetstream
