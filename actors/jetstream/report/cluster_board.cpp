#include "actors/jetstream/report/cluster_board.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/report/stream_overlaps.hpp"

namespace troupe::jetstream {
namespace {

observe::cluster_stream shown_listing(const stream_directory::entry& one,
                                      const cluster_tools& tools) {
  observe::cluster_stream out;
  out.account = one.stream->account;
  out.name = one.stream->name;
  out.subjects = one.stream->subjects;
  out.is_in_memory = one.stream->storage == storage_type::memory;
  for (const raft::node_id peer : one.stream->peers)
    out.servers.push_back(tools.name_of(peer));
  std::ranges::sort(out.servers);
  if (one.figures.is_served) out.leader = tools.name_of(one.sender);
  out.has_figures = one.sender != raft::node_id{};
  out.messages = one.figures.messages;
  out.bytes = one.figures.bytes;
  out.consumers = one.figures.consumers;
  return out;
}

void add_incident(std::vector<observe::stream_incident>& all, observe::stream_incident added) {
  const auto earlier = std::ranges::find_if(all, [&](const observe::stream_incident& one) {
    return one.account == added.account && one.stream == added.stream;
  });
  if (earlier != all.end()) {
    added.messages += earlier->messages;
    all.erase(earlier);
  }
  if (all.size() == cluster_board::most_incidents_shown) all.erase(all.begin());
  all.push_back(std::move(added));
}

} // namespace

void cluster_board::count(std::uint64_t observe::replication_counters::* counter,
                          std::uint64_t more) {
  const std::lock_guard lock(mutex_);
  counters_.*counter += more;
}

void cluster_board::on_repaired(observe::stream_incident repair) {
  const std::lock_guard lock(mutex_);
  ++counters_.repairs;
  counters_.repaired_messages += repair.messages;
  add_incident(repairs_, std::move(repair));
}

void cluster_board::on_dropped(observe::stream_incident drop) {
  const std::lock_guard lock(mutex_);
  add_incident(drops_, std::move(drop));
}

void cluster_board::forget_old_incidents(std::chrono::nanoseconds now) {
  const std::lock_guard lock(mutex_);
  std::erase_if(repairs_, [now](const auto& one) { return now - one.time >= repairs_shown_for; });
  std::erase_if(drops_, [now](const auto& one) { return now - one.time >= drops_shown_for; });
}

void cluster_board::post(const std::shared_ptr<figure_slot>& slot, const stream_figures& figures) {
  {
    const std::lock_guard lock(slot->mutex);
    slot->figures = figures;
    if (std::exchange(slot->is_posted, true)) return;
  }
  const std::lock_guard lock(mutex_);
  posted_.push_back(slot);
}

std::vector<stream_figures> cluster_board::take_posted() {
  std::vector<std::shared_ptr<figure_slot>> slots;
  {
    const std::lock_guard lock(mutex_);
    slots.swap(posted_);
  }
  std::vector<stream_figures> out;
  for (const auto& slot : slots) {
    const std::lock_guard lock(slot->mutex);
    out.push_back(slot->figures);
    slot->is_posted = false;
  }
  return out;
}

std::vector<observe::stream_overlap> cluster_board::overlaps() {
  const std::lock_guard lock(overlaps_mutex_);
  const std::uint64_t changes = with_directory([](const auto& all) { return all.changes(); });
  if (changes != searched_changes_)
    overlaps_ = overlaps_among(with_directory([](const auto& all) { return all.entries(); }));
  searched_changes_ = changes;
  return overlaps_;
}

std::shared_ptr<const observe::replication_snapshot>
cluster_board::snapshot(const cluster_tools& tools, bool with_streams, bool with_overlaps) {
  auto out = std::make_shared<observe::replication_snapshot>();
  out->system_account = tools.system_account;
  if (with_streams)
    for (const auto& one : with_directory([](const auto& all) { return all.entries(); }))
      out->streams.push_back(shown_listing(one, tools));
  if (with_overlaps) out->overlaps = overlaps();
  const std::lock_guard lock(mutex_);
  out->counters = counters_;
  out->repairs = repairs_;
  out->drops = drops_;
  return out;
}

} // namespace troupe::jetstream
