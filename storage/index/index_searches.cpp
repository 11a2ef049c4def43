#include "storage/index/index_searches.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "protocol/subject/literal_prefix.hpp"

namespace troupe::storage {
namespace {

/// Returns true only if each subject of the table matches; looks at two subjects for each filter.
bool covers_all_subjects(const subject_table& table, const subject_filters& filters) {
  if (filters.takes_all()) return true;
  std::string first;
  table.visit({}, [&](std::string_view subject, const subject_table::entry&) {
    first = subject;
    return false;
  });
  if (!filters.matches(first)) return false;
  if (table.size() == 1) return true;
  const auto covers = [&](std::string_view filter) {
    if (!filter.ends_with(any_tail)) return false;
    std::string prefix{filter.substr(0, filter.size() - any_tail.size())};
    if (!first.starts_with(prefix) || literal_prefix(filter) != prefix) return false;
    ++prefix.back(); // the separator: this text sorts behind all subjects with the prefix
    bool has_later = false;
    table.visit(prefix, [&](std::string_view, const subject_table::entry&) {
      has_later = true;
      return false;
    });
    return !has_later;
  };
  return std::ranges::any_of(filters.texts(), covers);
}

} // namespace

bool message_count::advance(const message_index& index, const subject_filters& filters,
                            size_t at_most) {
  if (first_ == stream_seq{}) {
    from_ = std::max({from_, index.marks.live, stream_seq{1}});
    end_ = first_ = first_scanned_ = std::max(from_, index.marks.next);
    if (from_ >= index.marks.next) return true;
    if (covers_all_subjects(index.subjects(), filters)) {
      messages_ = index.messages_from(first_ = from_);
      return true;
    }
    walk_.limit_messages(backward_scan::price(index, from_));
  }
  const uint64_t gone = value(index.marks.next) - index.messages();
  if (told_ == changes::unreported && gone_ != gone) is_stale_ = true;
  gone_ = index.is_unsettled() ? std::nullopt : std::optional{gone};
  const uint64_t began = index.steps;
  do {
    const size_t left = at_most - (index.steps - began);
    if (scan_ ? scan(index, filters, left) : walk(index, filters, left)) return true;
  } while (index.steps - began < at_most);
  return false;
}

void message_count::choose_parts(const message_index& index, const subject_filters& filters) {
  wanted_ = from_ = std::max({from_, index.marks.live, stream_seq{1}});
  resident_from_ = index.resident_from();
  opening_ = index.paging_hold;
  if (from_ < resident_from_ && !covers_all_subjects(index.subjects(), filters)) {
    is_from_front_ = from_ == index.settled_before();
    if (!is_from_front_) from_ = resident_from_;
  }
  if (!is_from_front_) paging_hold_ = index.paging_hold;
}

step_result message_count::advance(page_reader& pages, const subject_filters& filters,
                                   size_t at_most) {
  const message_index& index = pages.index();
  const uint64_t until = steps_until(index.steps, at_most);
  const bool is_reopened = first_ != stream_seq{} && opening_.lock() != index.paging_hold;
  if (is_reopened || (paging_hold_ && resident_from_ != index.resident_from())
      || (paged_ && paged_->is_split(index)))
    *this = message_count{wanted_, told_};
  if (!filters.takes_all() && !is_from_front_ && !unchain_for(index, filters, at_most)) return {};
  if (first_ == stream_seq{}) choose_parts(index, filters);
  if (!paged_) {
    if (!advance(index, filters, at_most)) return {};
    paging_hold_ = nullptr;
    if (wanted_ == from_) return {true};
    paged_.emplace(wanted_, from_, message_span{messages_, first_, {}});
  }
  return step_of(paged_->advance(pages, filters, until), pages);
}

bool message_count::scan(const message_index& index, const subject_filters& filters,
                         size_t at_most) {
  using enum backward_scan::outcome;
  const auto count = [this](stream_seq sequence) {
    ++scanned_;
    first_scanned_ = std::min(first_scanned_, sequence);
  };
  // The slots before marks.live do not show which of their messages have been reported.
  const auto how =
      index.marks.live > from_ ? given_up : scan_->advance(index, filters, at_most, count);
  if (how != more) scan_.reset();
  if (how != done) return false;
  messages_ = scanned_;
  first_ = first_scanned_;
  return true;
}

bool message_count::walk(const message_index& index, const subject_filters& filters,
                         size_t at_most) {
  const auto begin = [this](std::string_view, const subject_walk::entry& e) {
    earlier_ = later_ = 0;
    is_stale_ = false;
    if (is_from_front_) {
      messages_ += e.total();
      first_ = std::min(first_, e.paged > 0 ? std::max(from_, e.paged_first) : e.first);
      return false;
    }
    if (e.first < from_) return e.last >= from_;
    messages_ += e.messages;
    first_ = std::min(first_, e.first);
    return false;
  };
  const auto message = [this](stream_seq sequence) {
    ++(sequence < from_ ? earlier_ : later_);
    if (sequence < from_) return true;
    first_ = std::min(first_, sequence);
    return is_stale_ && sequence < end_;
  };
  const auto end = [this](std::string_view, const subject_walk::entry& e) {
    messages_ += is_stale_ ? later_ : e.messages - std::min<uint64_t>(e.messages, earlier_);
  };
  if (walk_.advance(index, filters, at_most, begin, message, end)) return true;
  if (walk_.is_at_limit()) scan_ = backward_scan::take_over(walk_, index, from_, told_);
  return false;
}

void message_count::on_append(stream_seq sequence, std::string_view subject) {
  if (paged_) return paged_->on_append();
  if (sequence >= from_ && walk_.has_passed(subject)) ++messages_;
  if (!scan_) return;
  scan_->on_append(sequence);
  if (scan_->has_passed(sequence)) ++scanned_;
}

void message_count::on_remove(stream_seq sequence, std::string_view subject) {
  if (paged_) return paged_->on_remove(sequence, subject);
  // No chain has a paged message, so the walk has not visited it.
  if (sequence >= resident_from_ && walk_.has_visited(subject, sequence)) --earlier_;
  else if (sequence >= from_ && walk_.has_passed(subject)) --messages_;
  if (scan_ && scan_->has_passed(sequence)) --scanned_;
}

bool last_search::advance(const message_index& index, const subject_filters& filters,
                          size_t at_most, const finding& found) {
  const auto begin = [&](std::string_view subject, const subject_walk::entry& e) {
    if (e.last < index.marks.live) return false;
    if (e.last <= up_to_ && index.contains(e.last)) found(subject, e.last);
    else if (e.messages > 0 && e.first <= up_to_) return true;
    else if (e.paged > 0 && e.paged_first <= up_to_)
      paged_.push_back({std::string{subject}, std::min(up_to_, index.resident_from() - 1) + 1});
    return false;
  };
  const auto message = [this](stream_seq sequence) {
    if (sequence <= up_to_) best_ = sequence;
    return sequence <= up_to_;
  };
  const auto end = [&](std::string_view subject, const subject_walk::entry&) {
    if (best_ >= index.marks.live) found(subject, best_);
  };
  return walk_.advance(index, filters, at_most, begin, message, end);
}

walk_outcome last_search::find_before(page_reader& pages, paged_subject& one, uint64_t until) {
  const message_index& index = pages.index();
  if (one.before > index.resident_from()) {
    const stream_seq first = index.subjects().find(one.name).value_or(subject_walk::entry{}).first;
    if (!index.find(one.visited)) one.visited = {};
    for (stream_seq at = one.visited == stream_seq{} ? first : index.next_counted(one.visited);
         at != stream_seq{} && at < one.before; at = index.next_counted(at)) {
      one.visited = at;
      if (index.steps >= until && at >= index.marks.live) return walk_outcome::more;
    }
    const bool is_found = one.visited >= index.marks.live;
    one.before = is_found ? one.visited : index.resident_from();
    if (is_found) return walk_outcome::done;
  }
  return find_paged_before(pages, one.name, one.before, until);
}

step_result last_search::advance(page_reader& pages, const subject_filters& filters, size_t at_most,
                                 const finding& found) {
  const message_index& index = pages.index();
  const uint64_t until = steps_until(index.steps, at_most);
  if (!unchain_for(index, filters, at_most)) return {};
  if (paged_.empty() && !has_walked_) {
    has_walked_ = advance(index, filters, at_most, found);
    std::ranges::reverse(paged_);
  }
  while (!paged_.empty()) {
    paged_subject& one = paged_.back();
    if (const auto how = find_before(pages, one, until); how != walk_outcome::done)
      return step_of(how, pages);
    if (one.before != stream_seq{}) found(one.name, one.before);
    paged_.pop_back();
    if (index.steps >= until) break;
  }
  return {has_walked_ && paged_.empty()};
}

bool first_search::advance(const message_index& index, const subject_filters& filters,
                           stream_seq from, size_t at_most) {
  if (!std::exchange(has_begun_, true)) walk_.limit_messages(backward_scan::price(index, from));
  const uint64_t began = index.steps;
  do {
    const size_t left = at_most - (index.steps - began);
    if (scan_ ? scan(index, filters, from, left) : walk(index, filters, from, left)) return true;
  } while (index.steps - began < at_most);
  return false;
}

bool first_search::walk(const message_index& index, const subject_filters& filters, stream_seq from,
                        size_t at_most) {
  const auto begin = [&](std::string_view, const subject_walk::entry& e) {
    return e.last >= from && e.first < end_;
  };
  const auto message = [&](stream_seq sequence) {
    if (sequence >= from) keep(sequence);
    return sequence < end_;
  };
  if (walk_.advance(index, filters, at_most, begin, message,
                    [](std::string_view, const subject_walk::entry&) {}))
    return true;
  if (walk_.is_at_limit())
    scan_ = backward_scan::take_over(walk_, index, from, change_reports::unreported);
  return false;
}

bool first_search::scan(const message_index& index, const subject_filters& filters, stream_seq from,
                        size_t at_most) {
  const auto how = scan_->advance(index, filters, at_most, [&](stream_seq sequence) {
    if (sequence >= from) keep(sequence);
  });
  if (how != backward_scan::outcome::more) scan_.reset();
  return how == backward_scan::outcome::done;
}

void first_search::keep(stream_seq match) {
  if (match >= end_) return;
  found_.push_back(match);
  std::push_heap(found_.begin(), found_.end());
  if (found_.size() <= most_) return;
  std::pop_heap(found_.begin(), found_.end());
  end_ = found_.back();
  found_.pop_back();
}

std::vector<stream_seq> first_search::take() {
  std::sort(found_.begin(), found_.end(), std::greater<>{});
  return std::move(found_);
}

} // namespace troupe::storage
