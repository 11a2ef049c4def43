// The orders of a migration to the nodes and to the copies, and their answers.
//
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/codec/field_codec.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

/// A node and a copy give a move up that they do not hear of for so long.
inline constexpr std::chrono::seconds move_lease{10};

/// In the system account.
inline std::string desk_subject(raft::node_id node) {
  return std::string(raft::subject_prefix) + "M." + raft::to_text(node);
}

/// In the stream's account.
inline constexpr std::string_view copy_answer_prefix = "$NRG.T.CA.";

struct sequence_span {
  std::uint64_t first = 0, last = 0;
  bool operator==(const sequence_span&) const = default;
};

/// The acks that have gone to a consumer of nats-server.
struct seen_acks {
  std::string stream, consumer;
  std::vector<sequence_span> spans; // sorted
  bool is_void = false;             // the consumer was deleted or reset in between
};

struct moving_stream {
  std::string name;
  std::vector<std::string> subjects;
  std::string probe;                  // empty: nats-server's stream takes no publishes
  std::vector<std::string> push_to{}; // the deliver subjects of its consumers
};

enum class desk_step : std::uint8_t {
  renew = 0,
  prepare = 1, // load the account
  watch = 2,   // note the acks
  hold = 3,    // queue the traffic
  fence = 4,   // see that nats-server has taken all that has left
  check = 5,   // the hold is unbroken
  release = 6, // to this cluster's streams
  end = 7,     // to whoever takes it
  locate = 8,  // refuse unless the streams can start here
};

struct desk_order {
  std::uint64_t move = 0;
  desk_step step = desk_step::renew;
  std::string account;
  std::vector<moving_stream> streams;
};

struct desk_answer {
  std::string refusal; // empty: done
  bool may_repeat = false;
  std::vector<seen_acks> acks{};
};

struct consumer_mark {
  std::uint64_t consumer = 0, stream = 0;
  bool operator==(const consumer_mark&) const = default;
};

/// What nats-server's API tells of a consumer's state.
struct consumer_summary {
  consumer_mark delivered, floor;
  std::uint64_t pending = 0;
  std::uint64_t redelivered = 0; // pending or failed; always 0 with `max_deliver` 1
  bool operator==(const consumer_summary&) const = default;
};

struct moved_consumer {
  std::string name, config;
  std::int64_t created = 0;
  consumer_summary summary;
  std::vector<sequence_span> acked;
};

enum class copy_step : std::uint8_t { report = 0, finish = 1, serve = 2, cancel = 3 };

struct copy_order {
  copy_step step = copy_step::report;
  // Of `finish`.
  std::uint64_t last = 0; // nats-server has accepted messages up to here
  std::vector<moved_consumer> consumers{};
  std::string source_checkpoint{};
};

/// Messages that count as unacknowledged, although some client has acknowledged them.
struct repeated_messages {
  std::string consumer;
  std::uint64_t count = 0;
  std::uint64_t oldest = 0; // the sequence of the delivery that holds the ack floor
};

/// The numbers of a consumer's messages that have used up `max_deliver`.
struct failed_jobs {
  std::string consumer;
  std::uint64_t kept = 0;
  // Those of `kept` that the stream may have kept for another consumer instead.
  std::uint64_t awaited = 0; // which has yet to acknowledge them
  std::uint64_t shared = 0;  // where they may have failed
  std::uint64_t unnamed = 0; // at most so many more count as acknowledged
};

struct copy_report {
  std::string failure;
  std::uint64_t messages = 0, bytes = 0, last = 0;
  std::uint64_t behind = 0; // sequences
  bool is_following = false, is_near = false;
  std::vector<repeated_messages> repeats{};
  std::vector<failed_jobs> failed{};
};

void fields(auto& io, sequence_span& x) { io(x.first, x.last); }
void fields(auto& io, seen_acks& x) { io(x.stream, x.consumer, x.spans, x.is_void); }
void fields(auto& io, moving_stream& x) { io(x.name, x.subjects, x.probe, x.push_to); }
void fields(auto& io, desk_order& x) { io(x.move, x.step, x.account, x.streams); }
void fields(auto& io, desk_answer& x) { io(x.refusal, x.may_repeat, x.acks); }
void fields(auto& io, consumer_mark& x) { io(x.consumer, x.stream); }
void fields(auto& io, consumer_summary& x) {
  io(x.delivered, x.floor, x.pending);
  io.since(2, x.redelivered);
}
void fields(auto& io, moved_consumer& x) { io(x.name, x.config, x.created, x.summary, x.acked); }
void fields(auto& io, copy_order& x) { io(x.step, x.last, x.consumers, x.source_checkpoint); }
void fields(auto& io, repeated_messages& x) {
  io(x.consumer, x.count);
  io.since(2, x.oldest);
}
void fields(auto& io, failed_jobs& x) { io(x.consumer, x.kept, x.awaited, x.shared, x.unnamed); }
void fields(auto& io, copy_report& x) {
  io(x.failure, x.messages, x.bytes, x.last, x.behind, x.is_following, x.is_near, x.repeats);
  io.since(2, x.failed);
}

} // namespace troupe::jetstream
