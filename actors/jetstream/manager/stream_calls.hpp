// The manager's open requests to the actors of streams. A window keeps the turns of the reactors
// short, and accounts take turns at it. Questions have a window of their own, since orders may wait
// for the disk. Each call ends once.
//
// Thread: the manager's.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "actors/jetstream/manager/shared_places.hpp"
#include "actors/jetstream/stream/stream_messages.hpp"

namespace troupe::jetstream {

using stream_call = std::variant<open_stream, change_stream_ptr, suspend_stream, resume_stream_ptr,
                                 finish_stream, report_stream>;

struct stream_answer {
  bool has_come = false; // false: the actor has ended
  stream_info_ptr info{};
  stream_snapshot_ptr report{};
  unfiled_state_ptr unfiled{};
  bool was_sent = true; // false: for want of memory; the actor may live
};

class stream_calls {
public:
  using on_answer = std::function<void(const stream_answer&)>;
  /// Makes the request, whose answer or error leads to `answer` with that number.
  using sender = std::function<void(std::uint64_t, const stream_handle&, const stream_call&)>;
  /// In the order of the streams; nullptr for one that has ended.
  using on_reports = std::function<void(const std::vector<stream_snapshot_ptr>&)>;

  void connect(sender send) { send_ = std::move(send); }
  void call(const std::string& account, stream_handle stream, stream_call what, on_answer then);
  /// A stream may be null.
  void report(const std::string& account, const std::vector<stream_handle>& streams,
              const report_stream& wanted, on_reports then);

  void answer(std::uint64_t number, const stream_answer& answer);
  /// An actor that throws may leave the request in hand unanswered.
  void on_failed(caf::actor_id stream);
  bool is_idle() const { return orders_.is_idle() && questions_.is_idle(); }

private:
  static constexpr std::size_t order_window = 96, question_window = 24;
  struct open_call {
    std::string account;
    stream_handle stream;
    stream_call what;
    on_answer then;
  };

  shared_places<open_call>& turns_of(const stream_call& what) {
    return std::holds_alternative<report_stream>(what) ? questions_ : orders_;
  }
  void send_next(shared_places<open_call>& turns);

  sender send_;
  shared_places<open_call> orders_{order_window}, questions_{question_window};
  std::map<std::uint64_t, open_call> sent_;
  std::uint64_t numbers_ = 0;
};

/// The names of the consumers in a report that exceed the `consumer_limits` of an update.
std::string consumers_beyond(const stream_snapshot_ptr& report, const stream_config& next);

} // namespace troupe::jetstream
