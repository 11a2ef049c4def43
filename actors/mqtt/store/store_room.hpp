// The room that is left for a session store under the tightest of its limits, and which sessions
// are large by that measure. Sizes are bytes. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace troupe::mqtt {

class store_room {
public:
  /// A session of this size is always large.
  static constexpr int64_t large_session_bytes = int64_t{1} << 30;

  explicit store_room(int64_t max_payload) : max_payload_(max_payload) {}

  /// Adds a limit of `size`, of which all its users together leave `free`. `name` is a constant.
  void add_limit(std::string_view name, int64_t size, int64_t free) {
    size = std::clamp<int64_t>(size, 0, unlimited);
    free = std::clamp(free, -unlimited, size);
    if (free - reserve_of(size) >= free_ - reserve_of(size_)) return;
    name_ = name;
    size_ = size;
    free_ = free;
  }

  std::string_view name() const { return name_; }
  int64_t size() const { return size_; }
  int64_t free() const { return std::max<int64_t>(free_, 0); }
  /// Returns the room that other sessions and streams need while a session is being ended.
  int64_t reserve() const { return reserve_of(size_); }
  bool is_short() const { return free_ < reserve(); }

  /// Returns the size below which the end of a session would not relieve a shortage.
  int64_t min_large_bytes() const { return min_large_bytes_under(size_); }
  static int64_t min_large_bytes_under(int64_t size) {
    return std::min(size / 32, large_session_bytes);
  }
  /// Returns whether a shortage may end a session of this size, and one is in sight.
  bool is_large(int64_t bytes) const {
    return bytes > 0 && bytes >= min_large_bytes()
           && (bytes >= large_session_bytes || bytes >= free_ / 3 || free_ < size_ / 3);
  }

private:
  static constexpr int64_t unlimited = INT64_MAX / 4, max_reserve_bytes = int64_t{256} << 20;

  int64_t reserve_of(int64_t size) const {
    return std::max(std::min(size / 16, max_reserve_bytes), std::min(max_payload_, size / 4));
  }

  int64_t max_payload_;
  std::string_view name_;
  int64_t size_ = unlimited, free_ = unlimited;
};

} // namespace troupe::mqtt
