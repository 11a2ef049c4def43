// The outcomes of the calls to a store that may need bytes from the disk: a record, or a page of
// the index.
//
// A *miss* names a sequence, which is never 0 and need not have a message. The caller has another
// thread run stream_store::prefetch() for it, and then repeats the call. A miss never means that
// there is no message.
#pragma once

#include <cstdint>
#include <optional>

#include "protocol/invariant.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::storage {

/// The sequence that a miss names if it needs only pages. No message has it, so none is read.
inline constexpr stream_seq only_pages{UINT64_MAX};

struct search_result {
  enum class outcome : uint8_t {
    found,
    none,
    more,       // looked at as many messages as allowed: go on from `sequence`
    needs_read, // a miss at `sequence`
  };
  outcome what = outcome::none;
  stream_seq sequence{};
};

/// The outcome of one step of work that keeps its progress, also at a miss.
struct [[nodiscard]] step_result {
  bool is_done = false;
  std::optional<stream_seq> needs_read{};
};

/// The outcome of a call that either has its whole effect, or none and a miss.
template <class T>
struct [[nodiscard]] attempt {
  T known{};
  std::optional<stream_seq> needs_read{};

  /// Returns the value. The caller has ruled out a miss, or knows that its store is not paged.
  T value() const {
    invariant(!needs_read);
    return known;
  }
};

} // namespace troupe::storage
