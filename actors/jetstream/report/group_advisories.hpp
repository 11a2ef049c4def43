// LEADER_ELECTED and QUORUM_LOST of a stream and its consumers, in the stream's account and in the
// system account. Many consumers take several turns.
//
// Thread: the stream's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/jetstream/replica/group_info.hpp"
#include "actors/jetstream/replica/replica_leader.hpp"

namespace troupe::jetstream {

enum class group_event : std::uint8_t { leader_elected, quorum_lost };

class group_advisories {
public:
  /// Drops those of the event before, and queues the stream's own.
  void begin(group_event event);
  void add_consumer(std::string name);
  /// It waits for the commit of the turn that has created the consumer.
  void add_new_consumer(std::string name);
  /// At the end of a turn, outside of matches.
  void send_some(const replica_parts& stream, const group_view& group);

private:
  static constexpr raft::log_index this_turn{UINT64_MAX};
  struct queued {
    std::string consumer; // empty: the stream
    raft::log_index after{};
  };

  void send(const replica_parts& stream, const group_view& group,
            const std::string& consumer) const;

  std::vector<queued> queue_;
  std::size_t sent_ = 0;
  group_event event_ = group_event::leader_elected;
};

} // namespace troupe::jetstream
