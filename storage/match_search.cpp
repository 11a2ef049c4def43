#include "storage/match_search.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {
namespace {

/// A read counts as one step, and one more for so many bytes.
constexpr size_t bytes_per_step = 512;
/// So many reads in vain for each match cost less than a look into the table.
constexpr size_t cheap_misses = 8;

} // namespace

search_result match_search::next(const stream_store& store, const subject_filters& filters,
                                 stream_seq from, size_t at_most) {
  using enum search_result::outcome;
  const message_index& index = store.index_;
  from = std::max({from, index.marks.live, stream_seq{1}});
  if (!filters.takes_all() && store.lacks_page()) return {needs_read, from};
  if (const auto known = next_of_subject(index, filters, from)) return *known;
  const uint64_t began = index.steps;
  if (!filters.has_wildcards() && !pass_ && ahead_end_ == stream_seq{}) credit_ = highest_price;
  bool has_read = false, was_unread = false, has_searched = false;
  for (;;) {
    for (; !ahead_.empty(); ahead_.pop_back(), ++index.steps)
      if (ahead_.back() >= from && index.contains(ahead_.back())) return {found, ahead_.back()};
    ahead_.shrink_to_fit();
    from = index.next_live(std::max(from, ahead_end_));
    if (from >= index.marks.next) return {};
    if (filters.takes_all()) return {found, from};
    // The list of a segment leads straight to a subject without wildcards.
    const bool is_paged = from < index.resident_from();
    if (is_paged && (credit_ >= price_ || !filters.has_wildcards())) {
      if (std::exchange(has_searched, true) && index.steps - began >= at_most) return {more, from};
      if (search_pages(store.pages_, filters, from, at_most) == walk_outcome::miss)
        return {needs_read, index.next_live(std::max(from, ahead_end_))};
      continue;
    }
    if (credit_ >= price_) {
      search_table(index, filters, from, at_most);
      continue;
    }
    if (std::exchange(has_read, true) && index.steps - began >= at_most) return {more, from};
    const auto message = store.read(from);
    if (!message) {
      // Only the table knows the subject of a damaged message, and it may spare the wait for
      // others.
      if (message.error().code != errc::malformed && std::exchange(was_unread, true))
        return {needs_read, from};
      credit_ = highest_price;
      has_read = message.error().code == errc::malformed;
      continue;
    }
    if (filters.matches(message->subject, index.steps)) {
      credit_ -= std::min(credit_, cheap_misses);
      return {found, from};
    }
    const size_t cost = 1 + (message->headers.size() + message->body.size()) / bytes_per_step;
    index.steps += cost;
    credit_ += cost;
    ++from;
  }
}

std::optional<search_result> match_search::next_of_subject(const message_index& index,
                                                           const subject_filters& filters,
                                                           stream_seq from) const {
  using enum search_result::outcome;
  if (!filters.is_one_subject()) return std::nullopt;
  if (taken_ < from && from <= following_ && index.contains(following_))
    return search_result{found, following_};
  const auto e = index.subjects().find(filters.texts().front());
  if (!e || e->last < from) return search_result{};
  if (e->first >= from && (e->paged == 0 || from >= index.resident_from()))
    return search_result{found, e->first};
  return std::nullopt;
}

void match_search::on_taken(const stream_store& store, const subject_filters& filters,
                            stream_seq sequence) {
  if (!filters.is_one_subject() || !store.index_.find(sequence)) return;
  taken_ = sequence;
  following_ = store.index_.next_counted(sequence);
}

size_t match_search::spend_credit(size_t at_most) {
  constexpr size_t least_steps = 32;
  price_ = std::min(2 * price_, highest_price);
  return std::min(at_most, least_steps + 2 * std::exchange(credit_, 0));
}

walk_outcome match_search::search_pages(page_reader& pages, const subject_filters& filters,
                                        stream_seq from, size_t at_most) {
  pass_.reset(); // its chains have lost their beginnings
  if (!paged_pass_) {
    wanted_ahead_ = std::min(most_ahead_, 4 * wanted_ahead_);
    paged_pass_.emplace(wanted_ahead_);
  }
  const size_t steps = filters.has_wildcards() ? spend_credit(at_most) : at_most;
  const walk_outcome how =
      paged_pass_->advance(pages, filters, sieve_, from, steps_until(pages.index().steps, steps));
  ahead_end_ = how == walk_outcome::done ? paged_pass_->end() : paged_pass_->begin();
  if (how == walk_outcome::miss) credit_ = highest_price; // so that the prefetch is not in vain
  if (how != walk_outcome::done) return how;
  ahead_ = paged_pass_->take();
  paged_pass_.reset();
  price_ = first_price;
  if (ahead_.empty()) credit_ = highest_price; // the table is worth a look too
  return how;
}

void match_search::search_table(const message_index& index, const subject_filters& filters,
                                stream_seq from, size_t at_most) {
  paged_pass_.reset();
  const size_t steps = spend_credit(at_most);
  if (!unchain_for(index, filters, steps)) return;
  if (!pass_ || pass_->end() <= from) {
    wanted_ahead_ = std::min(most_ahead_, 4 * wanted_ahead_);
    pass_.emplace(index, wanted_ahead_);
  }
  if (!pass_->advance(index, filters, from, steps)) return;
  ahead_end_ = pass_->end();
  ahead_ = pass_->take();
  pass_.reset();
  price_ = first_price;
}

} // namespace troupe::storage
