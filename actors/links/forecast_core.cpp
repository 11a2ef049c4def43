#include "actors/links/forecast_core.hpp"

#include <algorithm>

#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/line_word.hpp"
#include "protocol/peer/handover_group.hpp"

namespace troupe::links {

void forecast_core::on_request(member& gateway, std::string_view subject, std::string_view body,
                               nanos now) {
  const api_subject asked = parse_api_subject(subject);
  const std::string stream(asked.stream);
  if (asked.call == api_call::consumer_create || asked.call == api_call::consumer_durable_create) {
    const std::string names =
        stream + '.' + std::string(asked.consumer.empty() ? "*" : asked.consumer);
    expect_stream(gateway, "$JS.API.CONSUMER.MSG.NEXT." + names, now);
    expect_stream(gateway, "$JS.ACK." + names + ".>", now);
    expect_stream(gateway, "$JS.ACK.*.*." + names + ".>", now);
  }
  if (asked.call != api_call::stream_create && asked.call != api_call::stream_update) return;
  const result<stream_config> config = read_stream_config(body);
  if (!config) return;
  for (const std::string& filter : config->subjects)
    expect_stream(gateway, filter, now);
  if (config->subjects.empty() && !config->mirror && config->sources.empty())
    expect_stream(gateway, stream, now);
  // A guess must not take a group's messages from a member that is known.
  const std::string gets = "$JS.API.DIRECT.GET." + stream;
  if (!config->allow_direct || !interest_.match(gets).queues.empty()) return;
  expect(gateway, gets, direct_get_queue, now);
  expect(gateway, gets + ".>", direct_get_queue, now);
}

/// A replicated stream and its consumers subscribe in a group whose name is not known yet.
void forecast_core::expect_stream(member& gateway, const std::string& filter, nanos now) {
  expect(gateway, filter, {}, now);
  if (gateway.link != nullptr && gateway.link->role().is_troupe)
    expect(gateway, filter, any_handover_group, now);
}

void forecast_core::expect(member& gateway, const std::string& filter, std::string_view queue,
                           nanos now) {
  if (filter.size() > longest_filter || !is_line_word(filter)) return;
  interest_source& source = sources_[&gateway];
  source.kind = source_kind::gateway;
  source.owner = &gateway;
  for (auto [it, last] = by_filter_.equal_range(filter); it != last; ++it) {
    if (it->second->by != &source || it->second->queue != queue) continue;
    it->second->until = now + patience;
    return oldest_first_.splice(oldest_first_.end(), oldest_first_, it->second);
  }
  if (oldest_first_.size() >= max_filters) end(oldest_first_.begin(), now);
  const auto added =
      oldest_first_.insert(oldest_first_.end(), {filter, queue, &source, now + patience});
  by_filter_.emplace(added->filter, added);
  interest_.set(source, filter, queue, 1, now);
}

void forecast_core::end(place which, nanos now) {
  interest_.set(*which->by, which->filter, which->queue, 0, now);
  const auto [first, last] = by_filter_.equal_range(which->filter);
  by_filter_.erase(
      std::find_if(first, last, [which](const auto& one) { return one.second == which; }));
  oldest_first_.erase(which);
}

void forecast_core::on_announced(std::string_view filter, nanos now) {
  for (auto it = by_filter_.find(filter); it != by_filter_.end(); it = by_filter_.find(filter))
    end(it->second, now);
}

void forecast_core::forget(const member& gateway) {
  const auto source = sources_.find(&gateway);
  if (source == sources_.end()) return;
  for (auto it = oldest_first_.begin(); it != oldest_first_.end();)
    if (const auto one = it++; one->by == &source->second) end(one, {});
  sources_.erase(source);
}

void forecast_core::on_deadline(nanos now) {
  while (deadline() <= now)
    end(oldest_first_.begin(), now);
}

} // namespace troupe::links
