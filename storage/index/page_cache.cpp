#include "storage/index/page_cache.hpp"

namespace troupe::storage {

page_cache::cached* page_cache::entry_of(key at) {
  const auto file = files_.find(at.first);
  if (file == files_.end()) return nullptr;
  const auto page = file->second.find(at.second);
  return page == file->second.end() ? nullptr : &page->second;
}

page_ptr page_cache::find(key at) {
  const std::lock_guard lock(mutex_);
  const cached* const found = entry_of(at);
  if (found == nullptr) return nullptr;
  std::list<key>& keys = found->in->keys;
  keys.splice(keys.begin(), keys, found->place);
  return found->page;
}

void page_cache::insert(key at, page_ptr page, page_use use) {
  const std::lock_guard lock(mutex_);
  if (entry_of(at) != nullptr) return;
  queue& own = use == page_use::pass ? passes_ : lookups_;
  const size_t size = page->memory();
  while (!passes_.keys.empty() && passes_.bytes + (&own == &passes_ ? size : 0) > budget_ / 8)
    erase(passes_.keys.back());
  while (!files_.empty() && lookups_.bytes + passes_.bytes + size > budget_)
    erase((lookups_.keys.empty() ? passes_ : lookups_).keys.back());
  own.keys.push_front(at);
  own.bytes += size;
  ++loads_;
  files_[at.first].emplace(at.second, cached{std::move(page), &own, own.keys.begin()});
}

void page_cache::forget(uint64_t file) {
  const std::lock_guard lock(mutex_);
  if (const auto pages = files_.extract(file))
    for (const auto& [place, one] : pages.mapped())
      dequeue(one);
}

size_t page_cache::bytes() const {
  const std::lock_guard lock(mutex_);
  return lookups_.bytes + passes_.bytes;
}

uint64_t page_cache::loads() const {
  const std::lock_guard lock(mutex_);
  return loads_;
}

void page_cache::erase(key at) {
  const auto file = files_.find(at.first);
  dequeue(file->second.extract(at.second).mapped());
  if (file->second.empty()) files_.erase(file);
}

void page_cache::dequeue(const cached& one) {
  one.in->bytes -= one.page->memory();
  one.in->keys.erase(one.place);
}

} // namespace troupe::storage
