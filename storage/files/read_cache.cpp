#include "storage/files/read_cache.hpp"

#include <algorithm>

namespace troupe::storage {

result<size_t> read_cache::fetch(file_id file, char* to, size_t size, uint64_t offset,
                                 const reader& read) {
  std::string bytes(std::max(size, least_bytes), '\0');
  std::unique_lock lock(mutex_);
  const auto at = arriving_.insert(arriving_.end(), {file, offset, offset + bytes.size(), {}});
  lock.unlock();
  auto got = read(bytes.data(), bytes.size());
  const size_t copied = got ? bytes.copy(to, std::min(size, *got)) : 0;
  lock.lock();
  if (!got) {
    arriving_.erase(at);
    return got;
  }
  at->end = std::min(at->end, offset + *got);
  at->bytes = std::move(bytes);
  bytes_ += at->bytes.size();
  parts_.splice(parts_.begin(), arriving_, at);
  for (; bytes_ > most_bytes && parts_.size() > least_parts; parts_.pop_back())
    bytes_ -= parts_.back().bytes.size();
  return copied;
}

size_t read_cache::copy(file_id file, char* to, size_t size, uint64_t offset) {
  const std::lock_guard lock(mutex_);
  auto best = parts_.end();
  for (auto at = parts_.begin(); at != parts_.end(); ++at) {
    if (at->file != file || offset < at->offset || offset >= at->end) continue;
    if (best == parts_.end() || at->end > best->end) best = at;
    if (at->end >= offset + size) break;
  }
  if (best == parts_.end()) return 0;
  parts_.splice(parts_.begin(), parts_, best);
  return best->bytes.copy(to, std::min<uint64_t>(size, best->end - offset), offset - best->offset);
}

void read_cache::forget(file_id file, uint64_t from, uint64_t to) {
  const std::lock_guard lock(mutex_);
  for (std::list<part>* list : {&parts_, &arriving_})
    for (part& one : *list)
      if (one.file == file && to > one.offset && from < one.end)
        one.end = std::max(from, one.offset);
}

} // namespace troupe::storage
