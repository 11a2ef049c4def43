#include "storage/index/page_cache.hpp"

namespace troupe::storage {

page_ptr page_cache::find(key at) {
  const std::lock_guard lock(mutex_);
  const auto found = pages_.find(at);
  if (found == pages_.end()) return nullptr;
  std::list<key>& keys = found->second.in->keys;
  keys.splice(keys.begin(), keys, found->second.place);
  return found->second.page;
}

void page_cache::insert(key at, page_ptr page, page_use use) {
  const std::lock_guard lock(mutex_);
  if (pages_.contains(at)) return;
  queue& own = use == page_use::pass ? passes_ : lookups_;
  const size_t size = page->memory();
  while (!passes_.keys.empty() && passes_.bytes + (&own == &passes_ ? size : 0) > budget_ / 8)
    erase(pages_.find(passes_.keys.back()));
  while (!pages_.empty() && lookups_.bytes + passes_.bytes + size > budget_)
    erase(pages_.find((lookups_.keys.empty() ? passes_ : lookups_).keys.back()));
  own.keys.push_front(at);
  own.bytes += size;
  ++loads_;
  pages_.emplace(at, cached{std::move(page), &own, own.keys.begin()});
}

void page_cache::forget(uint64_t file) {
  const std::lock_guard lock(mutex_);
  for (auto at = pages_.lower_bound({file, 0}); at != pages_.end() && at->first.first == file;)
    at = erase(at);
}

size_t page_cache::bytes() const {
  const std::lock_guard lock(mutex_);
  return lookups_.bytes + passes_.bytes;
}

uint64_t page_cache::loads() const {
  const std::lock_guard lock(mutex_);
  return loads_;
}

std::map<page_cache::key, page_cache::cached>::iterator
page_cache::erase(std::map<key, cached>::iterator at) {
  at->second.in->bytes -= at->second.page->memory();
  at->second.in->keys.erase(at->second.place);
  return pages_.erase(at);
}

} // namespace troupe::storage
