// Surveys a node and keeps its problems. Any thread that may wait for the reactors.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "http/process_usage.hpp"
#include "http/status/figure_history.hpp"
#include "http/status/problem_history.hpp"
#include "http/status/stream_history.hpp"
#include "http/status/survey.hpp"

namespace troupe::http {

/// The process asks this often, so that problems have their start although nobody looks.
inline constexpr std::chrono::seconds survey_interval{10};
/// Longer on a node with thousands of streams, up to a minute.
std::chrono::nanoseconds pause_after(const survey& taken);

struct node_status {
  survey evidence;
  std::vector<problem> problems;
  std::deque<problem> resolved;
  client_traffic client_rates; // between the last two samples of the history
};

class status_board {
public:
  explicit status_board(monitor_source& source) : source_(source) {
    // So that the first survey has rates.
    usage_.measure();
    figures_.add({std::chrono::system_clock::now()}, nullptr);
  }

  /// A survey is reused for a time that grows with the node, up to `survey_interval`, so its cost
  /// does not depend on the number of viewers.
  std::shared_ptr<const node_status> current(observe::wall_time now);
  /// Returns the last survey if a part of the node did not answer it; otherwise nullptr.
  std::shared_ptr<const node_status> last_if_failed() const;
  /// Like `current`, but leaves it to the periodic survey to wait for a node that does not answer.
  std::shared_ptr<const node_status> for_viewer(observe::wall_time now);
  /// Asks for the next periodic survey after a failed one. Set it before the first survey.
  std::function<void()> on_failure = [] {};
  /// These three do not wait for a survey.
  std::deque<node_sample> node_history() const;
  std::deque<backlog_sample> backlog_of(const figure_history::consumer_name& consumer) const;
  std::deque<stream_sample> samples_of(const stream_history::stream_name& stream) const;

private:
  void take_sample(const survey& taken);
  survey take_survey(observe::wall_time now);
  static std::chrono::nanoseconds reuse_time(const survey& taken);

  monitor_source& source_;
  std::mutex mutex_; // of what follows; held during a survey
  problem_history history_;
  rising_sums link_traffic_;
  std::chrono::steady_clock::time_point fresh_until_;
  usage_meter usage_;
  mutable std::mutex figures_mutex_; // to change the next three take both, to read them one
  std::shared_ptr<const node_status> latest_;
  figure_history figures_;
  stream_history streams_;
};

} // namespace troupe::http
