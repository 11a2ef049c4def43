// Ascending sequences, first in, first out. Each takes one or two bytes where they lie close
// together, and a run with equal distances takes a few bytes at any length. Amortized O(1). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/codec/byte_reader.hpp"
#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

class sequence_queue {
public:
  bool empty() const { return front_ == stream_seq{}; }
  stream_seq front() const { return front_; }
  /// The heap holds at most twice as many.
  std::size_t bytes() const { return runs_.size(); }

  /// `seq` is higher than all others, and below 2^63.
  void push(stream_seq seq) {
    const std::uint64_t distance = seq - std::exchange(back_, seq);
    if (empty()) {
      front_ = seq;
      return;
    }
    if (last_.count > 0 && last_.distance != distance) write_run(std::exchange(last_, {}));
    last_ = {distance, last_.count + 1};
  }

  void pop() {
    if (first_.count == 0) first_ = runs_.empty() ? std::exchange(last_, {}) : read_run();
    front_ = first_.count == 0 ? stream_seq{} : front_ + first_.distance;
    if (first_.count > 0) --first_.count;
  }

private:
  struct run {
    std::uint64_t distance = 0, count = 0;
  };

  void write_run(const run& one) {
    codec::put_number(runs_, one.distance << 1 | (one.count > 1 ? 1 : 0));
    if (one.count > 1) codec::put_number(runs_, one.count);
  }

  run read_run() {
    codec::byte_reader in(std::string_view(runs_).substr(read_));
    const std::uint64_t head = in.number();
    const run out{head >> 1, (head & 1) != 0 ? in.number() : 1};
    read_ = runs_.size() - in.rest().size();
    if (read_ >= in.rest().size()) runs_.substr(std::exchange(read_, 0)).swap(runs_);
    return out;
  }

  // After `front_` come `first_`, `runs_` from `read_` on, and `last_`.
  stream_seq front_{}, back_{};
  run first_, last_;
  std::string runs_;
  std::size_t read_ = 0;
};

} // namespace troupe::jetstream
