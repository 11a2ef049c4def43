// The messages between the members of one Raft group, and their bytes.
//
// Pure. The decoders are safe on any bytes, and refuse all that no member sends, as far as that
// shows without a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "protocol/raft/ids.hpp"

namespace troupe::raft {

inline constexpr std::size_t most_entries_in_message = 1024, most_members = 1024;
/// No index or term gets here, and no sum of two overflows.
inline constexpr std::uint64_t highest_count = std::uint64_t{1} << 62;

/// "I am here, in this term, and do not lead": at a start, and to the leader of an earlier term.
struct hello {};
/// The sender no longer leads this term.
struct resignation {};
/// The leader asks the receiver to campaign at once.
struct timeout_now {};

struct vote_request {
  log_position last;
  bool is_pre = false;    // would the receiver vote in the term after the message's?
  bool is_forced = false; // by `timeout_now`, so a live leader is no reason to refuse
};

struct vote_answer {
  incarnation asker{};
  term_number asked_in{}; // the term of the request's message
  bool is_pre = false, is_granted = false;
  std::vector<node_id> holders{}; // of a member in doubt: the nodes that may have a replica
};

/// Part of each append to a member in doubt.
struct doubt_notice {
  incarnation of{};
  log_index ends_at{};       // appended after the leader heard of this incarnation
  log_index members_since{}; // orders the notices of one term
  membership members;        // the leader's newest
};

/// Without entries it is a beat.
struct append_request {
  log_position previous;
  log_index commit{}, last{};    // of the leader's log
  log_index held_by_all{};       // by the followers that are up; with a log, 0 while a voter lags
  std::uint64_t round = 0;       // the newest read round
  std::uint64_t bytes_ahead = 0; // of a large append that follows; the same asks for a rest
  bool wants_answer = false;     // even if there is no new ack
  bool is_oldest = false;        // the leader has no entries up to `previous`
  bool is_established = false;   // `commit` is an entry of this term
  std::optional<doubt_notice> doubt;
  std::vector<log_entry> entries;
  bool is_lazy = false; // commands may be acked before their sync
};

struct append_refusal {
  log_index previous{}; // of the append
  log_position hint;    // the follower's last entry that may match
};

/// Why a member would rather not lead. The worse, the higher.
enum class reluctance : std::uint8_t {
  none = 0,
  slow_disk = 1, // or a leaf remote with `jetstream_cluster_migrate` is down
  leaving = 2,
  full_disk = 3,
  hole = 4,     // from here on it cannot serve
  no_state = 5, // its peers cannot just fill the hole
  no_files = 6,
};

struct append_answer {
  incarnation asker{};
  log_index matched{}; // the logs are equal up to here
  log_index acked{};   // and durable up to here
  log_position committed;
  std::uint64_t round = 0;
  bool is_receiving = false;
  std::optional<append_refusal> refusal;
  reluctance reluctant = reluctance::none;
};

/// Between the members' owners.
struct owner_note {
  std::string_view body; // points into the decoded bytes
};

struct raft_message {
  term_number term{};
  incarnation sender{};
  bool is_in_doubt = false;
  /// The order is that of the kinds on the wire.
  std::variant<hello, resignation, timeout_now, vote_request, vote_answer, append_request,
               append_answer, owner_note>
      body;
};

/// Returns the parts of the message's bytes. They point into `head` and into the message, so
/// entries are not copied.
std::vector<std::string_view> encode_message(const raft_message& message, std::string& head);
std::optional<raft_message> decode_message(std::string_view bytes);

/// The body of an entry of the kind `members`.
std::string encode_members(const membership& members);
std::optional<membership> decode_members(std::string_view bytes);

} // namespace troupe::raft
