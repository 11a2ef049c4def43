#include "storage/index/index_searches.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {

bool message_count::advance(const message_index& index, const subject_filters& filters,
                            size_t at_most) {
  if (first_ == stream_seq{}) {
    from_ = std::max({from_, index.marks.live, stream_seq{1}});
    end_ = first_ = std::max(from_, index.marks.next);
    if (from_ >= index.marks.next) return true;
    bool takes_all = filters.takes_all();
    if (!takes_all && index.subjects().size() == 1)
      index.subjects().visit({}, [&](std::string_view subject, const subject_walk::entry&) {
        return takes_all = filters.matches(subject);
      });
    if (takes_all) {
      messages_ = index.messages_from(first_ = from_);
      return true;
    }
  }
  const uint64_t gone = value(index.marks.next) - index.messages();
  if (told_ == changes::unreported && gone_ != gone) is_stale_ = true;
  gone_ = index.is_unsettled() ? std::nullopt : std::optional{gone};
  const auto begin = [this](std::string_view, const subject_walk::entry& e) {
    earlier_ = later_ = 0;
    is_stale_ = false;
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
  return walk_.advance(index, filters, at_most, begin, message, end);
}

void message_count::on_append(stream_seq sequence, std::string_view subject) {
  if (sequence >= from_ && walk_.has_passed(subject)) ++messages_;
}

void message_count::on_remove(stream_seq sequence, std::string_view subject) {
  if (walk_.has_visited(subject, sequence)) --earlier_;
  else if (sequence >= from_ && walk_.has_passed(subject)) --messages_;
}

bool last_search::advance(const message_index& index, const subject_filters& filters,
                          size_t at_most, const finding& found) {
  const auto begin = [&](std::string_view subject, const subject_walk::entry& e) {
    if (e.first > up_to_ || e.last < index.marks.live) return false;
    if (e.last > up_to_ || !index.find(e.last)) return true;
    found(subject, e.last);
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

bool first_search::advance(const message_index& index, const subject_filters& filters,
                           stream_seq from, size_t at_most) {
  const auto begin = [&](std::string_view, const subject_walk::entry& e) {
    return e.last >= from && e.first < end_;
  };
  const auto message = [&](stream_seq sequence) {
    if (sequence < from || sequence >= end_) return sequence < end_;
    found_.push_back(sequence);
    std::push_heap(found_.begin(), found_.end());
    if (found_.size() <= most_) return true;
    std::pop_heap(found_.begin(), found_.end());
    end_ = found_.back();
    found_.pop_back();
    return sequence < end_;
  };
  return walk_.advance(index, filters, at_most, begin, message,
                       [](std::string_view, const subject_walk::entry&) {});
}

std::vector<stream_seq> first_search::take() {
  std::sort(found_.begin(), found_.end(), std::greater<>{});
  return std::move(found_);
}

} // namespace troupe::storage
