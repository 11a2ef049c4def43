// The paths that only some seeds take. A search that has missed one proves nothing about it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace troupe::test {

enum class rare_path : uint8_t {
  route_handshake,
  leaf_handshake,
  gateway_handshake,
  compressed_link,
  stale_link,
  refused_duplicate,
  full_window,
  held_by_backlog,
  held_by_reader,
  hurried_past_reader,
  lame_duck,
  prefixed_reply,
  expired_prefix,
};

inline constexpr std::array rare_path_names{
    "a route was admitted",
    "a leaf connection was admitted",
    "a gateway was admitted",
    "a link was compressed",
    "a half-open link timed out",
    "a stubborn peer refused a duplicate route",
    "a write found the window full",
    "a link's backlog held a publisher",
    "a reader behind a link held a publisher",
    "a subscriber behind a link hurried a publisher that a reader held",
    "a peer stopped advertising a lame duck",
    "a reply took its _GR_ prefix",
    "a reply came after its _GR_ prefix had expired",
};

class path_counts {
public:
  size_t& operator[](rare_path path) { return counts_.at(static_cast<size_t>(path)); }
  void add(const path_counts& more) {
    for (size_t i = 0; i < counts_.size(); ++i)
      counts_.at(i) += more.counts_.at(i);
  }

private:
  std::array<size_t, rare_path_names.size()> counts_{};
};

} // namespace troupe::test
