// The time zones of a stream's schedules. Another thread reads their files.
//
// Owned by the stream's reactor.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/stream/due_work.hpp"
#include "protocol/jetstream/schedule_pattern.hpp"

namespace troupe::jetstream {

class zone_cache {
public:
  /// An empty function if there is no such zone. Null until take_work() has run for it.
  const utc_offset* find(std::string_view name);
  /// Loads the zone that find() has missed last; empty if there is none.
  blocking_work take_work() { return std::exchange(work_, nullptr); }
  /// Bounds the memory. Not within find(), because an atomic batch needs all its zones at once.
  void trim() {
    if (zones_.size() > max_zones) zones_.clear();
  }

private:
  static constexpr std::size_t max_zones = 1024;

  struct zone {
    utc_offset offset; // belongs to the loading thread until `is_loaded`
    std::atomic<bool> is_loaded{false};
  };
  std::map<std::string, std::shared_ptr<zone>, std::less<>> zones_;
  blocking_work work_;
};

} // namespace troupe::jetstream
