// Sends the dead letters of a stream back, a batch at a time.
//
// A letter is removed only after its origin has confirmed the job, and the origin's receipt is
// dropped only after the letter is gone. So a run may end, and another one may work, between any
// two steps. Pure, but for its port, which also has the time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/operator/letter_checks.hpp"

namespace troupe::jetstream {

class redrive_core {
public:
  /// Hears of each letter that stays.
  using failure_listener = std::function<void(stream_seq, const std::string& why)>;

  /// `timeout` is for each step, with its repeats.
  redrive_core(redrive_port& port, const redrive_wishes& wishes, redrive_port::span timeout,
               failure_listener on_failure)
      : port_(port), wishes_(wishes), timeout_(timeout), on_failure_(std::move(on_failure)) {}

  /// Later letters are left, so a job that dies again goes back only once in a run.
  result<void> begin();
  bool is_done() const { return next_ > last_ || has_enough(0); }
  /// An error is one of the letters' stream, and ends the run.
  result<void> send_batch();

  /// The `first` and `last` of a run that goes on from here.
  stream_seq next() const { return next_; }
  stream_seq last() const { return last_; }
  std::uint64_t sent() const { return sent_; }
  const std::map<std::string, std::uint64_t>& sent_by_origin() const { return by_origin_; }

private:
  using job_list = std::vector<redriven_job>;

  bool has_enough(std::uint64_t more) const {
    return wishes_.count > 0 && sent_ + more >= wishes_.count;
  }
  result<redrive_response> ask(const std::string& stream, const redrive_request& request);
  /// By their origins. Moves `next_`.
  std::map<std::string, job_list> take_jobs(redrive_response page);
  result<void> send_back(const std::string& origin, job_list jobs);
  /// Returns the letters whose jobs the origin has. Leaves the jobs that need a newer epoch.
  std::vector<letter_id> store(const std::string& origin, job_list& jobs);
  /// Those that were still there.
  result<std::vector<letter_id>> find(const std::vector<letter_id>& letters, bool removes);
  result<void> drop_finished(job_list& jobs);
  void fail(const redriven_job& job, const std::string& why) const;
  void count(const std::string& origin, std::size_t letters);

  redrive_port& port_;
  const redrive_wishes& wishes_;
  const redrive_port::span timeout_;
  const failure_listener on_failure_;
  std::optional<letter_checks> checks_;
  stream_seq next_{1}, last_{};
  std::map<letter_id, letter_place> places_;  // of this batch
  std::map<std::string, std::string> epochs_; // by origin
  std::map<std::string, std::uint64_t> by_origin_;
  std::uint64_t sent_ = 0;
  unsigned attempts_ = 0; // of the last ask()
};

} // namespace troupe::jetstream
