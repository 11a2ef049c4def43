#include "actors/jetstream/migrate/foreign_side.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/jetstream/migrate/failed_jobs_core.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/reactor/machine_port.hpp"
#include "storage/source_checkpoint.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds rest_patience{3};
/// Deliveries and acks that nats-server has taken pass its Raft groups in between.
constexpr std::chrono::milliseconds between_lists{20};
constexpr std::chrono::milliseconds between_ack_checks{50};

const foreign_consumer* find_consumer(const std::vector<foreign_consumer>& sorted,
                                      const std::string& name) {
  const auto at = std::ranges::lower_bound(sorted, name, {}, &foreign_consumer::name);
  return at != sorted.end() && at->name == name ? &*at : nullptr;
}

result<std::vector<foreign_consumer>> sorted_consumers(foreign_api& api,
                                                       const std::string& stream) {
  auto all = api.consumers(stream);
  if (all) std::ranges::sort(*all, {}, &foreign_consumer::name);
  return all;
}

bool has_pause_of_move(const foreign_consumer& one) {
  return one.config.pause_until && compare_instants(*one.config.pause_until, paused_for_move) == 0;
}

std::optional<api_time> own_pause_of(const own_pauses& pauses, const std::string& consumer) {
  const auto at = pauses.find(consumer);
  return at == pauses.end() ? std::nullopt : std::optional{at->second};
}

} // namespace

foreign_side::foreign_side(foreign_api& api, node_bus& port, const foreign_stream& found)
    : api_(api), port_(port), config_(unmoved_config(found.config)), created_(found.created),
      is_marked_(is_marked_as_moved(found.config)), pauses_(noted_pauses(found.config)) {}

result<void> foreign_side::begin_watch() {
  auto all = sorted_consumers(api_, name());
  if (!all) return all.error();
  watched_ = std::move(*all);
  return {};
}

bool foreign_side::knows_all_acks(const std::vector<foreign_consumer>& now) const {
  if (config_.retention == retention_policy::workqueue) return true;
  // An interest stream shows a consumer's failed jobs once the others have passed them too.
  std::uint64_t to_pass = 0;
  if (config_.retention == retention_policy::interest && watched_.size() > 1)
    for (const foreign_consumer& one : watched_)
      if (may_have_failed_jobs(one.config, one.summary))
        to_pass = std::max(to_pass, one.summary.delivered.stream);
  return std::ranges::all_of(now, [&](const foreign_consumer& one) {
    if (one.summary.floor.stream < to_pass && one.summary.pending + one.undelivered > 0)
      return false;
    const foreign_consumer* const then = find_consumer(watched_, one.name);
    return then == nullptr || jetstream::knows_all_acks(one.config.ack, then->summary, one.summary);
  });
}

result<void> foreign_side::await_acks(nanos until, const run_journal& journal) {
  for (bool is_known = knows_all_acks(watched_); !is_known && steady_now() < until;) {
    if (journal.is_interrupted() || port_.is_stopping())
      return error{errc::unavailable, "interrupted"};
    port_.pause(between_ack_checks);
    const auto all = api_.consumers(name());
    if (!all) return all.error();
    is_known = knows_all_acks(*all);
  }
  return {};
}

result<std::vector<moved_consumer>> foreign_side::expected_consumers() {
  const auto all = api_.consumers(name());
  if (!all) return all.error();
  std::vector<moved_consumer> out;
  for (const foreign_consumer& now : *all) {
    const foreign_consumer* const watched = find_consumer(watched_, now.name);
    const consumer_summary then = watched != nullptr ? watched->summary : consumer_summary{};
    moved_consumer& one = out.emplace_back(moved(now, {}));
    one.acked = {{then.delivered.stream + 1, now.summary.delivered.stream}};
    if (one.summary.pending > 0) one.summary.pending = then.pending;
    one.summary.redelivered = std::min(one.summary.redelivered, then.redelivered);
  }
  return out;
}

result<void> foreign_side::begin_stop() {
  const auto info = api_.info(name());
  if (!info) return info.error();
  if (info->created != created_ || unmoved_config(info->config) != config_)
    return error{errc::limit_exceeded, "its configuration has changed during the copy"};
  auto all = sorted_consumers(api_, name());
  if (!all) return all.error();
  consumers_ = std::move(*all);
  std::vector<foreign_api::pause_change> pauses;
  own_pauses earlier = noted_pauses(info->config);
  earlier.merge(std::exchange(pauses_, {}));
  for (foreign_consumer& one : consumers_) {
    if (has_pause_of_move(one)) one.config.pause_until = own_pause_of(earlier, one.name);
    if (one.is_paused && one.config.pause_until) pauses_[one.name] = *one.config.pause_until;
    pauses.push_back({one.name, paused_for_move});
  }
  is_marked_ = true;
  if (auto ok = api_.update(with_pauses(probed_config(config_), pauses_)); !ok) return ok;
  return api_.pause(name(), pauses);
}

result<void> foreign_side::stop() {
  return api_.update(with_pauses(as_uncompared(moved_config(config_)), pauses_));
}

result<std::vector<foreign_consumer>> foreign_side::consumers_at_rest() {
  std::vector<foreign_consumer> before;
  for (const nanos until = steady_now() + rest_patience; steady_now() < until;) {
    auto now = sorted_consumers(api_, name());
    if (!now) return now;
    const auto rests = [&](const foreign_consumer& one) {
      const foreign_consumer* const earlier = find_consumer(before, one.name);
      return earlier != nullptr && earlier->is_paused && earlier->summary == one.summary;
    };
    if (std::ranges::all_of(*now, rests)) return now;
    before = std::move(*now);
    port_.pause(between_lists);
  }
  return error{errc::unavailable, "its consumers do not come to rest: is a client at nats-server?"};
}

moved_consumer foreign_side::moved(const foreign_consumer& now,
                                   const std::vector<seen_acks>& acks) const {
  consumer_config config = now.config;
  const foreign_consumer* const unpaused = find_consumer(consumers_, now.name);
  if (unpaused != nullptr) config.pause_until = unpaused->config.pause_until;
  moved_consumer out{now.name, to_json(config), now.created, now.summary, {}};
  const foreign_consumer* const watched = find_consumer(watched_, now.name);
  if (watched != nullptr && watched->created != now.created) return out;
  for (auto at = std::ranges::lower_bound(acks, now.name, {}, &seen_acks::consumer);
       at != acks.end() && at->consumer == now.name; ++at) {
    const seen_acks& one = *at;
    if (one.stream != name()) continue;
    if (one.is_void) {
      out.acked.clear();
      break;
    }
    out.acked.insert(out.acked.end(), one.spans.begin(), one.spans.end());
  }
  return out;
}

result<copy_order> foreign_side::last_state(const routing::account_ptr& in,
                                            const std::vector<seen_acks>& acks) {
  copy_order out{copy_step::finish};
  if (const std::string probe = probe_subject(config_); !probe.empty()) {
    const auto refusal = port_.ask({in, probe, std::string(probe_headers), {}}, rest_patience);
    if (!refusal) return error{errc::unavailable, "nats-server's stream does not answer"};
    const api_response response(*refusal);
    // This refusal overtakes the publishes that wait in the stream's queue.
    if (response.is(api_errc::stream_too_many_requests))
      return error{errc::limit_exceeded, "nats-server's stream is overloaded. Slow its publishers"};
    const std::optional<std::uint64_t> last = response.actual_last_sequence();
    out.last = last.value_or(0);
    if (!last && has_proposals(config_))
      if (auto ok = api_.await_proposals(name()); !ok)
        return error{errc::limit_exceeded,
                     "its last message is unknown, and its account may be full ("
                         + ok.error().context + "). Give it one replica for the move"};
  }
  const auto all = consumers_at_rest();
  if (!all) return all.error();
  for (const foreign_consumer& one : *all) {
    out.consumers.push_back(moved(one, acks));
    out.last = std::max(out.last, one.summary.pending > 0 ? one.summary.delivered.stream : 0);
  }
  if (config_.sources.empty()) return out;
  // The positions may be newer than this last sequence. The copy reads on, and so has them all.
  const auto info = api_.info(name());
  if (!info) return info.error();
  if (!info->positions.empty())
    out.source_checkpoint =
        storage::write_source_checkpoint(stream_seq{info->state.last}, info->positions);
  return out;
}

std::vector<std::string> foreign_side::push_subjects() const {
  std::vector<std::string> out;
  for (const foreign_consumer& one : consumers_)
    if (one.config.is_push()) out.push_back(one.config.deliver_subject);
  return out;
}

result<void> foreign_side::resume() {
  if (!is_marked_) return {};
  const result<void> updated = api_.update(with_pauses(probed_config(config_), pauses_));
  // A pause may be under way that no list shows yet.
  std::vector<foreign_api::pause_change> pauses;
  pauses.reserve(consumers_.size());
  for (const foreign_consumer& one : consumers_)
    pauses.push_back({one.name, one.config.pause_until});
  if (consumers_.empty()) {
    const auto all = api_.consumers(name());
    if (!all) return all.error();
    for (const foreign_consumer& one : *all)
      if (has_pause_of_move(one)) pauses.push_back({one.name, own_pause_of(pauses_, one.name)});
  }
  const result<void> resumed = api_.pause(name(), pauses);
  return updated ? resumed : updated;
}

result<std::vector<moved_consumer>> foreign_side::stopped_consumers() {
  auto all = api_.consumers(name());
  if (!all) return all.error();
  std::vector<moved_consumer> out;
  for (foreign_consumer& one : *all) {
    if (has_pause_of_move(one)) one.config.pause_until = own_pause_of(pauses_, one.name);
    out.push_back(moved(one, {}));
  }
  return out;
}

result<void> foreign_side::note_comparison(const std::string& difference) {
  return api_.update(with_pauses(with_difference(moved_config(config_), difference), pauses_));
}

result<void> foreign_side::unmark() {
  return std::exchange(is_marked_, false) ? api_.update(config_) : result<void>{};
}

} // namespace troupe::jetstream
