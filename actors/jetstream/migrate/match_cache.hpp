// Remembers which sequences of a copy match the filters of its consumers. A search before the pause
// then leaves only the newest messages to the search in the pause.
//
// Pure. A sequence keeps its subject, so a result stays right, except for the removed messages.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/migration_calls.hpp"
#include "protocol/result.hpp"

namespace troupe::jetstream {

class match_cache {
public:
  using search = std::function<result<std::vector<std::uint64_t>>(sequence_span)>;
  using visitor = std::function<result<void>(std::uint64_t)>;

  /// Visits the matches within the span in order, and calls `find` for the parts that no earlier
  /// call has covered. The span must not reach beyond the stream's end. Stops at the first error.
  result<void> visit(const std::vector<std::string>& filters, sequence_span within,
                     const search& find, const visitor& each);
  /// Forgets the parts that no visit has used since the last call.
  void drop_unused();

private:
  struct part {
    std::uint64_t first = 0;
    std::vector<std::uint64_t> matches;
    bool is_used = false;
  };

  std::map<std::vector<std::string>, std::map<std::uint64_t, part>> parts_; // by last sequence
};

} // namespace troupe::jetstream
