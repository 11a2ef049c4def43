// The typed interface of a stream's actor.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "actors/jetstream/consumer/consumer_limits.hpp"
#include "actors/jetstream/stream/peer_wish.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/raft/log_result.hpp"
#include "protocol/jetstream/stream_info.hpp"
#include "storage/consumer_state.hpp"

namespace troupe::jetstream {

struct file_outcome;
struct resume_stream;
struct snapshot_head;
struct snapshot_piece;
struct unfiled_state;
struct usage_meter;

struct open_stream {};
/// A stream's entry in the catalog of a cluster.
struct catalog_place {
  std::uint64_t id = 0;                    // 0: it has none
  std::uint64_t version = 0;               // of its configuration; grows
  std::vector<raft::node_id> holders{};    // the nodes that may have a replica
  std::shared_ptr<const peer_wish> wish{}; // nullptr: they do not change
};
struct change_stream {
  stream_config config;
  catalog_place place{};
  std::shared_ptr<usage_meter> tier{}; // counts its bytes from now on; nullptr: as before
};
struct report_stream {
  bool with_consumers = false;
  bool only_busy = false; // those that this replica serves, and that have pending messages
  std::string consumer{}; // not empty: a leader reports only this one, with its oldest message
};
struct finish_stream {
  bool deleted = false; // its consumers and sources end for good
};
struct suspend_stream {};

enum class snapshot_id : std::uint64_t {};
struct begin_snapshot {
  stream_seq from{};
  bool with_consumers = true;
  const std::atomic<bool>* stopping = nullptr; // ends the wait for a commit; lives until the answer
};
struct read_snapshot {
  snapshot_id id{};
  stream_seq from{};       // the sender has all messages before it
  bool has_failed = false; // to read that one from the last batch
};
struct end_snapshot {
  snapshot_id id{};
};

/// Asks the actor for a turn.
struct take_turn {};
/// The trust in the node's clock has changed.
struct clock_changed {};

enum class job_id : std::uint64_t {};
/// A job of `stream_turns` has ended, and the stream goes on.
struct job_done {
  job_id id{};
  bool has_thrown = false;
};
/// A job of this stream has thrown, which fails the stream.
struct job_failed {
  std::string reason;
};

struct order_done {};

using file_outcome_ptr = std::shared_ptr<file_outcome>;
using change_stream_ptr = std::shared_ptr<const change_stream>;
using resume_stream_ptr = std::shared_ptr<resume_stream>;
using unfiled_state_ptr = std::shared_ptr<const unfiled_state>;
using snapshot_head_ptr = std::shared_ptr<snapshot_head>;
using snapshot_piece_ptr = std::shared_ptr<snapshot_piece>;
using stream_info_ptr = std::shared_ptr<const stream_info>;
using stream_snapshot_ptr = std::shared_ptr<const observe::stream_snapshot>;

using stream_handle = caf::typed_actor<
    // These two are answered when publishers on all reactors know the stream's subjects.
    caf::replies_to<open_stream>::with<stream_info_ptr>,
    caf::replies_to<change_stream_ptr>::with<stream_info_ptr>,
    // For the API and for monitoring.
    caf::replies_to<report_stream>::with<stream_snapshot_ptr>,
    // Hold for consumers that are created or updated from now on.
    caf::reacts_to<consumer_limits>,
    // For backups: see `stream_snapshots`.
    caf::replies_to<begin_snapshot>::with<snapshot_head_ptr>,
    caf::replies_to<read_snapshot>::with<snapshot_piece_ptr>, caf::reacts_to<end_snapshot>,
    // Another thread has finished work of this stream.
    caf::reacts_to<file_outcome_ptr>, caf::reacts_to<job_done>, caf::reacts_to<job_failed>,
    caf::reacts_to<raft::log_result>, caf::reacts_to<take_turn>, caf::reacts_to<clock_changed>,
    // The stream writes what it has, and gives up its role and its files. Its clients wait.
    caf::replies_to<suspend_stream>::with<unfiled_state_ptr>,
    // It takes new files and the role that goes with them, and answers as to `open_stream`.
    caf::replies_to<resume_stream_ptr>::with<stream_info_ptr>,
    // The stream takes no more messages, writes what it has, answers and ends.
    caf::replies_to<finish_stream>::with<order_done>>;

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::open_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::change_stream_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::report_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::consumer_limits)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::begin_snapshot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::read_snapshot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::end_snapshot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::snapshot_head_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::snapshot_piece_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::take_turn)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::clock_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::job_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::job_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::log_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::file_outcome_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::order_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::suspend_stream)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::resume_stream_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::unfiled_state_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::stream_info_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::stream_snapshot_ptr)
