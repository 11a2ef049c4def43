// The message ids of a duplicate window, by sequence. They may arrive in any order.
//
// Pure. 32 bytes for each id; O(1) for one behind the last, otherwise O(log n).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "storage/ids/stored_id.hpp"

namespace troupe::storage {

/// Ids in the order of their sequences. No page is empty, and any thread may read them.
using shared_id_pages = std::vector<std::shared_ptr<const std::vector<stored_id>>>;

class id_ledger {
public:
  /// False: its sequence has an id already, or is forgotten.
  bool add(const stored_id& id);
  /// Calls `f` for the ids from `from` to before `end`, as long as it returns true.
  template <class F>
  void for_each(stream_seq from, stream_seq end, F f) const {
    from = std::max(from, forgotten_ + 1);
    for (auto at = pages_.lower_bound(value(from) / page_sequences); at != pages_.end(); ++at) {
      const std::vector<stored_id>& ids = *at->second.ids;
      for (auto id = std::ranges::lower_bound(ids, from, {}, &stored_id::sequence); id != ids.end();
           ++id)
        if (id->sequence >= end || !f(*id)) return;
    }
  }
  /// The first `at_most` of those from `from` to before `end`.
  std::vector<stored_id> between(stream_seq from, stream_seq end, size_t at_most = SIZE_MAX) const;
  /// Returns the ids from `from` to before `end`, and copies at most two pages for that.
  shared_id_pages share(stream_seq from, stream_seq end);

  /// The window has passed the sequences up to this one. Frees at most two pages.
  void forget_through(stream_seq last);
  stream_seq forgotten() const { return forgotten_; }
  /// Returns whether `free_forgotten` has work.
  bool has_forgotten_pages() const {
    return !pages_.empty() && pages_.begin()->second.ids->back().sequence <= forgotten_;
  }
  void free_forgotten(size_t max_pages);
  /// The sequences behind this one are given again.
  void forget_after(stream_seq last);
  size_t page_count() const { return pages_.size(); }

private:
  static constexpr uint64_t page_sequences = 1024;

  struct page {
    /// Returns the ids for a change, after copying them if they were shared.
    std::vector<stored_id>& edit();

    std::shared_ptr<std::vector<stored_id>> ids; // sorted, and not empty
    bool is_shared = false;
  };

  std::map<uint64_t, page> pages_;
  stream_seq forgotten_{}; // the first pages may still have such ids
};

} // namespace troupe::storage
