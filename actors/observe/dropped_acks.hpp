// Counts the acks that a consumer had to drop, for /statusz and /metrics. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "actors/observe/incidents.hpp"

namespace troupe::observe {

inline void record_dropped_acks(std::string_view account, std::string_view stream,
                                std::string_view consumer, uint64_t acks) {
  incident event;
  event.kind = incident_kind::acks_dropped;
  event.account = account;
  event.stream = stream;
  event.consumer = consumer;
  event.count = acks;
  record_incident(std::move(event));
}

} // namespace troupe::observe
