// An operator who scales and moves the streams of a run, and replaces a server, in the midst of its
// faults. Does nothing unless the shape has `member_changes`.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "test/sim/jetstream/jetstream_shape.hpp"
#include "test/sim/jetstream/simulated_connection.hpp"

namespace troupe::test {

class member_operator {
public:
  member_operator(cluster_simulation& world, const jetstream_shape& shape);

  /// Gives some orders, unless it is still busy.
  void burst();
  /// After the faults: lets the simulation run until all servers are members again, and each stream
  /// has the shape's replicas and no change under way. Also call it if the run has failed.
  void restore();
  bool has_evacuated_without_spare() const {
    return has_evacuated_ && shape_.nodes == shape_.replicas;
  }
  /// A scaling gives such a server its replicas back. No client may update a stream meanwhile.
  void undo_evacuation();

private:
  void change_stream(const std::string& stream);
  void evacuate();
  void remove_under_partition();
  /// True if the stream has so many already, and no change is under way.
  bool scale(const std::string& stream, uint64_t replicas);
  /// The same for the digit behind `before` in its configuration.
  bool set_digit(const std::string& stream, std::string_view before, char wanted);
  void replace_disk(size_t node);
  void insist(simulated_connection& by, const std::string& what, const std::function<bool()>& step);

  cluster_simulation& world_;
  const jetstream_shape& shape_;
  simulated_connection user_, admin_;
  std::optional<size_t> removed_;
  bool has_evacuated_ = false;
};

/// The shape that the faults go by: no node forgets while a stream may have only one other replica.
jetstream_shape shape_for_faults(jetstream_shape shape);

} // namespace troupe::test
