#include "storage/index/paged_search.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

namespace troupe::storage {

step_result step_of(walk_outcome how, const page_reader& pages) {
  if (how != walk_outcome::miss) return {how == walk_outcome::done};
  return {false, pages.last_miss()};
}

bool unchain_for(const message_index& index, const subject_filters& filters, size_t at_most) {
  constexpr size_t few_subjects = 64;
  if (filters.has_wildcards() || filters.texts().size() > few_subjects) {
    index.unchain(at_most);
    return !index.is_unchaining();
  }
  const uint64_t until = steps_until(index.steps, at_most);
  return std::ranges::all_of(filters.texts(),
                             [&](std::string_view one) { return index.unchain(one, until); });
}

std::shared_ptr<segment> segment_pass::enter(const message_index& index,
                                             const subject_filters& filters, stream_seq from,
                                             stream_seq end) {
  low = std::max({low, from, index.marks.live});
  high = std::min(high, end); // a store that was opened anew may have fewer paged segments
  if (low < high && high > index.segment_end(low)) high = low; // the boundary has split the segment
  if (low >= high) {
    if (filters.is_one_subject() && !index.is_unchaining()) {
      const auto e = index.subjects().find(filters.texts().front());
      low = std::max(low, e && e->paged > 0 ? e->paged_first : end);
    }
    if (low < end) low = std::min(index.next_live(low), end);
    if (low >= end) return nullptr;
    high = std::min(index.segment_end(low), end);
    walk = {};
  }
  return *index.segment_from(low);
}

walk_outcome paged_count::count_segment(page_reader& pages, const subject_filters& filters,
                                        uint64_t until) {
  const message_index& index = pages.index();
  const auto visit = [&](const visited_run& run) {
    stream_seq low = low_;
    // The observer may have heard of messages that have gone since the walk began.
    if (index.marks.live > low) {
      const auto e = index.subjects().find(run.subject());
      low = std::max(low, e && e->paged > 0 ? e->paged_first : high_);
    }
    const auto part = run.count(low, high_);
    if (!part) return walk_outcome::miss;
    counted_.messages += part->messages;
    if (part->messages > 0) counted_.first = std::min(counted_.first, part->first);
    return walk_outcome::done;
  };
  segment& in = **index.segment_from(high_ - 1);
  const bool has_messages = high_ > index.settled_before() && in.is_paged()
                            && in.gaps->next_message(low_).value_or(high_) < high_;
  return has_messages ? walk_.advance(pages, in, filters, until, visit) : walk_outcome::done;
}

walk_outcome paged_count::count_group(page_reader& pages, const subject_filters& filters,
                                      uint64_t until) {
  const auto visit = [this](const visited_run& run) {
    in_group_.messages += run.whole().messages;
    in_group_.first = std::min(in_group_.first, run.first());
    return walk_outcome::done;
  };
  const walk_outcome how = walk_.advance(pages, group_->whole, filters, until, visit);
  if (how != walk_outcome::done) return how;
  counted_.messages += in_group_.messages;
  counted_.first = in_group_.first;
  group_ = nullptr;
  return how;
}

walk_outcome paged_count::choose_part(page_reader& pages, const subject_filters& filters,
                                      stream_seq floor, uint64_t until) {
  const message_index& index = pages.index();
  walk_ = {};
  if (const auto& group = (*index.segment_from(high_ - 1))->group;
      group && group->end() == high_ && group->first() >= floor && group->is_exact(index)) {
    group_ = group;
    in_group_ = {0, counted_.first};
    low_ = group->first();
    return walk_outcome::done;
  }
  const auto how = sieve_.pass_backward(pages, filters, high_, floor, until);
  low_ = high_;
  if (how != walk_outcome::done || high_ <= floor) return how;
  low_ = std::max(floor, (*index.segment_from(high_ - 1))->first());
  if (low_ >= high_) low_ = floor;
  return how;
}

walk_outcome paged_count::advance(page_reader& pages, const subject_filters& filters,
                                  uint64_t until) {
  const message_index& index = pages.index();
  if (group_ && !group_->is_exact(index)) {
    group_ = nullptr;
    low_ = high_;
  }
  for (;;) {
    const stream_seq floor = std::max(from_, index.marks.live);
    if (low_ == high_ && high_ > floor)
      if (const auto how = choose_part(pages, filters, floor, until); how != walk_outcome::done)
        return how;
    if (low_ == high_) return walk_outcome::done;
    if (const auto how =
            group_ ? count_group(pages, filters, until) : count_segment(pages, filters, until);
        how != walk_outcome::done)
      return how;
    high_ = low_;
    if (++index.steps >= until) return walk_outcome::more;
  }
}

bool paged_count::is_split(const message_index& index) const {
  if (group_ || low_ >= high_) return false;
  const stream_seq first = (*index.segment_from(high_ - 1))->first();
  return first > std::max(low_, index.marks.live) && first < high_;
}

void paged_count::on_remove(stream_seq sequence, std::string_view subject) {
  if (sequence >= high_ || (sequence >= low_ && !group_ && walk_.has_passed(subject, sequence)))
    --counted_.messages;
}

walk_outcome paged_first_search::advance(page_reader& pages, const subject_filters& filters,
                                         group_sieve& sieve, stream_seq from, uint64_t until) {
  const message_index& index = pages.index();
  std::vector<stream_seq> matches;
  const auto visit = [&](const visited_run& run) {
    if (!run.read(pass_.low, end_, matches)) return walk_outcome::miss;
    for (const stream_seq match : matches)
      keep(match);
    return walk_outcome::done;
  };
  for (;;) {
    const stream_seq high = pass_.high;
    const auto in = pass_.enter(index, filters, from, index.resident_from());
    if (!in || pass_.high != high) {
      found_.clear();
      end_ = pass_.high;
    }
    if (!in) return walk_outcome::done;
    const stream_seq low = pass_.low;
    if (const auto how = sieve.pass_forward(pages, filters, pass_.low, until);
        how != walk_outcome::done)
      return how;
    if (pass_.low != low) continue;
    if (const auto how = pass_.walk.advance(pages, *in, filters, until, visit);
        how != walk_outcome::done)
      return how;
    if (!found_.empty()) return walk_outcome::done;
    pass_.low = pass_.high;
    if (index.steps >= until) return walk_outcome::more;
  }
}

void paged_first_search::keep(stream_seq match) {
  if (match >= end_) return;
  found_.push_back(match);
  std::ranges::push_heap(found_);
  if (found_.size() <= most_) return;
  std::ranges::pop_heap(found_);
  end_ = found_.back();
  found_.pop_back();
}

std::vector<stream_seq> paged_first_search::take() {
  std::ranges::sort(found_, std::greater{});
  return std::move(found_);
}

walk_outcome find_paged_before(page_reader& pages, std::string_view subject, stream_seq& before,
                               uint64_t until) {
  const message_index& index = pages.index();
  const auto e = index.subjects().find(subject);
  const stream_seq floor = std::max(index.marks.live, e && e->paged > 0 ? e->paged_first : before);
  const subject_filters::range only{std::string{subject}, true};
  for (group_sieve sieve; before > floor;) {
    // A search that begins within a segment mostly ends there, and needs no group list.
    if (before == index.segment_end(before - 1))
      if (const auto how = sieve.pass_backward(pages, only, before, floor, until);
          how != walk_outcome::done)
        return how;
    if (before <= floor) break;
    segment& in = **index.segment_from(before - 1);
    // The first walk finds the last run that begins in time, so that only this needs its postings.
    std::optional<stream_seq> begin;
    stream_seq found{};
    const auto choose = [&](const visited_run& run) {
      if (run.first() < before) begin = std::max({floor, in.first(), run.first()});
      return walk_outcome::done;
    };
    const auto read = [&](const visited_run& run) {
      const auto part = run.count(*begin, before);
      if (part) found = std::max(found, part->last);
      return part ? walk_outcome::done : walk_outcome::miss;
    };
    if (in.messages > 0
        && (run_walk{}.advance(pages, in, only, UINT64_MAX, choose) != walk_outcome::done
            || (begin
                && run_walk{}.advance(pages, in, only, UINT64_MAX, read) != walk_outcome::done)))
      return walk_outcome::miss;
    if (found != stream_seq{}) {
      before = found;
      return walk_outcome::done;
    }
    before = begin.value_or(in.first() < before ? in.first() : floor);
    if (++index.steps >= until && before > floor) return walk_outcome::more;
  }
  before = {};
  return walk_outcome::done;
}

walk_outcome find_paged_from(page_reader& pages, std::string_view subject, stream_seq& from,
                             uint64_t until) {
  const message_index& index = pages.index();
  const subject_filters::range only{std::string{subject}, true};
  group_sieve sieve;
  for (from = index.next_live(from); from < index.resident_from(); from = index.next_live(from)) {
    const stream_seq asked = from;
    if (const auto how = sieve.pass_forward(pages, only, from, until); how != walk_outcome::done)
      return how;
    if (from != asked) continue;
    stream_seq found{};
    const auto read = [&](const visited_run& run) {
      const auto part = run.count(from, index.resident_from());
      if (!part) return walk_outcome::miss;
      found = part->first;
      if (part->messages == 0) from = std::max(from, run.last());
      return part->messages > 0 ? walk_outcome::more : walk_outcome::done;
    };
    const auto how = run_walk{}.advance(pages, **index.segment_from(from), only, UINT64_MAX, read);
    if (how == walk_outcome::miss) return how;
    from = found != stream_seq{} ? found : index.segment_end(from);
    if (found != stream_seq{}) return walk_outcome::done;
    if (index.steps >= until) return walk_outcome::more;
  }
  from = {};
  return walk_outcome::done;
}

} // namespace troupe::storage
