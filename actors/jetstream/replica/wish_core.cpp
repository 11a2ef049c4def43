#include "actors/jetstream/replica/wish_core.hpp"

#include <algorithm>

namespace troupe::jetstream {

wish_step next_wish_step(const wish_input& in) {
  using enum wish_step::phase;
  wish_step out;
  out.voters = in.members.voters;
  std::vector<raft::node_id> joining;
  for (const raft::node_id node : in.wanted) {
    if (std::ranges::count(in.holders, node) == 0) out.awaited.push_back(node);
    else if (!in.members.is_voter(node)) joining.push_back(node);
  }
  out.voters.insert(out.voters.end(), joining.begin(), joining.end());
  if (!out.awaited.empty()) {
    out.what = blocked;
  } else if (!joining.empty()) {
    out.what = copying;
    out.awaited = std::move(joining);
  } else if (!std::ranges::binary_search(in.wanted, in.self)) {
    out.what = handing_over;
  } else if (in.wanted.size() == 1 && in.members.voters.size() > 1 && !in.are_files_checked) {
    out.what = checking;
  } else {
    out.voters.assign(in.wanted.begin(), in.wanted.end());
    if (in.are_members_committed && in.members == raft::membership{out.voters, {}})
      out.what = reached;
  }
  return out;
}

} // namespace troupe::jetstream
