// The values by which readers pace publishers, between reactors and between Troupe servers.
//
// A message carries its publisher's `haste`, and readers answer with a `pace_notice`. The rules are
// in `actors/session/reader_pacing.hpp` and `publisher_pacing.hpp`.
#pragma once

#include <cstdint>

namespace troupe {

/// How the publisher of a message treats slow readers.
enum class haste : uint8_t {
  none,    // no slow reader has held it lately
  watched, // one has: subscribers that keep up say so
  hurried, // a subscriber that keeps up has said so: it waits only as long as with nats-server
  forced,  // hurried, and read although a slow reader still holds it
  unpaced, // at a server that knows no holds
};

constexpr bool is_watched(haste h) { return h >= haste::watched && h <= haste::forced; }
constexpr bool is_hurried(haste h) { return h >= haste::hurried; }
constexpr bool is_forced(haste h) { return h >= haste::forced; }

enum class pace_order : uint8_t {
  hold,     // wait, whatever else you have to send
  release,  // ends one `hold`
  lag,      // a slow reader has no room: wait if that harms nobody
  lag_over, // ends one `lag`
  stall,    // so many of your messages found no room, and each may cost a short wait
  kept_up,  // a subscriber that keeps up got a message of yours
};

struct pace_notice {
  pace_order what = pace_order::hold;
  /// Of `lag` and `kept_up`: tells subscribers apart. 0 stands for any other than a slow reader.
  uint32_t reader = 0;
  /// Of `stall`. Without bytes the reader cannot be outrun, and waiting for it never ends early.
  uint32_t messages = 0, bytes = 0;
  /// The link behind which `reader` is; 0: none. A `lag` without a reader is that of the link.
  uint32_t link = 0;

  bool operator==(const pace_notice&) const = default;
};

} // namespace troupe
