// The consumers of a stream, by the subjects that they take. Those with the same filters form a
// group and share the count of new messages, so a publish costs nothing for one that is behind.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/consumer/consumer_core.hpp"
#include "actors/jetstream/consumer/filter_index.hpp"

namespace troupe::jetstream {

class filter_groups {
public:
  void add(consumer_core& consumer) {
    const auto [at, is_new] = groups_.try_emplace(consumer.cursor().filters());
    if (is_new) index_.add(at->first, &at->second);
    at->second.members.push_back(&consumer);
    consumer.count_by(at->second.appends);
  }

  /// Before its filters change, too.
  void remove(consumer_core& consumer) {
    const auto at = groups_.find(consumer.cursor().filters());
    if (at == groups_.end()) return;
    std::erase(at->second.members, &consumer);
    if (!at->second.members.empty()) return;
    index_.remove(at->first, &at->second);
    groups_.erase(at);
  }

  void on_append(stream_seq seq, std::string_view subject) {
    for (group* one : index_.match(subject)) {
      ++one->appends->messages;
      wanted_ += one->members.size();
      if (!std::exchange(one->appends->is_awaited, false)) continue;
      for (consumer_core* consumer : one->members)
        if (consumer->on_append(seq, subject)) one->appends->is_awaited = true;
    }
  }

  /// New messages so far, each counted once for every consumer that takes it.
  std::uint64_t wanted() const { return wanted_; }

  /// Calls `test` for the consumers that take the subject, until it returns true.
  template <class F>
  bool any_of(std::string_view subject, F test) {
    return std::ranges::any_of(index_.match(subject), [&](const group* one) {
      return std::ranges::any_of(one->members, test);
    });
  }

  /// Returns a consumer that needs the message, or nullptr. Asks first the one that needed the last
  /// message: the acks of n consumers then cost O(n).
  const consumer_core* needing(std::string_view subject, stream_seq seq) {
    for (group* one : index_.match(subject))
      for (std::size_t left = one->members.size(); left > 0; --left, ++one->slowest) {
        const consumer_core* const member = one->members[one->slowest % one->members.size()];
        if (member->needs(seq, subject)) return member;
      }
    return nullptr;
  }

  /// Calls `visit` at least for the consumers that may take a subject of the filter.
  template <class F>
  void for_colliding(std::string_view filter, F visit) {
    for (const group* one : index_.colliding(filter))
      std::ranges::for_each(one->members, visit);
  }
  /// The work of all searches so far.
  std::uint64_t steps() const { return index_.steps(); }

private:
  struct group {
    std::vector<consumer_core*> members;
    std::size_t slowest = 0; // modulo their number
    std::shared_ptr<append_count> appends = std::make_shared<append_count>();
  };

  std::map<std::vector<std::string>, group> groups_;
  filter_index<group> index_;
  std::uint64_t wanted_ = 0;
};

} // namespace troupe::jetstream
