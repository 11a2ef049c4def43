// A channel's requests to the JetStream API. Pure, over the channel's port.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "actors/mqtt/channel/channel_port.hpp"
#include "protocol/jetstream/client/api_query.hpp"
#include "protocol/jetstream/client/api_response.hpp"

namespace troupe::mqtt {

class api_calls {
public:
  using handler = std::function<void(const api_response&)>;

  static constexpr nanos usual_patience = std::chrono::seconds(2);

  /// Answers come to `inbox` and a number.
  api_calls(channel_port& port, std::string inbox) : port_(port), inbox_(std::move(inbox)) {}

  /// `then` is called once, and never from within this call.
  void call(const api_query& query, handler then, nanos patience = usual_patience);
  void on_answer(uint64_t number, std::string_view body);
  void expire(nanos now);
  nanos next_due() const { return due_.empty() ? nanos::max() : due_.begin()->first; }
  bool is_idle() const { return open_.empty(); }

private:
  using deadlines = std::multimap<nanos, uint64_t>;

  channel_port& port_;
  std::string inbox_;
  std::map<uint64_t, std::pair<handler, deadlines::iterator>> open_;
  deadlines due_;
  uint64_t last_ = 0;
};

} // namespace troupe::mqtt
