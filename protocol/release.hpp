// This release, and the levels of the protocol between nodes that it speaks.
// docs/internals/releases.md has the rules for a new level. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace troupe {

struct consumer_config;
struct stream_config;

inline constexpr std::string_view own_version = "0.4.0";

using level_number = std::uint32_t;
inline constexpr level_number first_level = 1;
/// The lowest level at which this release serves a cluster. It still reads bytes of lower levels.
inline constexpr level_number floor_level = 3;

/// Behaviour that a node below its level would misread.
struct level_feature {
  level_number since = first_level;
  std::string_view name; // for operators
  // Set if a configuration asks for it.
  bool (*is_in_stream)(const stream_config&) = nullptr;
  bool (*is_in_consumer)(const consumer_config&) = nullptr;
};

struct release_info {
  std::string_view version;
  level_number level = first_level;          // the highest
  std::span<const level_feature> features{}; // those above the floor
};

inline constexpr release_info built_release{own_version, 3};

/// `built_release`. A weak symbol: tests link a later release in its place.
const release_info& own_release();

inline bool speaks_level(level_number level) {
  return level == first_level || (level > first_level && level <= own_release().level);
}
/// The reason why this release stays out of a cluster of that level, and the remedy.
std::string later_level_text(level_number level);
/// The reason why a stream or consumer is offline, and the remedy. `fault` is that of its reader.
std::string unsupported_text(std::string_view fault);

/// The level at which a node writes: that of its JetStream cluster, and without one the highest.
/// Copies share the value.
class shared_level {
public:
  level_number get() const { return level_->load(std::memory_order_relaxed); }
  void set(level_number level) { level_->store(level, std::memory_order_relaxed); }

private:
  std::shared_ptr<std::atomic<level_number>> level_ =
      std::make_shared<std::atomic<level_number>>(own_release().level);
};

} // namespace troupe
