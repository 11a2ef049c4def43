// Acks that wait until their messages have been read from the disk: only the stored time tells
// whether one is meant for this JetStream.
//
// Pure. A member of the consumer's actor; empty, it has allocated nothing.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/jetstream/consumer/consumer_core.hpp"

namespace troupe::jetstream {

class waiting_acks {
public:
  static constexpr size_t most_bytes = size_t{4} * 1024 * 1024;

  struct ack {
    std::string subject, reply, body;
    stream_seq about;
    ack_path path;
    worker_ptr worker{};
    std::optional<int64_t> sent_at{}; // of a repeated one

    size_t bytes() const { return sizeof(ack) + subject.size() + reply.size() + body.size(); }
  };

  enum class verdict : uint8_t {
    waits,
    dropped,      // there is no room
    dropped_warn, // the first, second, fourth, ... of them: the log tells of refused()
  };

  verdict add(ack one) {
    if (bytes_ >= most_bytes)
      return std::has_single_bit(++refused_) ? verdict::dropped_warn : verdict::dropped;
    messages_.insert(one.about);
    acks_.push_back(std::move(one));
    bytes_ += acks_.back().bytes();
    return verdict::waits;
  }
  /// Offers the acks in their order to `take`, which returns false if it needs a read.
  template <class Take>
  delivery_step take_some(int64_t& budget, const Take& take) {
    for (; !empty(); pop()) {
      if (budget <= 0) return {delivery_step::outcome::more};
      budget -= consumer_core::cost_of_message;
      if (!take(acks_.front())) return {delivery_step::outcome::needs_read, acks_.front().about};
    }
    return {};
  }
  bool empty() const { return acks_.empty(); }
  size_t size() const { return acks_.size(); }
  /// A later ack for that message has to wait behind the earlier one.
  bool has_one_for(stream_seq seq) const { return messages_.contains(seq); }
  /// All so far.
  uint64_t refused() const { return refused_; }

private:
  void pop() {
    bytes_ -= acks_.front().bytes();
    messages_.erase(messages_.find(acks_.front().about));
    acks_.pop_front();
  }

  std::list<ack> acks_;
  std::multiset<stream_seq> messages_;
  size_t bytes_ = 0;
  uint64_t refused_ = 0;
};

} // namespace troupe::jetstream
