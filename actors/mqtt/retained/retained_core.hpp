// The retained messages in `$MQTT_rmsgs`: answers requests for pages, and removes the markers of
// deletions and what has expired. Anyone may write to that stream, so it follows the stream's end.
//
// Pure, over the stream's core and a port.
#pragma once

#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/stream/stream_core.hpp"
#include "actors/mqtt/retained/retained_page.hpp"
#include "actors/mqtt/store/store_core.hpp"

namespace troupe::mqtt {

class retained_core {
public:
  /// Streams that source this one have to see a marker.
  static constexpr int64_t marker_life_ms = 60'000;

  retained_core(jetstream::stream_core& stream, store_port& port) : stream_(stream), port_(port) {}

  /// Only queues, unless the same request waits. A channel repeats one that does not fit.
  void on_request(std::string_view bytes, std::string_view reply);
  store_step work(const store_turn& turn);
  int64_t next_due_ms() const;

private:
  static constexpr size_t most_waiting_bytes = size_t{32} << 20;

  struct waiting_request {
    page_request what;
    std::string reply;

    size_t bytes() const {
      return 2 * (sizeof *this + reply.size()) + what.filter.size() + what.from.size();
    }
  };

  using request_line = std::deque<waiting_request>;

  /// Whether its search ends within a few steps. Reads no message.
  bool is_cheap(const page_request& asked, step_budget& budget) const;

  // Each returns the message that it needs from the disk.
  std::optional<stream_seq> serve_new(const store_turn& turn, step_budget& budget);
  std::optional<stream_seq> serve_first(request_line& line, const store_turn& turn,
                                        step_budget& budget);
  std::optional<stream_seq> serve(waiting_request& request, const store_turn& turn,
                                  step_budget& budget);
  std::optional<stream_seq> follow(step_budget& budget);
  std::optional<stream_seq> remove_due(int64_t now_ms, step_budget& budget);

  jetstream::stream_core& stream_;
  store_port& port_;
  request_line new_, costly_; // each has its own budget in a turn, so neither starves the other
  std::set<std::pair<std::string, uint64_t>> waiting_; // reply and number of those in both lines
  size_t waiting_bytes_ = 0;
  stream_seq next_{1};                                   // to be followed
  std::vector<std::pair<int64_t, stream_seq>> removals_; // a heap; the earliest first
};

} // namespace troupe::mqtt
