#include "actors/jetstream/meta/remote_streams.hpp"

#include <algorithm>
#include <cstdint>

#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/report/cluster_board.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"

namespace troupe::jetstream {
namespace {

template <class Usage>
auto& used_bytes(Usage& usage, storage_type kind) {
  return kind == storage_type::memory ? usage.memory : usage.storage;
}

void add_other_nodes(observe::jetstream_account_snapshot& account, cluster_board& board) {
  jetstream_account_info& info = account.info;
  board.with_directory([&](const stream_directory& all) {
    for (const observe::stream_snapshot& stream : account.streams) {
      const stream_config& config = stream.info.config;
      if (config.num_replicas <= 1) continue;
      stream_figures own{.bytes = stream.info.state.bytes};
      if (const auto listed = all.find({account.name, config.name}))
        own.cold_bytes = all.figures_of(listed->id).cold_bytes;
      used_bytes(info.usage, config.storage) +=
          own.local_bytes() * static_cast<std::uint64_t>(config.num_replicas - 1);
    }
    for (const observe::stream_status& status : account.statuses) {
      const auto stream = status.is_left_out ? all.find({account.name, status.name}) : nullptr;
      if (!stream) continue;
      const stream_figures figures = all.figures_of(stream->id);
      account.consumers_left_out += figures.consumers;
      used_bytes(info.usage, stream->storage) +=
          figures.local_bytes() * static_cast<std::uint64_t>(stream->replicas - 1);
    }
  });
  for (const storage_type kind : {storage_type::file, storage_type::memory}) {
    const bytes_by_tier elsewhere = board.with_directory(
        [&](const stream_directory& all) { return all.elsewhere(account.name, kind); });
    for (const auto& [replicas, bytes] : elsewhere) {
      used_bytes(info.usage, kind) += bytes * static_cast<std::uint64_t>(replicas);
      if (const auto tier = info.tiers.find(tier_of(replicas)); tier != info.tiers.end())
        used_bytes(tier->second, kind) += bytes;
    }
  }
}

} // namespace

void add_cluster(observe::jetstream_snapshot& all, const observe::jetstream_query& query,
                 const cluster_tools& tools) {
  all.replication = tools.board->snapshot(tools, query.with_cluster_streams, query.is_survey);
  if (query.depth < observe::jetstream_depth::streams) return;
  for (observe::jetstream_account_snapshot& account : all.accounts)
    add_other_nodes(account, *tools.board);
}

void add_offline_usage(jetstream_account_info& info, const catalog_account& account,
                       const cluster_tools& tools, const raft::raft_port& port) {
  for (const auto& [name, stream] : account.streams) {
    const auto down =
        std::ranges::count_if(stream->peers, [&](raft::node_id node) { return !port.is_up(node); });
    if (down == 0) continue;
    const stream_figures last = tools.board->with_directory(
        [id = stream->id](const stream_directory& all) { return all.figures_of(id); });
    const stream_config& config = *account.registry.find(name);
    usage_row row;
    row.replicas = config.num_replicas;
    used_bytes(row, config.storage) = last.local_bytes() * static_cast<std::uint64_t>(down);
    // Otherwise a leader counts them.
    if (2 * down >= std::ssize(stream->peers))
      row.consumers = static_cast<std::uint32_t>(last.consumers);
    add_usage(info, row);
  }
}

std::string offline_stream_info(const meta_catalog& catalog, const stream_assignment& stream,
                                const cluster_tools& tools) {
  stream_info info;
  info.config = *catalog.account(stream.account).registry.find(stream.name);
  info.created = api_time::at(stream.created);
  info.ts = api_time::at(cluster_time());
  cluster_info& group = info.cluster.emplace();
  group.is_in_catalog = true;
  for (const raft::node_id peer : stream.peers) {
    replica_info& shown = group.replicas.emplace_back();
    shown.name = tools.name_of(peer);
    shown.peer = raft::to_text(peer);
    shown.offline = true;
    if (const auto node = catalog.nodes().find(peer); node != catalog.nodes().end())
      group.name = node->second.cluster;
  }
  std::ranges::sort(group.replicas, {}, &replica_info::name);
  return to_json(info);
}

} // namespace troupe::jetstream
