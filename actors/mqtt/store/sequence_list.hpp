// Items in the order of their rising `key`, which mostly end from the front. An item whose `count`
// is 0 has ended, and stays in its place until `tidy`. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace troupe::mqtt {

template <class T>
class sequence_list {
public:
  size_t size() const { return items_.size() - ended_; }
  bool empty() const { return size() == 0; }

  /// These include ended items, and are valid until the next `push` or `tidy`.
  std::span<T> all() { return std::span(items_).subspan(head_); }
  std::span<T> from(uint64_t key) {
    const std::span<T> rest = all();
    if (rest.empty() || rest.back().key < key) return {};
    // Keys differ by at least 1, so the place is at most that far from the front.
    const uint64_t most = key > rest.front().key ? key - rest.front().key : 0;
    if (most < rest.size() && rest[most].key == key) return rest.subspan(most);
    return {std::ranges::lower_bound(rest, key, {}, &T::key), rest.end()};
  }
  T* find(uint64_t key) {
    const std::span<T> rest = from(key);
    return !rest.empty() && rest[0].key == key && rest[0].count != 0 ? rest.data() : nullptr;
  }
  T* first_from(uint64_t key) {
    for (T& one : from(key))
      if (one.count != 0) return &one;
    return nullptr;
  }

  void push(const T& item) { items_.push_back(item); }
  void end(T& item) {
    item.count = 0;
    ++ended_;
  }
  /// Amortized O(1) for each item that has ended.
  void tidy() {
    while (head_ < items_.size() && items_[head_].count == 0)
      ++head_;
    if (ended_ * 2 > items_.size()) compact();
  }
  void compact() {
    if (ended_ == 0) return;
    std::erase_if(items_, [](const T& one) { return one.count == 0; });
    head_ = ended_ = 0;
    if (items_.capacity() > 4 * items_.size() + 4) items_.shrink_to_fit();
  }

private:
  std::vector<T> items_;
  size_t head_ = 0, ended_ = 0; // all before `head_` are among the ended ones
};

} // namespace troupe::mqtt
