#include "actors/jetstream/meta/adoption.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "protocol/jetstream/level_rules.hpp"

namespace troupe::jetstream {
namespace {

bool is_same_offer(const stream_assignment& a, const stream_assignment& b) {
  return a.id == b.id && a.account == b.account && a.name == b.name && a.config == b.config;
}

bool is_reserved_as(const meta_catalog& catalog, const stream_assignment& stream,
                    const stream_config& config) {
  const stream_config* own =
      account_in(catalog.restores(), stream.account).registry.find(stream.name);
  return own != nullptr && own->subjects == config.subjects;
}

} // namespace

std::string obstacle_to_adoption(const meta_catalog& catalog, const stream_assignment& stream) {
  const auto config = read_stream_config(stream.config);
  if (!config) return unsupported_text(config.error().context);
  if (const auto why = check_level(*config, catalog.domain().level)) return why->description;
  if (!is_reserved_as(catalog, stream, *config)
      && account_in(catalog.restores(), stream.account).registry.check_others(*config))
    return "a restore has reserved one of its subjects";
  return {};
}

bool has_taken_subject(const meta_catalog& catalog, const stream_assignment& stream) {
  const stream_config config = outline_stream_config(stream.name, stream.config);
  const auto why = catalog.account(stream.account).registry.check_others(config);
  return why && is(*why, api_errc::stream_subject_overlap);
}

bool waiting_streams::set(raft::node_id node, std::vector<stream_assignment> streams) {
  if (std::ranges::equal(by_node_[node], streams, is_same_offer)) return false;
  by_node_[node] = std::move(streams);
  merge();
  return true;
}

void waiting_streams::erase_if(
    const std::function<bool(raft::node_id, const stream_assignment&)>& is_over) {
  std::size_t erased = 0;
  for (auto& of : by_node_)
    erased += std::erase_if(of.second,
                            [&](const stream_assignment& one) { return is_over(of.first, one); });
  if (erased > 0) merge();
}

void waiting_streams::merge() {
  std::map<std::pair<std::string_view, std::string_view>, const stream_assignment*> added;
  for (const auto& [node, streams] : by_node_)
    for (const stream_assignment& one : streams)
      added.try_emplace({one.account, one.name}, &one);
  for (auto& [account, in] : merged_)
    for (auto at = in.streams.begin(); at != in.streams.end();) {
      const assignment_ptr old = (at++)->second;
      const auto now = added.find({account, old->name});
      if (now != added.end() && is_same_offer(*now->second, *old)) added.erase(now);
      else in.erase(old->name);
    }
  for (const auto& [name, one] : added)
    merged_[one->account].put(*one, outline_stream_config(one->name, one->config));
  std::erase_if(merged_, [](const auto& one) { return one.second.streams.empty(); });
}

} // namespace troupe::jetstream
