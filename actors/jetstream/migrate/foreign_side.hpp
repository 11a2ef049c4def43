// nats-server's stream during its move: stops it step by step, and gives back what it has taken.
//
// The command's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/foreign_api.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/run_journal.hpp"

namespace troupe::jetstream {

class foreign_side {
public:
  static constexpr std::chrono::seconds acks_timeout{10};

  /// `found`: its info before the copy.
  foreign_side(foreign_api& api, node_bus& port, const foreign_stream& found);

  const stream_config& config() const { return config_; }
  const std::string& name() const { return config_.name; }
  std::int64_t created() const { return created_; }
  bool is_marked() const { return is_marked_; }

  /// Call it once the nodes note the acks.
  result<void> begin_watch();
  /// Waits until the acks since then will tell each consumer's position, or that `steady_now`.
  result<void> await_acks(nanos until, const run_journal& journal);
  /// For a dry run: the consumers as if each delivery since then had its ack.
  result<std::vector<moved_consumer>> expected_consumers();

  // In this order, while the traffic is held.

  /// Pauses the consumers, and opens the probe subject.
  result<void> begin_stop();
  /// After the nodes' probes: takes the subjects.
  result<void> stop();
  /// The order that completes the copy, once the consumers are at rest. `acks`: by consumer.
  result<copy_order> last_state(const routing::account_ptr& in, const std::vector<seen_acks>& acks);

  /// The deliver subjects of its consumers.
  std::vector<std::string> push_subjects() const;
  const std::vector<foreign_consumer>& consumers() const { return consumers_; }

  /// It serves as before, and still answers probes. Also after a run that has broken off.
  result<void> resume();
  /// Removes the last traces.
  result<void> unmark();
  /// As an earlier run has left them, with their own pauses.
  result<std::vector<moved_consumer>> stopped_consumers();
  /// After the move, for later runs. Empty: both sides are equal.
  result<void> note_comparison(const std::string& difference);

private:
  bool knows_all_acks(const std::vector<foreign_consumer>& now) const;
  result<std::vector<foreign_consumer>> consumers_at_rest();
  moved_consumer moved(const foreign_consumer& now, const std::vector<seen_acks>& acks) const;

  foreign_api& api_;
  node_bus& port_;
  const stream_config config_;
  const std::int64_t created_;
  bool is_marked_;
  own_pauses pauses_; // the mark has them too, for the next run after a crash
  std::vector<foreign_consumer> watched_, consumers_; // by name; the latter with their own pauses
};

} // namespace troupe::jetstream
