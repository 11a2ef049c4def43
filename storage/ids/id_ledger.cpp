#include "storage/ids/id_ledger.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::storage {

bool id_ledger::add(const stored_id& id) {
  if (id.sequence <= forgotten_) return false;
  const uint64_t number = value(id.sequence) / page_sequences;
  const bool is_last = !pages_.empty() && pages_.rbegin()->first == number;
  std::vector<stored_id>& page = is_last ? pages_.rbegin()->second : pages_[number];
  const auto at = page.empty() || page.back().sequence < id.sequence
                      ? page.end()
                      : std::ranges::lower_bound(page, id.sequence, {}, &stored_id::sequence);
  if (at != page.end() && at->sequence == id.sequence) return false;
  page.insert(at, id);
  return true;
}

std::vector<stored_id> id_ledger::between(stream_seq from, stream_seq end, size_t at_most) const {
  std::vector<stored_id> found;
  from = std::max(from, forgotten_ + 1);
  for (auto at = pages_.lower_bound(value(from) / page_sequences); at != pages_.end(); ++at) {
    const std::vector<stored_id>& page = at->second;
    for (auto id = std::ranges::lower_bound(page, from, {}, &stored_id::sequence); id != page.end();
         ++id) {
      if (id->sequence >= end || found.size() == at_most) return found;
      found.push_back(*id);
    }
  }
  return found;
}

void id_ledger::forget_through(stream_seq last) {
  if (last <= forgotten_) return;
  forgotten_ = last;
  while (!pages_.empty() && pages_.begin()->second.back().sequence <= last)
    pages_.erase(pages_.begin());
}

void id_ledger::forget_after(stream_seq last) {
  forgotten_ = std::min(forgotten_, last);
  for (; !pages_.empty(); pages_.erase(std::prev(pages_.end()))) {
    std::vector<stored_id>& page = pages_.rbegin()->second;
    std::erase_if(page, [last](const stored_id& id) { return id.sequence > last; });
    if (!page.empty()) return;
  }
}

} // namespace troupe::storage
