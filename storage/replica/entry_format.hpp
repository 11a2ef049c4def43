// The effects that entries, slices and snapshots of a replicated stream consist of.
// docs/internals/storage-format.md has the bytes. They have no sums: the log and the link have
// those.
//
// Pure. The decoder is safe on any bytes; its views point into the input.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/message.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage::format {

enum class effect_kind : uint8_t {
  message = 1,
  skip = 2,      // sequences were used up
  remove = 3,    //
  erase = 4,     //
  first = 5,     // everything before the sequence is removed
  id = 6,        // the Nats-Msg-Id of a skipped message; in a slice of any, hashed
  consumers = 7, // changes as in consumers.log
  digest = 8,    // ends an entry or a snapshot
  gone = 9,      // in a slice: sequences without a message
  needs = 10,    // in a slice: it has no messages before the sequence, the follower has them
};

struct store_digest {
  stream_seq first{}, last{};
  uint64_t messages = 0, bytes = 0;
  int64_t last_time = 0;
  bool operator==(const store_digest&) const = default;
};

struct effect {
  effect_kind kind = effect_kind::message;
  /// All kinds but `consumers` and `digest` have a sequence, and `skip` and `id` a time. A removal
  /// has the subject. The body is the id, or the changes of consumers.
  message_view message;
  uint64_t count = 0; // of the sequences of `skip` and `gone`
  store_digest digest;

  sequence_range range() const { return {message.sequence, count}; }
};

void put_message(std::string& out, const message_view& message);
void put_skip(std::string& out, sequence_range skipped, int64_t time);
void put_removal(std::string& out, stream_seq sequence, std::string_view subject, bool erase);
void put_first(std::string& out, stream_seq first);
void put_id(std::string& out, std::string_view id, stream_seq sequence, int64_t time);
void put_consumers(std::string& out, std::string_view changes);
void put_digest(std::string& out, const store_digest& digest);
void put_gone(std::string& out, sequence_range gone);
void put_needs(std::string& out, stream_seq next);

/// Takes one from the front, and sets the fields of its kind. Sequences and sizes are within what a
/// store takes. Errors: `malformed`; `unavailable` for a kind of a later release.
result<void> take_effect(std::string_view& bytes, effect& into);

} // namespace troupe::storage::format
