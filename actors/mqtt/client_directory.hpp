// Which connection of this node has a client id. Any thread: a lock is held for one look-up.
#pragma once

#include <caf/actor_control_block.hpp>

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "actors/mqtt/session_context.hpp"

namespace troupe::routing {
class account;
}

namespace troupe::mqtt {

class client_directory {
public:
  /// The text is the holder's own, and lives until its `release`.
  using key = std::pair<const routing::account*, std::string_view>;

  struct request {
    caf::weak_actor_ptr holder;
    nanos now{};
    /// Of a connection that was too soon, and has waited since then.
    std::optional<nanos> first_asked_at;
  };
  struct answer {
    claim_outcome outcome = claim_outcome::granted;
    caf::strong_actor_ptr previous{}; // `awaited`: the holder so far
  };

  /// The id changes hands at once, but not twice within `pause`, and never to an earlier request.
  answer claim(const key& id, const request& by, nanos pause);
  /// Its holder has closed, and only waits for its last messages: the next claim is no takeover.
  void note_closed(const key& id);
  /// Does nothing if another connection has the id by now.
  void release(const key& id);
  /// An earlier holder stays for its paced input, whoever has claimed the id since.
  void begin_draining(const key& id);
  /// Does nothing for another connection than that one.
  void end_draining(const key& id);
  bool is_draining(const key& id);

private:
  struct entry {
    caf::weak_actor_ptr holder;
    nanos asked_at{};
    nanos taken_over_at = nanos::min();
    bool is_closed = false;
  };

  std::mutex mutex_;
  std::map<key, entry> entries_;
  std::set<key> draining_;
};

} // namespace troupe::mqtt
