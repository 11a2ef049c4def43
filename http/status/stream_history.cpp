#include "http/status/stream_history.hpp"

#include <algorithm>
#include <functional>
#include <vector>

#include "http/status/figure_history.hpp"

namespace troupe::http {

void stream_history::series::add(const stream_info& info, observe::wall_time now) {
  if (std::exchange(created, info.created) != info.created) samples.clear();
  last_message = info.state.last_ts.seconds;
  samples.push_back({now, info.state.messages, info.state.bytes, info.state.last_seq});
}

void stream_history::add(const observe::jetstream_snapshot& all, observe::wall_time now) {
  for (auto& [name, one] : streams_)
    keep_last_hour(one.samples, now);
  std::erase_if(streams_, [](const auto& one) { return one.second.samples.empty(); });
  std::vector<std::pair<const std::string*, const stream_info*>> unknown;
  for (const observe::jetstream_account_snapshot& account : all.accounts)
    for (const observe::stream_snapshot& stream : account.streams) {
      const auto known = streams_.find(stream_name{account.name, stream.info.config.name});
      if (known == streams_.end()) unknown.emplace_back(&account.name, &stream.info);
      else known->second.add(stream.info, now);
    }
  std::ranges::sort(unknown, std::greater<>{},
                    [](const auto& one) { return one.second->state.last_ts.seconds; });
  for (const auto& [account, info] : unknown) {
    if (streams_.size() >= most_streams) {
      const auto idle = std::ranges::min_element(
          streams_, {}, [](const auto& one) { return one.second.last_message; });
      if (info->state.last_ts.seconds - idle->second.last_message < displaced_after.count()) break;
      streams_.erase(idle);
    }
    streams_[stream_name{*account, info->config.name}].add(*info, now);
  }
}

std::deque<stream_sample> stream_history::samples_of(const stream_name& stream) const {
  const auto known = streams_.find(stream);
  return known == streams_.end() ? std::deque<stream_sample>{} : known->second.samples;
}

} // namespace troupe::http
