// Visits the runs of some subjects in the list of one paged segment or group, in bounded steps.
//
// Its position is a subject and a sequence, so between the steps the segment may get another index
// file, or become part of a copy.
//
// On the store's thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/index/page_reader.hpp"
#include "storage/index/subject_filters.hpp"

namespace troupe::storage {

enum class walk_outcome : uint8_t { done, more, miss };

/// The run that a walk is visiting. Its *messages* are those of its sequences that are no gaps, and
/// that the walk has not passed before.
class visited_run {
public:
  visited_run(page_reader& pages, segment& in, const index_page& directory, const run_reader& run,
              stream_seq from)
      : pages_(pages), in_(in), directory_(directory), run_(run), from_(from) {}

  std::string_view subject() const { return run_.subject(); }
  /// No message lies outside of these two.
  stream_seq first() const { return std::max(from_, in_.index.first() + run_.first); }
  stream_seq last() const { return in_.index.first() + run_.last; }

  /// These two are for the run of a group, which has no postings.
  message_span whole() const { return {run_.count, first(), last()}; }
  uint64_t members() const { return run_.members; }

  bool is_cold() const { return in_.cold != nullptr; }
  /// Returns all its messages, for the run of a cold segment.
  message_span cold_messages() const {
    const auto changed = in_.cold->changed_runs.find(run_.first);
    const cold_run left = changed == in_.cold->changed_runs.end()
                              ? cold_run{run_.first, run_.count, run_.first, run_.last}
                              : changed->second;
    return {left.messages, in_.index.first() + left.first, in_.index.first() + left.last};
  }

  /// Replaces `out` by its messages from `low` up to but without `high`. Returns false at a miss.
  bool read(stream_seq low, stream_seq high, std::vector<stream_seq>& out) const;
  /// Sums those up, if possible without the postings. Returns nothing at a miss.
  std::optional<message_span> count(stream_seq low, stream_seq high) const {
    const message_span all = in_.cold
                                 ? cold_messages()
                                 : message_span{run_.count, in_.index.first() + run_.first, last()};
    if (all.messages == 0 || all.last < low || all.first >= high) return message_span{};
    if (all.first >= std::max(low, from_) && all.last < high && (in_.cold || !has_removals()))
      return all;
    return count_postings(low, high);
  }

private:
  bool has_removals() const {
    return in_.gaps != in_.pages->head().stored && in_.gaps->next_gap(first()) <= last();
  }
  std::optional<message_span> count_postings(stream_seq low, stream_seq high) const;

  page_reader& pages_;
  segment& in_;
  const index_page& directory_;
  const run_reader& run_;
  stream_seq from_;
};

class run_walk {
public:
  /// The subjects of a walk: those in some ranges that match the filters, if there are any.
  struct scope {
    // NOLINTNEXTLINE(google-explicit-constructor)
    scope(const subject_filters& all) : ranges(all.ranges()), filters(&all) {}
    // NOLINTNEXTLINE(google-explicit-constructor)
    scope(const subject_filters::range& only) : ranges(&only, 1) {}
    std::span<const subject_filters::range> ranges;
    const subject_filters* filters = nullptr;
  };

  /// Goes on until the index has counted `until` steps, and visits at least one run. The scope
  /// stays the same. `visit(visited_run) -> walk_outcome`: unless that is `done`, the walk pauses,
  /// and visits the run again.
  template <class Visit>
  walk_outcome advance(page_reader& pages, segment& in, scope subjects, uint64_t until,
                       const Visit& visit);

  /// Returns whether the walk will not visit this message of a matching subject any more.
  bool has_passed(std::string_view subject, stream_seq sequence) const {
    return subject < subject_ || (subject == subject_ && sequence < from_);
  }

private:
  static constexpr uint64_t steps_of_page = 16;

  static bool is_behind(std::string_view subject, const subject_filters::range& range) {
    return range.is_subject ? subject > range.prefix
                            : subject.substr(0, range.prefix.size()) > range.prefix;
  }
  void move_to(std::string_view subject, stream_seq from) {
    from_ = subject == subject_ ? std::max(from, from_) : from;
    subject_ = subject;
  }
  template <class Visit>
  walk_outcome walk_page(page_reader& pages, segment& in, const index_page& directory,
                         page_place place, scope subjects, uint64_t until, const Visit& visit);

  size_t range_ = 0;
  std::string subject_; // the next run has this subject or a later one
  stream_seq from_{};   // the earlier messages of that subject are passed
  bool has_moved_ = false;
};

/// Returns the sum of two counts of steps, of which the second may stand for no bound.
inline uint64_t steps_until(uint64_t now, uint64_t at_most) {
  return now + std::min(at_most, UINT64_MAX - now);
}

template <class Visit>
walk_outcome run_walk::advance(page_reader& pages, segment& in, scope subjects, uint64_t until,
                               const Visit& visit) {
  uint64_t& steps = pages.index().steps;
  steps += steps_of_page;
  const page_ptr directory =
      pages.page(in, {page_kind::list_directory, in.pages->head().list_directory});
  if (!directory) return walk_outcome::miss;
  const std::vector<index_page::child>& all = directory->children;
  for (has_moved_ = false; range_ < subjects.ranges.size(); ++range_, has_moved_ = true) {
    const subject_filters::range& range = subjects.ranges[range_];
    if (subject_ < range.prefix) move_to(range.prefix, {});
    if (has_moved_ && steps >= until) return walk_outcome::more;
    // The runs of a page's first subject may begin in the page before.
    auto child =
        std::ranges::lower_bound(all, std::string_view{subject_}, {}, &index_page::child::subject);
    if (child != all.begin()) --child;
    for (++steps; child != all.end() && !is_behind(child->subject, range); ++child)
      if (const auto how = walk_page(pages, in, *directory, child->place, subjects, until, visit);
          how != walk_outcome::done)
        return how;
  }
  return walk_outcome::done;
}

template <class Visit>
walk_outcome run_walk::walk_page(page_reader& pages, segment& in, const index_page& directory,
                                 page_place place, scope subjects, uint64_t until,
                                 const Visit& visit) {
  const subject_filters::range& range = subjects.ranges[range_];
  uint64_t& steps = pages.index().steps;
  steps += steps_of_page;
  const index_file_ptr index = in.pages;
  const page_use use = range.is_subject ? page_use::lookup : page_use::pass;
  const page_ptr page = pages.page(in, {page_kind::list, place, use});
  if (!page) return walk_outcome::miss;
  const bool is_filtered = subjects.filters != nullptr && !range.is_subject;
  bool is_past = false; // of the subject at which the walk had paused
  run_reader run{page->bytes, index->head().is_group};
  while (run.next()) {
    const int order = is_past ? 1 : run.subject().compare(subject_);
    if (order < 0 || (order == 0 && in.index.first() + run.last < from_)) continue;
    is_past = order > 0;
    if (!range.prefix.empty() && is_behind(run.subject(), range)) return walk_outcome::done;
    const visited_run visited{pages, in, directory, run, is_past ? stream_seq{} : from_};
    walk_outcome how = has_moved_ && steps >= until ? walk_outcome::more : walk_outcome::done;
    if (how == walk_outcome::done
        && (!is_filtered || subjects.filters->matches(run.subject(), steps)))
      how = visit(visited);
    if (how != walk_outcome::done) {
      move_to(run.subject(), visited.first());
      return how;
    }
    ++steps;
    has_moved_ = true;
    if (in.pages != index) { // a read of the visitor has met a bad page
      move_to(run.subject(), visited.last() + 1);
      return walk_outcome::more;
    }
  }
  if (run.count > 0 && run.subject() >= subject_)
    move_to(run.subject(), in.index.first() + run.last + 1);
  if (!run.is_malformed()) return walk_outcome::done;
  pages.reject(in);
  return walk_outcome::miss;
}

} // namespace troupe::storage
