// When the clients of the latest ended sessions connected, so that a request which has waited
// through an outage is known to be outdated. A new leader begins with none. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "actors/mqtt/store/store_records.hpp"

namespace troupe::mqtt {

class ended_sessions {
public:
  struct holder {
    channel_id channel{};
    member_id member{};
    int64_t came_ms = 0;
  };

  void add(const session_record& of) {
    if (newer_.size() == generation) older_ = std::exchange(newer_, {});
    newer_[key_of(of.client_id, of.user)] = {of.channel, of.member, of.came_ms};
  }
  const holder* find(const attach_op& request) const {
    for (const auto* all : {&newer_, &older_})
      if (const auto at = all->find(key_of(request.client_id, request.user)); at != all->end())
        return &at->second;
    return nullptr;
  }

private:
  static constexpr size_t generation = 16'384;

  static size_t key_of(std::string_view client_id, std::string_view user) {
    const std::hash<std::string_view> hash;
    return hash(client_id) * 31 + hash(user);
  }

  std::unordered_map<size_t, holder> newer_, older_;
};

} // namespace troupe::mqtt
