// Connects a stream, replicated or not, with the node's `cluster_board`: posts its figures while it
// is served here, and finds its mirrors. Does nothing outside of a cluster.
//
// Part of the stream's actor.
#pragma once

#include <memory>

#include "actors/jetstream/report/stream_figures.hpp"
#include "actors/jetstream/stream/stream_role.hpp"

namespace troupe::jetstream {

struct figure_slot;

class stream_tally final : public stream_observer {
public:
  explicit stream_tally(stream_setup& setup);

  void update(const consumer_set* consumers) override;

private:
  const stream_setup& setup_;
  stream_figures posted_;
  std::shared_ptr<figure_slot> slot_;
};

} // namespace troupe::jetstream
