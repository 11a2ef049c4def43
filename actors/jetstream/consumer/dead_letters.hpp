// Sends a consumer's exhausted and terminated messages to another stream, until that confirms them.
//
// The ledger keeps such a message as exhausted, so it stays in its stream, and the next leader
// sends it again under the same id. Letters that have failed wait apart: they delay no new one.
//
// Pure; times are steady ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/jetstream/consumer/ack_ledger.hpp"
#include "actors/jetstream/consumer/consumer_host.hpp"
#include "actors/jetstream/consumer/delivery_step.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "actors/observe/job_snapshot.hpp"

namespace troupe::jetstream {

/// Since the last report.
struct letter_trouble {
  std::uint64_t failures = 0, lost = 0;
  std::string cause;   // of the last failure
  std::string subject; // these two only with failures
  std::uint64_t waiting = 0;
  bool is_worth_a_line = false; // in the log: at most one a minute
};

class dead_letters {
public:
  struct sender {
    std::string consumer, subject;
    std::string reply_prefix; // one token follows
    std::int64_t max_deliver = 0;
    /// The target has the message.
    std::function<void(stream_seq)> on_confirmed;
  };

  /// Begins with all messages that the ledger has as exhausted.
  dead_letters(consumer_host& host, const ack_ledger& ledger, sender from);

  void redirect(std::string subject, std::int64_t max_deliver) {
    from_.subject = std::move(subject);
    from_.max_deliver = max_deliver;
  }
  /// The ledger has it as exhausted now. `reason`: the text of its termination.
  void add(stream_seq seq, std::optional<std::string_view> reason);
  /// The stream has removed an exhausted message.
  void on_removed(stream_seq seq);
  /// False: the subject is not one of its own.
  bool on_reply(std::string_view subject, std::string_view headers, std::string_view body,
                std::int64_t now);
  void on_time(std::int64_t now);
  /// Nothing: all that is possible now is done.
  std::optional<delivery_step> work(std::int64_t& budget, std::int64_t now);
  std::int64_t next_deadline() const;
  letter_trouble take_trouble(std::int64_t now);
  void describe(observe::job_snapshot& out) const;

private:
  struct flight {
    std::int64_t until = 0;
    std::size_t bytes = 0;
    bool is_retry = false;
  };
  using flights = std::map<stream_seq, flight>;

  bool has_room() const;
  /// After the account's mappings; empty: they drop it, or lead where no letter may go.
  std::string destination(stream_seq seq) const;
  std::deque<stream_seq>* next_queue(std::int64_t now);
  void send(const storage::message_view& m, const ack_ledger::message& dead, bool is_retry,
            std::int64_t now);
  void land(flights::iterator at);
  void fail(stream_seq seq, std::string cause, std::int64_t now);

  consumer_host& host_;
  const ack_ledger& ledger_;
  sender from_;
  std::deque<stream_seq> new_, failed_, confirmed_;
  flights flying_;
  std::size_t flying_bytes_ = 0;
  std::map<stream_seq, std::string> reasons_; // of terminations; bounded
  std::size_t retries_left_ = 0;              // before the next pause
  std::int64_t retry_at_ = never, logs_at_ = INT64_MIN;
  std::int64_t hold_check_at_ = never; // the end of a backup's hold wakes no consumer
  unsigned pauses_ = 0;                // since the last retry that was confirmed
  letter_trouble trouble_;
  std::uint64_t stored_ = 0, reported_losses_ = 0;
};

} // namespace troupe::jetstream
