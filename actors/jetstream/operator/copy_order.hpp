// The order in which the streams of an account are restored. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "protocol/jetstream/stream_config.hpp"

namespace troupe::jetstream {

/// The streams of its own account that it mirrors or sources.
inline std::vector<std::string_view> local_origins_of(const stream_config& copy) {
  std::vector<std::string_view> names;
  if (copy.mirror && !copy.mirror->external) names.emplace_back(copy.mirror->name);
  for (const stream_source& source : copy.sources)
    if (!source.external) names.emplace_back(source.name);
  return names;
}

/// Indices of `all`, each origin before its copies. Those in a circle come last.
inline std::vector<std::size_t> origins_first(std::span<const stream_config* const> all) {
  std::map<std::string_view, std::vector<std::size_t>> copies;
  for (const stream_config* one : all)
    copies[one->name];
  std::vector<std::size_t> awaited(all.size()), order;
  for (std::size_t at = 0; at < all.size(); ++at) {
    for (const std::string_view origin : local_origins_of(*all[at]))
      if (const auto of = copies.find(origin); of != copies.end()) {
        of->second.push_back(at);
        ++awaited[at];
      }
    if (awaited[at] == 0) order.push_back(at);
  }
  for (std::size_t done = 0; done < order.size(); ++done)
    for (const std::size_t copy : copies[all[order[done]]->name])
      if (--awaited[copy] == 0) order.push_back(copy);
  for (std::size_t at = 0; at < all.size(); ++at)
    if (awaited[at] != 0) order.push_back(at);
  return order;
}

} // namespace troupe::jetstream
