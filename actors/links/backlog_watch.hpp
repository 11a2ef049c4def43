// Whether the other end of a link is working off a backlog, behind which a PING may still wait.
//
// Pure. Acknowledged bytes alone prove nothing: the kernel of a frozen server acknowledges too,
// until its buffer is full. They count only while older bytes than the last look still wait.
#pragma once

#include <cstdint>

namespace troupe::links {

class backlog_watch {
public:
  /// `acknowledged`: all bytes so far. `waiting`: sent or queued, and not acknowledged.
  bool is_moving(int64_t acknowledged, int64_t waiting) {
    const bool moves = acknowledged > acknowledged_ && acknowledged < written_;
    acknowledged_ = acknowledged;
    written_ = acknowledged + waiting;
    return moves;
  }

private:
  int64_t acknowledged_ = 0, written_ = 0;
};

} // namespace troupe::links
