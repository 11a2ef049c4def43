// The programs of the clients, on three streams: a log with purges, deletes and a consumer; keys
// with compare-and-set; a work queue. A fourth is created, updated and deleted.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <string>

#include "test/sim/jetstream/jetstream_client.hpp"
#include "test/sim/jetstream/jetstream_shape.hpp"

namespace troupe::test {

class workload {
public:
  workload(cluster_simulation& world, const jetstream_shape& shape);

  /// Creates the streams and consumers, and tries until that is confirmed.
  void set_up();
  bool is_set_up() const { return is_set_up_; }
  /// Some of the clients that are idle do a few operations each, all at once.
  void burst();
  /// Writes to each stream through another node, and then reads it through this one.
  void read_through(size_t node);
  /// Each node has to take a write for each stream.
  void probe();
  /// Consumes all that is pending, and reads all that is left.
  void read_back();
  /// Each consumer has to exist, with nothing pending.
  void find_consumers();
  bool is_idle() const;
  moment next_moment() { return ++commons_.clock; }
  /// Clients stop repeating their requests, and so become idle.
  void give_up() { gives_up_ = true; }
  /// The step that a client is repeating.
  const std::string& awaited() const { return awaited_; }

  std::array<stream_history, 3> streams;
  catalog_history passing{"passing"};
  job_history jobs; // with `has_options`

private:
  void insist(jetstream_client& client, const std::string& what, const std::function<bool()>& step);
  void operate(jetstream_client& client, size_t role);
  void set_up_jobs(jetstream_client& client);
  void operate_on_jobs(jetstream_client& client);
  void read_jobs_back(jetstream_client& client);
  void tend(jetstream_client& client);
  void change_catalog(jetstream_client& client);
  void step_down(jetstream_client& client, size_t role);
  /// Returns whether it has cold messages. No publish to it is repeated.
  bool is_cold(const stream_history& stream) const {
    return shape_.has_cold_storage && &stream == &log_;
  }
  std::string subject_in(const stream_history& stream);
  uint64_t known_sequence(const stream_history& stream);

  cluster_simulation& world_;
  const jetstream_shape& shape_;
  const std::string storage_; // members of each stream's configuration
  std::string log_config_;    // all members of its configuration
  stream_history &log_ = streams[0], &keys_ = streams[1], &queue_ = streams[2];
  client_commons commons_;
  std::deque<jetstream_client> clients_;
  std::string awaited_;
  bool may_exist_ = false, was_deleted_ = false; // the passing stream
  bool is_set_up_ = false, gives_up_ = false;
};

} // namespace troupe::test
