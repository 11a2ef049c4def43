// Acks that wait until their messages have been read from the disk: only the stored time tells
// whether one is meant for this JetStream.
//
// Pure. A member of the consumer's actor; empty, it has allocated nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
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

    size_t bytes() const { return sizeof(ack) + subject.size() + reply.size() + body.size(); }
  };

  /// False: there is no room.
  bool add(ack one) {
    if (bytes_ >= most_bytes) {
      ++refused_;
      return false;
    }
    messages_.insert(one.about);
    acks_.push_back(std::move(one));
    bytes_ += acks_.back().bytes();
    return true;
  }
  bool empty() const { return acks_.empty(); }
  size_t size() const { return acks_.size(); }
  /// A later ack for that message has to wait behind the earlier one.
  bool has_one_for(stream_seq seq) const { return messages_.contains(seq); }
  const ack& front() const { return acks_.front(); }
  void pop() {
    bytes_ -= acks_.front().bytes();
    messages_.erase(messages_.find(acks_.front().about));
    acks_.pop_front();
  }
  /// All so far.
  uint64_t refused() const { return refused_; }

private:
  std::list<ack> acks_;
  std::multiset<stream_seq> messages_;
  size_t bytes_ = 0;
  uint64_t refused_ = 0;
};

} // namespace troupe::jetstream
