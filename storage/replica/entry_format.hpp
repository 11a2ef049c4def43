// The effects that entries, slices and snapshots of a replicated stream consist of.
// docs/internals/storage-format.md has the bytes. They have no sums: the log and the link have
// those.
//
// Pure. The decoder is safe on any bytes; its views point into the input.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/raft/ids.hpp"
#include "protocol/result.hpp"
#include "storage/cold/cold_change.hpp"
#include "storage/message.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage::format {

enum class effect_kind : uint8_t {
  message = 1,
  skip = 2,         // sequences were used up
  remove = 3,       //
  erase = 4,        //
  first = 5,        // everything before the sequence is removed
  id = 6,           // the Nats-Msg-Id of a skipped message; in a slice of any, hashed
  consumers = 7,    // changes as in consumers.log
  digest = 8,       // ends an entry or a snapshot
  gone = 9,         // in a slice: sequences without a message
  needs = 10,       // in a slice: it has no messages before the sequence, the follower has them
  cold = 11,        // a cold_change; one that stores an object is alone in its entry. Level 3
  cold_digest = 12, // a digest with a boundary; take_effect() returns it as `digest`
  cold_range = 13,  // in a slice, patch or snapshot: the messages before the sequence are cold
};

struct store_digest {
  stream_seq first{}, last{};
  uint64_t messages = 0, bytes = 0;
  int64_t last_time = 0;
  stream_seq cold_end{};
  uint64_t row_sum = 0; // as in cold_progress
  bool operator==(const store_digest&) const = default;
};

/// Stands for messages that a peer does not send. The receiver needs a cold part with this mark.
struct cold_range {
  stream_seq end{};
  raft::log_index mark{};
};

struct effect {
  effect_kind kind = effect_kind::message;
  /// All kinds but `consumers`, `cold` and `digest` have a sequence, and `skip` and `id` a time. A
  /// removal has the subject. The body is the id, the changes of consumers, or the cold change.
  message_view message;
  uint64_t count = 0; // of the sequences of `skip` and `gone`; the mark of `cold_range`
  store_digest digest;

  sequence_range range() const { return {message.sequence, count}; }
};

void put_message(std::string& out, const message_view& message);
void put_skip(std::string& out, sequence_range skipped, int64_t time);
void put_removal(std::string& out, stream_seq sequence, std::string_view subject, bool erase);
void put_first(std::string& out, stream_seq first);
void put_id(std::string& out, std::string_view id, stream_seq sequence, int64_t time);
void put_consumers(std::string& out, std::string_view changes);
void put_cold(std::string& out, const cold_change& change);
void put_cold_range(std::string& out, cold_range range);
void put_digest(std::string& out, const store_digest& digest);
void put_gone(std::string& out, sequence_range gone);
void put_needs(std::string& out, stream_seq next);

/// Takes one from the front, and sets the fields of its kind. Sequences and sizes are within what a
/// store takes. Errors: `malformed`; `unavailable` for a kind of a later release.
result<void> take_effect(std::string_view& bytes, effect& into);
/// Returns the `cold_range` of a slice, patch or snapshot, which is among its first three effects.
std::optional<cold_range> find_cold_range(std::string_view bytes);

} // namespace troupe::storage::format
