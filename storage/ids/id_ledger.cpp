#include "storage/ids/id_ledger.hpp"

#include <iterator>

namespace troupe::storage {

std::vector<stored_id>& id_ledger::page::edit() {
  if (is_shared) ids = std::make_shared<std::vector<stored_id>>(*ids);
  is_shared = false;
  return *ids;
}

bool id_ledger::add(const stored_id& id) {
  if (id.sequence <= forgotten_) return false;
  const uint64_t number = value(id.sequence) / page_sequences;
  const bool is_last = !pages_.empty() && pages_.rbegin()->first == number;
  const auto in = is_last ? std::prev(pages_.end()) : pages_.find(number);
  if (in == pages_.end()) {
    pages_.emplace(number, page{std::make_shared<std::vector<stored_id>>(1, id)});
    return true;
  }
  std::vector<stored_id>& ids = in->second.edit();
  const auto at = ids.back().sequence < id.sequence
                      ? ids.end()
                      : std::ranges::lower_bound(ids, id.sequence, {}, &stored_id::sequence);
  if (at != ids.end() && at->sequence == id.sequence) return false;
  ids.insert(at, id);
  return true;
}

std::vector<stored_id> id_ledger::between(stream_seq from, stream_seq end, size_t at_most) const {
  std::vector<stored_id> found;
  for_each(from, end, [&](const stored_id& id) {
    if (found.size() == at_most) return false;
    found.push_back(id);
    return true;
  });
  return found;
}

shared_id_pages id_ledger::share(stream_seq from, stream_seq end) {
  shared_id_pages found;
  from = std::max(from, forgotten_ + 1);
  for (auto at = pages_.lower_bound(value(from) / page_sequences); at != pages_.end(); ++at) {
    page& one = at->second;
    const stream_seq first = one.ids->front().sequence, last = one.ids->back().sequence;
    if (first >= end) break;
    if (first >= from && last < end) {
      one.is_shared = true;
      found.push_back(one.ids);
    } else if (auto part = between(std::max(from, first), std::min(end, last + 1)); !part.empty()) {
      found.push_back(std::make_shared<std::vector<stored_id>>(std::move(part)));
    }
  }
  return found;
}

void id_ledger::forget_through(stream_seq last) {
  if (last <= forgotten_) return;
  forgotten_ = last;
  free_forgotten(2);
}

void id_ledger::free_forgotten(size_t max_pages) {
  for (; max_pages > 0 && has_forgotten_pages(); --max_pages)
    pages_.erase(pages_.begin());
}

void id_ledger::forget_after(stream_seq last) {
  forgotten_ = std::min(forgotten_, last);
  for (; !pages_.empty(); pages_.erase(std::prev(pages_.end()))) {
    page& newest = pages_.rbegin()->second;
    if (newest.ids->front().sequence > last) continue;
    std::erase_if(newest.edit(), [last](const stored_id& id) { return id.sequence > last; });
    return;
  }
}

} // namespace troupe::storage
