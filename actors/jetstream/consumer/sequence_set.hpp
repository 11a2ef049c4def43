// Sequences that come in any order and leave in ascending order. No call sorts or moves more than
// one block of them; each takes 2 bytes where they lie close together. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "protocol/jetstream/sequence.hpp"

namespace troupe::jetstream {

class sequence_set {
public:
  bool empty() const { return size_ == 0; }
  std::uint64_t size() const { return size_; }
  /// Not of an empty set.
  stream_seq first() const {
    return stream_seq{blocks_.begin()->first * block_size + blocks_.begin()->second.back()};
  }

  bool contains(stream_seq seq) const {
    const auto in = blocks_.find(value(seq) / block_size);
    return in != blocks_.end()
           && std::ranges::binary_search(in->second, offset_of(seq), std::greater<>{});
  }

  /// It is not there yet.
  void insert(stream_seq seq) {
    block& in = blocks_[value(seq) / block_size];
    in.insert(place_in(in, seq), offset_of(seq));
    ++size_;
  }

  /// False if it is not there.
  bool erase(stream_seq seq) {
    const auto in = blocks_.find(value(seq) / block_size);
    if (in == blocks_.end()) return false;
    const auto at = place_in(in->second, seq);
    if (at == in->second.end() || *at != offset_of(seq)) return false;
    in->second.erase(at);
    if (in->second.empty()) blocks_.erase(in);
    --size_;
    return true;
  }

  void erase_before(stream_seq seq) {
    for (; !empty() && blocks_.begin()->first < value(seq) / block_size;
         blocks_.erase(blocks_.begin()))
      size_ -= blocks_.begin()->second.size();
    while (!empty() && first() < seq)
      erase(first());
  }

private:
  using block = std::vector<std::uint16_t>; // descending
  static constexpr std::uint64_t block_size = 4096;

  static std::uint16_t offset_of(stream_seq seq) {
    return static_cast<std::uint16_t>(value(seq) % block_size);
  }
  static block::iterator place_in(block& in, stream_seq seq) {
    return std::lower_bound(in.begin(), in.end(), offset_of(seq), std::greater<>{});
  }

  std::map<std::uint64_t, block> blocks_;
  std::uint64_t size_ = 0;
};

} // namespace troupe::jetstream
