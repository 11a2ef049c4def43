#include "storage/index/paged_builder.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/index/group_list.hpp"

namespace troupe::storage {
namespace {

/// Sums up the lists of segments, the oldest first. Neighbouring segments mostly have the same
/// subjects, so a step beside the list costs a tenth of a lookup in the table.
class subject_sums {
public:
  explicit subject_sums(message_index& index) : index_(index) {}

  /// The subjects of one segment ascend.
  void add(std::string_view subject, const message_span& more) {
    int order = 1;
    while (at_ < sorted_ && (order = std::string_view{sums_[at_].subject}.compare(subject)) < 0)
      ++at_;
    if (order != 0 && (sums_.size() == sorted_ || sums_.back().subject != subject)) {
      sums_.push_back({std::string{subject}, more});
      bytes_ += sizeof(sum) + subject.size();
      return;
    }
    message_span& all = (order == 0 ? sums_[at_] : sums_.back()).span;
    all.messages += more.messages;
    all.last = more.last;
  }

  void end_segment() {
    std::ranges::inplace_merge(sums_, sums_.begin() + static_cast<ptrdiff_t>(sorted_), {},
                               &sum::subject);
    if (bytes_ > most_bytes) flush();
    sorted_ = sums_.size();
    at_ = 0;
  }

  void flush() {
    for (const sum& one : sums_) {
      auto e = index_.subjects().find(one.subject).value_or(message_index::entry{});
      // The table counts its sequences from those of its first entry.
      if (e.paged == 0)
        e.paged_first = index_.subjects().size() == 0 ? index_.marks.live : one.span.first;
      if (e.messages == 0) e.last = one.span.last;
      e.paged += one.span.messages;
      index_.update(one.subject, e);
    }
    clear();
  }

  void clear() {
    sums_.clear();
    sorted_ = at_ = bytes_ = 0;
  }

private:
  static constexpr size_t most_bytes = 16 << 20;
  struct sum {
    std::string subject;
    message_span span;
  };

  message_index& index_;
  std::vector<sum> sums_; // sorted, and then the new subjects of the present segment
  size_t sorted_ = 0, at_ = 0, bytes_ = 0;
};

} // namespace

result<void> paged_builder::fetch() { return pages_.take_misses()(); }

result<void>
paged_builder::visit_records(sequence_range range,
                             const std::function<void(stream_seq, const record_spot&)>& visit) {
  for (auto at = index_.segment_from(range.first);
       at != index_.segments.end() && (*at)->is_paged() && (*at)->index.first() < end_of(range);
       ++at) {
    segment& in = **at;
    for (stream_seq from = range.first; const auto next = in.pages->stored().next_message(from);) {
      if (*next >= end_of(range)) break;
      const auto record = pages_.stored_record(in, *next);
      if (record) visit(*next, *record);
      else if (auto done = fetch(); !done) return done;
      from = record ? *next + 1 : *next;
    }
  }
  return {};
}

result<void> paged_builder::remove(sequence_range range) {
  return visit_records(range, [this](stream_seq sequence, const record_spot& record) {
    if (record.in->gaps->has_message(sequence)) index_.take_off_paged(sequence, record);
  });
}

result<bool> paged_builder::visit_list(segment& in, const subject_visitor& add) {
  std::string subject;
  stream_seq last{}; // of that subject so far
  uint64_t messages = 0;
  bool is_sound = true;
  const bool is_group = in.pages->head().is_group;
  const auto has_message = [&](stream_seq at) {
    return is_group ? index_.contains(at) : in.gaps->has_message(at);
  };
  const auto visit = [&](const visited_run& run) {
    const auto part = is_group ? run.whole() : run.count({}, format::max_sequence);
    if (!part) return walk_outcome::miss;
    if (part->messages == 0) return walk_outcome::done;
    const int order = run.subject().compare(subject);
    is_sound = is_sound && (order > 0 || (order == 0 && part->first > last))
               && has_message(part->first) && has_message(part->last);
    if (is_sound) add(run.subject(), *part);
    subject = run.subject();
    last = part->last;
    messages += part->messages;
    return walk_outcome::done;
  };
  const subject_filters::range all{};
  for (run_walk walk; walk.advance(pages_, in, all, UINT64_MAX, visit) != walk_outcome::done;) {
    if (auto done = fetch(); !done) return done.error();
    if (is_group && in.pages->is_lost()) return false;
  }
  if (is_sound && messages == in.messages) return true;
  if (!in.pages->is_in_memory()) pages_.reject(in);
  if (auto done = fetch(); !done) return done.error();
  return false;
}

result<void> paged_builder::add_subjects() {
  subject_sums sums{index_};
  const subject_visitor add = std::bind_front(&subject_sums::add, &sums);
  bool is_sound = true;
  const group_list* visited = nullptr;
  for (const auto& in : index_.segments) {
    if (!in->is_paged() || in->messages == 0) continue;
    if (in->group && std::exchange(visited, in->group.get()) == in->group.get()) continue;
    const auto fits = visit_list(in->group ? in->group->whole : *in, add);
    if (!fits) return fits.error();
    is_sound = is_sound && *fits;
    if (is_sound) sums.end_segment();
    else sums.clear();
  }
  if (is_sound) sums.flush();
  else pages_.fail({errc::io_failed, "a list of subjects is damaged"});
  return fetch();
}

} // namespace troupe::storage
