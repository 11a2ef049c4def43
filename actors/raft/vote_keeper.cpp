#include "actors/raft/vote_keeper.hpp"

#include <algorithm>
#include <utility>

#include "protocol/invariant.hpp"

namespace troupe::raft {

void vote_keeper::take(const storage::log_write& write, member_context& context) {
  member_log& log = context.log;
  const bool is_complete = !log.is_in_doubt() || context.recalled.has_value();
  const bool has_changed = std::exchange(was_complete_, is_complete) != is_complete;
  if (write.vote || has_changed) {
    storage::checkpoint_record checkpoint;
    checkpoint.members = log.history().at(log.committed());
    checkpoint.is_in_doubt = !is_complete;
    storage::log_write& record = context.effects.writes.emplace_back();
    record.vote = log.vote();
    record.checkpoint = std::move(checkpoint);
    waiting_.push_back(0);
  }
  if (write.vote || (has_changed && !is_complete)) {
    ++waiting_.back();
    return;
  }
  // Writes finish in order.
  const auto blocking =
      std::find_if(waiting_.rbegin(), waiting_.rend(), [](std::size_t count) { return count > 0; });
  if (blocking != waiting_.rend()) ++*blocking;
  else log.on_written();
}

void vote_keeper::on_written(member_log& log) {
  invariant(!waiting_.empty());
  for (std::size_t left = waiting_.front(); left > 0; --left)
    log.on_written();
  waiting_.erase(waiting_.begin());
}

} // namespace troupe::raft
