// The calls between the nodes of a domain, and their replies.
//
// Pure. The decoder is safe on any bytes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/jetstream/imported/copy_calls.hpp"
#include "actors/jetstream/meta/meta_catalog.hpp"
#include "actors/jetstream/stream/peer_wish.hpp"
#include "protocol/jetstream/api_subject.hpp"

namespace troupe::jetstream {

// To the meta leader.

/// The reply names an entry: a catalog that has it shows all changes confirmed before the call.
struct barrier_call {};

/// A create, update or delete of a stream, the purge of an account, a change of members, or the
/// checks before a restore. The caller knows the account, which the leader may not have loaded.
struct change_call {
  api_call what = api_call::unknown;
  std::string account, stream, body;
  std::string tier; // of `limits`; empty: they are those of all streams
  jetstream_limits limits;
  jetstream_server_limits server;
  std::string cluster;      // of the caller
  raft::node_id favorite{}; // the stream's leader, or the node of a restore
  /// The id for a `restore_begin`, if `favorite` is among the chosen peers. 0: it only checks.
  std::uint64_t restore = 0;
  /// Of an update that is repeated after a lack of room: it is refused as before unless the stream
  /// still has this version. 0: any.
  raft::log_index expected_version{};
};

struct stream_version {
  std::string account, name;
  raft::log_index version{};
};

/// A stream that a node has, and the catalog does not.
struct offered_stream {
  stream_assignment stream;
  std::uint64_t last = 0; // its last sequence
};
struct held_stream {
  std::string account, name;
  raft::log_index version{}; // unused
  std::string config{};
};
/// All such streams of the caller.
struct offer_call {
  std::vector<offered_stream> streams;
  /// Imported streams that it may offer later. Only in a `partial_offer`.
  std::vector<held_stream> held{};

  bool is_empty() const { return streams.empty() && held.empty(); }
};
struct partial_offer {
  offer_call offer;
};

struct step_down_call {
  std::string body;
};

/// The caller has done its part for these entries: as the leader it has reached the wanted voters,
/// as a leaving node it has deleted its replica, or as an evacuated one it has restarted.
struct peers_report {
  std::vector<stream_version> streams;
};

struct stream_rescue {
  stream_version stream;
  raft::node_id survivor{};
};

struct stream_pair {
  stream_version stream;
  raft::node_id survivor{}, absent{};
};

struct rescue_call {
  std::vector<stream_rescue> streams;
  /// Streams that are to keep only these two peers. Not encoded: the meta leader calls itself.
  std::vector<stream_pair> pairs{};
};

/// Raises the domain's protocol level as far as all members speak it.
struct level_call {};

struct ended_restores {
  std::vector<restore_end> restores;
};

// To any node.

/// The receiver replies once the meta leader has its `ended_restores`.
struct restores_call {};

struct standings_call {};

struct group_standing {
  std::uint64_t group = 0;
  stranded_board::standing standing;
};

/// The receiver is to lead the meta group, and to remove all nodes but these.
struct seize_call {
  std::vector<raft::node_id> survivors;
};

/// The receiver was removed from the domain.
struct dismissal_call {
  raft::log_index as_of{};
  bool is_final = false; // otherwise it is taken back to hand its streams over
};

/// Asks a node about an account. One that asks for nothing has the node load the account.
struct report_call {
  std::string account;
  std::vector<std::string> streams; // their infos are wanted
  bool wants_usage = false;
  std::string update; // of the one stream: the consumers beyond its limits are wanted instead
};

struct stream_text {
  std::string name;
  std::string info;    // JSON; empty: it is offline
  std::string offline; // the reason
  std::uint64_t version = 0;
};
/// Of the streams with so many replicas.
struct usage_row {
  std::int64_t replicas = 0;
  std::uint64_t memory = 0, storage = 0;
  std::int64_t consumers = 0;
};
struct node_report {
  std::vector<stream_text> streams;
  std::vector<usage_row> usage;
  std::uint64_t api_total = 0, api_errors = 0;
  std::string consumers_beyond;
};

enum class call_outcome : std::uint8_t {
  done = 0,
  again = 1,   // nothing has happened: the node does not lead, or waits for other nodes
  unknown = 2, // the node has ceased to lead, or has not answered
};

struct call_reply {
  call_outcome outcome = call_outcome::done;
  raft::log_index index{};
  std::string response;                   // for the client; empty after a change that has succeeded
  std::vector<stream_assignment> streams; // that the change concerns, without their configurations
  bool has_changed = false;
  node_report report;
  std::vector<group_standing> standings{};
  bool has_empty_store = false;
  /// With a refusal: the nodes that have reserved something for restores of the account.
  std::vector<raft::node_id> restoring{};
};

using call_body =
    std::variant<call_reply, barrier_call, change_call, offer_call, removals_done, step_down_call,
                 report_call, peers_report, rescue_call, level_call, standings_call, seize_call,
                 dismissal_call, partial_offer, copies_call, consumers_call, ended_restores,
                 restores_call, consumer_edit, claim_edit>;

struct call_message {
  std::uint64_t id = 0; // the caller's
  call_body body;
};

std::string encode_call(const call_message& message, level_number level);
std::optional<call_message> decode_call(std::string_view bytes);

/// Makes the reply to a `standings_call`. The voters of stranded replicas travel in its `response`.
call_reply standings_reply(std::vector<group_standing> all);
/// Returns the standings of such a reply, by group.
std::map<std::uint64_t, stranded_board::standing> standings_in(const call_reply& reply);

} // namespace troupe::jetstream
