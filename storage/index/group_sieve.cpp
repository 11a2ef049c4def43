#include "storage/index/group_sieve.hpp"

#include <algorithm>
#include <bit>

namespace troupe::storage {
namespace {

/// Returns null unless the segment with this sequence has a list of its group that can be read.
std::shared_ptr<group_list> usable_group(const message_index& index, stream_seq sequence) {
  const std::shared_ptr<group_list>& group = (*index.segment_from(sequence))->group;
  // The cold segment behind a group may have gone, and left its sequences to the last member.
  const bool covers = group && sequence >= group->first() && sequence < group->end();
  return covers && group->is_usable() ? group : nullptr;
}

} // namespace

walk_outcome group_sieve::learn(page_reader& pages, const std::shared_ptr<group_list>& group,
                                run_walk::scope subjects, size_t member, uint64_t until) {
  if (group_.lock() != group) {
    *this = {};
    group_ = group;
  }
  const auto has_match = [&] { return (members_ >> member & 1) != 0; };
  if (has_walked_ || has_match()) return walk_outcome::done;
  const auto visit = [&](const visited_run& run) {
    members_ |= run.members();
    return has_match() ? walk_outcome::more : walk_outcome::done;
  };
  const walk_outcome how = walk_.advance(pages, group->whole, subjects, until, visit);
  has_walked_ = how == walk_outcome::done;
  return has_match() ? walk_outcome::done : how;
}

walk_outcome group_sieve::pass_forward(page_reader& pages, run_walk::scope subjects,
                                       stream_seq& from, uint64_t until) {
  while (const auto group = usable_group(pages.index(), from)) {
    const size_t member = group->member_at(from);
    if (const auto how = learn(pages, group, subjects, member, until); how != walk_outcome::done)
      return how;
    const auto passed = static_cast<size_t>(std::countr_zero(members_ >> member));
    from = std::max(from, group->first_of(member + passed));
    if (from < group->end()) break;
    if (pages.index().steps >= until) return walk_outcome::more;
  }
  return walk_outcome::done;
}

walk_outcome group_sieve::pass_backward(page_reader& pages, run_walk::scope subjects,
                                        stream_seq& before, stream_seq floor, uint64_t until) {
  while (const auto group = before > floor ? usable_group(pages.index(), before - 1) : nullptr) {
    const size_t member = group->member_at(before - 1);
    if (const auto how = learn(pages, group, subjects, member, until); how != walk_outcome::done)
      return how;
    const uint64_t up_to_member = members_ & (UINT64_MAX >> (max_group_members - 1 - member));
    const size_t behind_match =
        max_group_members - static_cast<size_t>(std::countl_zero(up_to_member));
    before = std::clamp(group->first_of(behind_match), floor, before);
    if (before > group->first()) break;
    if (pages.index().steps >= until) return walk_outcome::more;
  }
  return walk_outcome::done;
}

} // namespace troupe::storage
