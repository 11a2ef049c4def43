// CONSUMER.MSG.NEXT and `+NXT`: what a client asks of a pull consumer, and the statuses that it is
// told.
//
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/consumer_config.hpp"

namespace troupe {

/// What a request says to a consumer with priority groups.
struct priority_request {
  std::string group;
  int64_t min_pending = 0;
  int64_t min_ack_pending = 0;
  std::string id; // the pin
  int64_t priority = 0;
  bool operator==(const priority_request&) const = default;
};

struct pull_request {
  std::chrono::nanoseconds expires{0}; // 0: never
  int64_t batch = 1;                   // less than 1 counts as 1, but is reported as it is
  int64_t max_bytes = 0;
  bool no_wait = false;
  std::chrono::nanoseconds idle_heartbeat{0};
  priority_request priority;
  /// False for the short forms, an empty body or a number: the Go server asks them for no group.
  bool is_document = false;

  bool operator==(const pull_request&) const = default;
};

/// Why a request is refused: "400", "Bad Request - heartbeat value too large".
struct pull_refusal {
  unsigned code = 0;
  std::string text;
  bool operator==(const pull_refusal&) const = default;
};

std::optional<pull_refusal> read_pull_request(std::string_view body, pull_request& out);
/// Whether the consumer takes such requests. Its pin and its queue are the caller's.
std::optional<pull_refusal> check_pull_request(const pull_request& request,
                                               const consumer_config& config);

/// A status that a message without a body carries.
struct status_line {
  unsigned code = 0;
  std::string_view text;
  bool has_counts = false; // of the messages and bytes that were not delivered
};

struct pull_statuses {
  // Instead of an answer.
  static constexpr status_line foreign_consumer{
      403, "the consumer is not this user's own, and no role has its name in `consumers`"};
  static constexpr status_line no_messages{404, "No Messages"}; // with no_wait
  static constexpr status_line requests_pending{408, "Requests Pending"};
  static constexpr status_line push_based{409, "Consumer is push based"};
  static constexpr status_line exceeded_max_waiting{409, "Exceeded MaxWaiting"};
  static constexpr status_line required_api_level{412, "Required Api Level"};
  static constexpr status_line pin_mismatch{423, "Nats-Pin-Id mismatch"};
  // At the end of a request that waited.
  static constexpr status_line consumer_deleted{409, "Consumer Deleted"};
  static constexpr status_line leadership_change{409, "Leadership Change"};
  static constexpr status_line server_shutdown{409, "Server Shutdown", true};
  static constexpr status_line request_timeout{408, "Request Timeout", true};
  static constexpr status_line interest_expired{408, "Interest Expired", true};
  static constexpr status_line message_too_large{409, "Message Size Exceeds MaxBytes", true};
  static constexpr status_line batch_completed{409, "Batch Completed", true};
  static constexpr status_line wrong_pin_id{423, "Nats-Wrong-Pin-Id", true};
};

/// The header block of a status, and of one that ends a request which was not fulfilled.
std::string status_headers(const status_line& status);
std::string status_headers(const status_line& status, int64_t pending_messages,
                           int64_t pending_bytes);

/// `100 Idle Heartbeat`. `stalled`: the subject on which the client has to answer before messages
/// go on, or nothing.
std::string heartbeat_headers(uint64_t last_consumer_seq, uint64_t last_stream_seq,
                              std::string_view stalled);
inline constexpr std::string_view flow_control_headers = "NATS/1.0 100 FlowControl Request\r\n\r\n";

} // namespace troupe
