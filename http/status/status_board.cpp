#include "http/status/status_board.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "http/status/problem_rules.hpp"
#include "http/status/replica_rules.hpp"

namespace troupe::http {
namespace {

/// Each costs a question to all reactors.
std::set<uint64_t> publishers_to_name(const std::vector<observe::connection_snapshot>& lagging) {
  constexpr size_t most = 32;
  std::set<uint64_t> cids;
  for (const observe::connection_snapshot& reader : lagging)
    for (size_t i = 0; i < std::min(reader.held_cids.size(), most_named_publishers); ++i)
      if (cids.size() < most) cids.insert(reader.held_cids[i]);
  return cids;
}

std::vector<std::string> missed_leavers(const survey& s) {
  const auto is_missed = [&](const std::string& name) {
    const auto is_down = [&](const link_state& l) { return l.peer == name && l.connections == 0; };
    const auto is_offline = [&](const replica_info& r) { return r.name == name && r.offline; };
    return std::ranges::any_of(s.links, is_down)
           || (s.jetstream && s.jetstream->is_clustered()
               && std::ranges::any_of(s.jetstream->meta->group.replicas, is_offline));
  };
  std::vector<std::string> out;
  std::ranges::copy_if(s.leavers, std::back_inserter(out), is_missed);
  return out;
}

/// Returns whether no viewer may get this survey any more. The periodic survey replaces a failed
/// one within 11 s, unless its own lane is stuck or has no thread.
bool has_expired(const node_status& status, observe::wall_time now) {
  return std::chrono::abs(now - status.evidence.at) > 2 * survey_interval; // a clock may step back
}

} // namespace

survey status_board::take_survey(observe::wall_time now) {
  survey s;
  s.at = now;
  s.last_reload_failed = source_.reloads().last_failed;
  s.process = source_.process();
  // After one failure nothing more is asked: each question would wait for the same reactor.
  const auto ask = [&](auto question) -> std::decay_t<decltype(*question())> {
    if (!s.failure.empty()) return {};
    auto answer = question();
    if (answer) return std::move(*answer);
    s.failure = answer.error().context;
    return {};
  };
  connections_request lagging;
  lagging.lagging = true;
  s.lagging = ask([&] { return source_.connections(lagging); }).open;
  for (const uint64_t cid : publishers_to_name(s.lagging)) {
    connections_request one;
    one.cid = cid;
    for (auto& found : ask([&] { return source_.connections(one); }).open)
      s.held_names[found.cid] = std::move(found.name);
  }
  s.actors = ask([&] { return source_.actors(false); });
  const auto cluster = ask([&] { return source_.cluster(routed_interest::nothing); });
  const auto leafs = ask([&] { return source_.leafs(routed_interest::nothing); });
  const auto gateways = ask([&] { return source_.gateways(routed_interest::nothing); });
  s.cluster_name = s.failure.empty() || !latest_ ? cluster.name : latest_->evidence.cluster_name;
  s.links = link_states(cluster, leafs, gateways, link_traffic_);
  s.leavers = cluster.leavers;
  if (s.failure.empty()) link_traffic_.end_round();
  s.jetstream_peers = source_.jetstream_peers();
  s.second_jetstreams = source_.second_jetstreams();
  s.migration = source_.migration();
  s.is_removed = source_.is_removed_from_jetstream();
  s.jetstream = ask([&] {
    return source_.jetstream({.depth = observe::jetstream_depth::consumers, .is_survey = true});
  });
  if (s.jetstream)
    for (const auto& account : s.jetstream->accounts) {
      s.streams += account.statuses.size();
      s.consumers +=
          static_cast<uint64_t>(account.info.usage.consumers) + account.consumers_left_out;
      for (const observe::stream_snapshot& stream : account.streams)
        if (stream.is_follower())
          s.consumers += static_cast<uint64_t>(stream.info.state.consumer_count);
    }
  s.away = missed_leavers(s);
  if (s.jetstream) s.catch_up = measure_catch_up(*s.jetstream);
  return s;
}

void status_board::take_sample(const survey& taken) {
  if (!taken.failure.empty()) return;
  const auto reactors = source_.reactors();
  if (!reactors) return;
  observe::reactor_snapshot all;
  for (const observe::reactor_snapshot& one : *reactors)
    all += one;
  const process_usage usage = usage_.measure();
  node_sample sample{taken.at, all.in_msgs, all.out_msgs, all.in_bytes, all.out_bytes};
  sample.clients = client_traffic::of(all);
  sample.connections = static_cast<uint64_t>(all.connections);
  sample.subscriptions = static_cast<uint64_t>(all.subscriptions);
  sample.memory = static_cast<uint64_t>(usage.memory_bytes);
  sample.cpu_percent = usage.cpu_percent;
  if (taken.jetstream) sample.stored = taken.jetstream->storage + taken.jetstream->memory;
  const std::lock_guard lock(figures_mutex_);
  figures_.add(sample, taken.jetstream.get());
  if (taken.jetstream) streams_.add(*taken.jetstream, taken.at);
}

std::deque<node_sample> status_board::node_history() const {
  const std::lock_guard lock(figures_mutex_);
  return figures_.node();
}

std::deque<backlog_sample>
status_board::backlog_of(const figure_history::consumer_name& consumer) const {
  const std::lock_guard lock(figures_mutex_);
  return figures_.backlog_of(consumer);
}

std::deque<stream_sample>
status_board::samples_of(const stream_history::stream_name& stream) const {
  const std::lock_guard lock(figures_mutex_);
  return streams_.samples_of(stream);
}

std::chrono::nanoseconds status_board::reuse_time(const survey& taken) {
  using namespace std::chrono_literals;
  if (!taken.failure.empty()) return 1s;
  const uint64_t assets = taken.streams + taken.consumers + taken.links.size();
  const std::chrono::nanoseconds time = 500us * taken.process.descriptors + 5ms * assets;
  return time < 250ms ? 0ns : std::min<std::chrono::nanoseconds>(time, survey_interval);
}

std::chrono::nanoseconds pause_after(const survey& taken) {
  using namespace std::chrono_literals;
  if (!taken.failure.empty()) return 1s;
  return std::clamp<std::chrono::nanoseconds>(5ms * taken.streams, survey_interval, 1min);
}

std::shared_ptr<const node_status> status_board::current(observe::wall_time now) {
  const std::lock_guard lock(mutex_);
  if (latest_ && std::chrono::steady_clock::now() < fresh_until_ && !has_expired(*latest_, now))
    return latest_;
  auto next = std::make_shared<node_status>();
  next->evidence = take_survey(now);
  next->problems =
      history_.update(find_problems(next->evidence), next->evidence.failure.empty(), now);
  next->resolved = history_.resolved();
  if (figures_.is_due(now)) take_sample(next->evidence);
  next->client_rates = figures_.latest_client_rates();
  // Both are large, and only the rules read them.
  next->evidence.jetstream = nullptr;
  next->evidence.actors = {};
  fresh_until_ = std::chrono::steady_clock::now() + reuse_time(next->evidence);
  if (!next->evidence.failure.empty()) on_failure();
  const std::lock_guard figures_lock(figures_mutex_);
  return latest_ = std::move(next);
}

std::shared_ptr<const node_status> status_board::last_if_failed() const {
  const std::lock_guard lock(figures_mutex_);
  return latest_ && !latest_->evidence.failure.empty() ? latest_ : nullptr;
}

std::shared_ptr<const node_status> status_board::for_viewer(observe::wall_time now) {
  const auto failed = last_if_failed();
  const auto is_survey_running = [this] { return !std::unique_lock(mutex_, std::try_to_lock); };
  return failed && (!has_expired(*failed, now) || is_survey_running()) ? failed : current(now);
}

} // namespace troupe::http
