#include "actors/jetstream/replica/follower_gets.hpp"

#include <algorithm>

#include "protocol/jetstream/asset_options.hpp"

namespace troupe::jetstream {

void follower_gets::advance(const standing& now_is) {
  const nanos now = port_.home().now();
  has_been_current_ = now_is.files != nullptr && (has_been_current_ || member_.is_current());
  // A follower answers no linearizable get. It only queues them while there is no leader.
  // An elected replica serves in a moment.
  const bool answers = !member_.is_leader() && !is_linearizable(s_.setup.config);
  if (has_been_current_ && answers)
    if (const auto request = reads_.advance(
            {s_.service.newest_get(), member_.leader(), member_.applied().index}, now))
      member_.send_note(member_.leader(), encode_note(*request, member_.level()));
  const bool takes_gets = has_been_current_ && !leaves_them_to_others(now_is, now);
  s_.service.take_gets_as_follower(takes_gets ? &s_.setup.config : nullptr);
  if (reads_.is_withdrawn(now)) s_.alarm.not_after(reads_.withdrawn_until());
  if (!takes_gets || !answers) return;
  s_.service.serve_gets_as_follower(s_.core, *now_is.files, reads_.readable());
  s_.alarm.not_after(reads_.next_due());
}

bool follower_gets::leaves_them_to_others(const standing& now_is, nanos now) const {
  if (member_.is_leader()) return false;
  // No leader sends to an unfit node, so its replica would answer with old values for ever.
  if (member_.leader() == raft::node_id{})
    return !port_.is_fit() && std::ranges::any_of(member_.members().voters, [this](auto voter) {
      return voter != member_.self() && port_.is_up(voter);
    });
  return !now_is.is_relaying
         && (is_linearizable(s_.setup.config) || reads_.is_withdrawn(now) || now_is.is_reluctant);
}

void follower_gets::withdraw() {
  s_.service.take_gets_as_follower(nullptr);
  has_been_current_ = false;
}

} // namespace troupe::jetstream
