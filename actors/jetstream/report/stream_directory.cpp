#include "actors/jetstream/report/stream_directory.hpp"

#include <algorithm>

namespace troupe::jetstream {

std::int64_t bytes_of_others(std::int64_t replicas, bool is_tiered, const bytes_by_tier& here,
                             const bytes_by_tier& elsewhere) {
  constexpr std::uint64_t most = std::uint64_t{1} << 55; // a peer's figures overflow no sum
  std::int64_t sum = 0;
  for (const auto& [copies, bytes] : elsewhere)
    if (!is_tiered || copies == replicas)
      sum += static_cast<std::int64_t>(std::min(bytes, most)) * copies;
  for (const auto& [copies, bytes] : here)
    if (!is_tiered && copies != replicas)
      sum += static_cast<std::int64_t>(std::min(bytes, most)) * copies;
  return sum / replicas;
}

void stream_directory::put(listed_stream stream) {
  const name key{stream.account, stream.name};
  erase(key);
  entry& made = by_name_[key];
  if (const auto known = unlisted_.extract(stream.id)) made = known.mapped();
  by_id_[stream.id] = &made;
  if (!stream.origin.empty()) mirrors_.insert({stream.account, stream.origin, stream.name});
  replace_bytes(stream, 0, made.figures.local_bytes());
  made.stream = std::make_shared<const listed_stream>(std::move(stream));
  count_objects(made, true);
}

void stream_directory::erase(const name& stream) {
  ++changes_;
  const auto gone = by_name_.extract(stream);
  if (!gone) return;
  const entry& old = gone.mapped();
  by_id_.erase(old.stream->id);
  mirrors_.erase({stream.first, old.stream->origin, stream.second});
  replace_bytes(*old.stream, old.figures.local_bytes(), 0);
  count_objects(old, false);
  if (old.sender != raft::node_id{}) keep_unlisted({nullptr, old.figures, old.sender}); // for `put`
}

/// Leaders repeat their figures, so these may be forgotten.
void stream_directory::keep_unlisted(const entry& what) {
  if (unlisted_.size() >= most_unlisted) unlisted_.clear();
  unlisted_[what.figures.id] = what;
}

void stream_directory::on_figures(raft::node_id from, const stream_figures& figures) {
  const auto at = by_id_.find(figures.id);
  if (at == by_id_.end()) return keep_unlisted({nullptr, figures, from});
  entry& known = *at->second;
  // The successor's figures may come first.
  if (!figures.is_served && known.sender != from && known.sender != raft::node_id{}) return;
  replace_bytes(*known.stream, known.figures.local_bytes(), figures.local_bytes());
  count_objects(known, false);
  known.figures = figures;
  known.sender = from;
  count_objects(known, true);
}

/// The node counts the streams that it leads by itself, without the delay of figures.
void stream_directory::count_objects(const entry& what, bool adds) {
  constexpr std::uint64_t most = std::uint64_t{1} << 55; // a peer's figures overflow no sum
  const std::uint64_t bytes = std::min(what.figures.cold_bytes, most);
  if (bytes == 0 || (what.sender == self_ && what.figures.is_served)) return;
  std::uint64_t& sum = objects_[what.stream->account];
  sum = adds ? sum + bytes : sum - bytes;
  if (sum == 0) objects_.erase(what.stream->account);
}

void stream_directory::replace_bytes(const listed_stream& stream, std::uint64_t before,
                                     std::uint64_t now) {
  if (before == now) return;
  for (const raft::node_id peer : stream.peers)
    if ((by_node_[{peer, stream.storage}] += now - before) == 0)
      by_node_.erase({peer, stream.storage});
  if (std::ranges::count(stream.peers, self_) > 0) return;
  const auto at = elsewhere_.try_emplace({stream.account, stream.storage}).first;
  std::uint64_t& sum = at->second[stream.replicas];
  sum += now - before;
  if (sum == 0) at->second.erase(stream.replicas);
  if (at->second.empty()) elsewhere_.erase(at);
}

stream_figures stream_directory::figures_of(std::uint64_t id) const {
  const auto at = by_id_.find(id);
  return at == by_id_.end() ? stream_figures{} : at->second->figures;
}

std::vector<stream_directory::entry> stream_directory::entries() const {
  std::vector<entry> out;
  out.reserve(by_name_.size());
  for (const auto& [key, one] : by_name_)
    out.push_back(one);
  return out;
}

const bytes_by_tier& stream_directory::elsewhere(const std::string& account,
                                                 storage_type kind) const {
  static const bytes_by_tier none;
  const auto at = elsewhere_.find({account, kind});
  return at == elsewhere_.end() ? none : at->second;
}

std::uint64_t stream_directory::bytes_on(raft::node_id node, storage_type kind) const {
  const auto at = by_node_.find({node, kind});
  return at == by_node_.end() ? 0 : at->second;
}

std::vector<stream_alternate> stream_directory::alternates(const std::string& account,
                                                           const std::string& stream,
                                                           const std::string& domain,
                                                           std::string_view nearest) const {
  const auto own = by_name_.find({account, stream});
  if (own == by_name_.end()) return {};
  const std::string& cluster = own->second.stream->cluster;
  std::vector<stream_alternate> out{{stream, domain, cluster}};
  for (auto at = mirrors_.lower_bound({account, stream, ""});
       at != mirrors_.end() && (*at)[0] == account && (*at)[1] == stream; ++at)
    if (const std::string& mirror = (*at)[2]; mirror != stream)
      out.push_back({mirror, domain, by_name_.at({account, mirror}).stream->cluster});
  if (out.size() == 1) return {};
  for (const std::string_view first : {std::string_view(cluster), nearest})
    std::stable_partition(out.begin(), out.end(),
                          [&](const stream_alternate& one) { return one.cluster == first; });
  return out;
}

} // namespace troupe::jetstream
