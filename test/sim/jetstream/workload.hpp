// The programs of the clients, on three streams: a log with purges, deletes and a consumer; keys
// with compare-and-set; a work queue. Further streams come and go.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "test/sim/jetstream/jetstream_client.hpp"

namespace troupe::test {

class workload {
public:
  workload(cluster_simulation& world, unsigned replicas);

  /// Creates the streams and consumers, and tries until that is confirmed.
  void set_up();
  bool is_set_up() const { return is_set_up_; }
  /// Some of the clients that are idle do a few operations each, all at once.
  void burst();
  /// Each node has to take a write for each stream.
  void probe();
  /// Consumes all that is pending, and reads all that is left.
  void read_back();
  bool is_idle() const;
  /// Clients stop repeating their requests, and so become idle.
  void give_up() { gives_up_ = true; }
  /// The step that a client is repeating.
  const std::string& awaited() const { return awaited_; }

  std::array<stream_history, 3> streams;

private:
  struct passing_stream {
    std::string name;
    bool must_exist = false, must_be_gone = false;
  };

  void insist(jetstream_client& client, const std::string& what, const std::function<bool()>& step);
  void operate(jetstream_client& client, size_t role);
  void tend(jetstream_client& client);
  void create_or_delete(jetstream_client& client);
  std::string subject_in(const stream_history& stream);
  uint64_t known_sequence(const stream_history& stream);

  cluster_simulation& world_;
  const unsigned replicas_;
  stream_history &log_ = streams[0], &keys_ = streams[1], &queue_ = streams[2];
  client_commons commons_;
  std::deque<jetstream_client> clients_;
  std::deque<passing_stream> passing_;
  std::string awaited_;
  bool is_set_up_ = false, gives_up_ = false;
};

} // namespace troupe::test
