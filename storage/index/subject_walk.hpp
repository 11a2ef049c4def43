// Visits the subjects that match some filters in ascending order, and the messages of each, in
// bounded steps and without a read. The index may change between the steps.
//
// It sees the entries as they are stored: they count messages before `marks.live` until
// settle_observer has heard of them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "storage/index/message_index.hpp"
#include "storage/index/subject_filters.hpp"

namespace troupe::storage {

class subject_walk {
public:
  using entry = message_index::entry;
  static constexpr uint64_t unlimited = UINT64_MAX / 2;

  /// Takes about `at_most` steps, and at least one; true at the end. Always with the same filters.
  ///   begin(subject, entry) -> bool  whether to visit its messages. It comes a second time if the
  ///                                  message at which the walk had paused is gone.
  ///   message(sequence) -> bool      whether to go on
  ///   end(subject, entry)            after the messages, with the entry of that time
  template <class Begin, class Message, class End>
  bool advance(const message_index& index, const subject_filters& filters, size_t at_most,
               const Begin& begin, const Message& message, const End& end);

  /// Has advance() pause once it has visited so many more messages than subjects from now on.
  void limit_messages(uint64_t messages) { allowance_ = messages + 1; }
  bool is_at_limit() const { return allowance_ == 0; }

  /// Of a matching subject: the walk does not come to it any more.
  bool has_passed(std::string_view subject) const { return is_done_ || subject < subject_; }
  /// The walk has paused within this subject, and has visited this message.
  bool has_visited(std::string_view subject, stream_seq sequence) const {
    return sequence <= visited_ && subject == subject_;
  }

private:
  size_t range_ = 0;
  std::string subject_;  // where the next step begins
  stream_seq visited_{}; // its last visited message
  uint64_t allowance_ = unlimited;
  bool is_done_ = false;
};

template <class Begin, class Message, class End>
bool subject_walk::advance(const message_index& index, const subject_filters& filters,
                           size_t at_most, const Begin& begin, const Message& message,
                           const End& end) {
  constexpr uint64_t steps_of_lookup = 8;
  const uint64_t began = index.steps;
  const auto is_spent = [&] { return index.steps > began && index.steps - began >= at_most; };
  bool is_paused = false;
  const auto pause = [&](std::string_view subject, stream_seq visited) {
    subject_ = subject;
    visited_ = visited;
    is_paused = true;
    return false;
  };
  const auto visit = [&](std::string_view subject, const entry& e) {
    if (is_spent()) return pause(subject, {});
    ++index.steps;
    stream_seq at = std::exchange(visited_, {});
    if (at == stream_seq{}) ++allowance_;
    if (e.messages > 0 && at >= e.first && subject == subject_ && index.is_counted(at))
      at = index.next_counted(at);
    else if (filters.matches(subject, index.steps) && begin(subject, e)) at = e.first;
    else return true;
    for (; at != stream_seq{} && message(at); at = index.next_counted(at))
      if (--allowance_ == 0 || is_spent()) return pause(subject, at);
    end(subject, e);
    return true;
  };
  for (; range_ < filters.ranges().size(); ++range_) {
    const subject_filters::range& range = filters.ranges()[range_];
    if (subject_ < range.prefix) {
      subject_ = range.prefix;
      visited_ = {};
    }
    if (is_spent()) return false;
    if (!range.is_subject)
      index.subjects().visit(subject_, [&](std::string_view subject, const entry& e) {
        return subject.starts_with(range.prefix) && visit(subject, e);
      });
    else if (const auto e = index.subjects().find(range.prefix)) visit(range.prefix, *e);
    index.steps += steps_of_lookup;
    if (is_paused) return false;
  }
  is_done_ = true;
  return true;
}

} // namespace troupe::storage
