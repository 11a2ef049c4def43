#include "storage/files/memory_file_system.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::storage {

/// Chunks, so that a growing file is not copied.
class memory_file final : public file {
public:
  result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode) override {
    const std::shared_lock guard{mutex_};
    if (offset >= size_) return size_t{0};
    size = std::min<size_t>(size, size_ - offset);
    for (size_t done = 0; done < size;) {
      const size_t at = (offset + done) % chunk_bytes;
      const size_t n = std::min(size - done, chunk_bytes - at);
      const std::string& chunk = chunks_[(offset + done) / chunk_bytes];
      const size_t there = at < chunk.size() ? std::min(n, chunk.size() - at) : 0;
      if (there > 0) chunk.copy(to + done, there, at);
      std::memset(to + done + there, 0, n - there);
      done += n;
    }
    return size;
  }

  result<void> write_at(std::span<const iovec> pieces, uint64_t offset) override {
    const std::unique_lock guard{mutex_};
    for (const iovec& piece : pieces) {
      std::string_view rest{static_cast<const char*>(piece.iov_base), piece.iov_len};
      while (!rest.empty()) {
        const size_t at = offset % chunk_bytes;
        const size_t n = std::min(rest.size(), chunk_bytes - at);
        put(offset / chunk_bytes, at, rest.substr(0, n));
        rest.remove_prefix(n);
        offset += n;
      }
      size_ = std::max(size_, offset);
    }
    return {};
  }

  result<void> sync_data() override { return {}; }
  result<void> allocate(uint64_t, uint64_t) override { return {}; }

  result<void> truncate(uint64_t size) override {
    const std::unique_lock guard{mutex_};
    chunks_.resize((size + chunk_bytes - 1) / chunk_bytes);
    if (const size_t rest = size % chunk_bytes; rest != 0 && chunks_.back().size() > rest) {
      chunks_.back().resize(rest);
      chunks_.back().shrink_to_fit();
    }
    size_ = size;
    return {};
  }

  result<uint64_t> size() override {
    const std::shared_lock guard{mutex_};
    return size_;
  }

  size_t bytes() const {
    const std::shared_lock guard{mutex_};
    size_t sum = 0;
    for (const std::string& chunk : chunks_)
      sum += chunk.capacity();
    return sum;
  }

private:
  static constexpr size_t chunk_bytes = 64 * 1024;

  void put(size_t number, size_t at, std::string_view bytes) {
    if (chunks_.size() <= number) chunks_.resize(number + 1);
    std::string& chunk = chunks_[number];
    const size_t end = at + bytes.size();
    if (chunk.capacity() < end)
      chunk.reserve(std::min(chunk_bytes, std::max(end, 2 * chunk.size())));
    if (chunk.size() < at) chunk.resize(at);
    const size_t over = std::min(chunk.size() - at, bytes.size());
    std::memcpy(chunk.data() + at, bytes.data(), over);
    chunk.append(bytes.substr(over));
  }

  mutable std::shared_mutex mutex_;
  std::vector<std::string> chunks_; // what is missing at their ends is zero
  uint64_t size_ = 0;
};

namespace {

error no_file(const std::string& path) {
  return {errc::not_found, path + ": no such file or directory"};
}

std::string parent_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? std::string{} : path.substr(0, slash);
}

} // namespace

memory_file_system::memory_file_system() = default;
memory_file_system::~memory_file_system() = default;

result<std::shared_ptr<file>> memory_file_system::create(const std::string& path) {
  const std::lock_guard guard{mutex_};
  if (const std::string folder = parent_of(path); !folder.empty() && !nodes_.contains(folder))
    return no_file(path);
  auto fresh = std::make_shared<memory_file>();
  nodes_[path].content = fresh;
  return std::shared_ptr<file>{std::move(fresh)};
}

result<std::shared_ptr<file>> memory_file_system::open(const std::string& path) {
  const std::lock_guard guard{mutex_};
  const auto found = nodes_.find(path);
  if (found == nodes_.end() || !found->second.content) return no_file(path);
  return std::shared_ptr<file>{found->second.content};
}

result<void> memory_file_system::rename(const std::string& from, const std::string& to) {
  const std::lock_guard guard{mutex_};
  if (!nodes_.contains(from)) return no_file(from);
  std::vector<std::pair<std::string, node>> moved;
  for (auto at = nodes_.lower_bound(from); at != nodes_.end() && at->first.starts_with(from);) {
    const std::string rest = at->first.substr(from.size());
    if (!rest.empty() && rest[0] != '/') {
      ++at;
      continue;
    }
    moved.emplace_back(to + rest, std::move(at->second));
    at = nodes_.erase(at);
  }
  for (auto& [path, what] : moved)
    nodes_[path] = std::move(what);
  return {};
}

bool memory_file_system::has_inner(const std::string& path) const {
  const auto at = nodes_.lower_bound(path + "/");
  return at != nodes_.end() && at->first.starts_with(path + "/");
}

result<void> memory_file_system::remove(const std::string& path) {
  const std::lock_guard guard{mutex_};
  if (has_inner(path)) return error{errc::unavailable, path + ": directory not empty"};
  return nodes_.erase(path) != 0 ? result<void>{} : no_file(path);
}

result<std::vector<directory_entry>> memory_file_system::list(const std::string& directory) {
  const std::lock_guard guard{mutex_};
  if (!nodes_.contains(directory)) return no_file(directory);
  std::vector<directory_entry> entries;
  const std::string begin = directory + "/";
  for (auto at = nodes_.lower_bound(begin); at != nodes_.end() && at->first.starts_with(begin);
       ++at) {
    std::string name = at->first.substr(begin.size());
    if (name.find('/') == std::string::npos)
      entries.push_back({std::move(name), at->second.content == nullptr});
  }
  return entries;
}

result<void> memory_file_system::make_directory(const std::string& path) {
  const std::lock_guard guard{mutex_};
  for (std::string at = path; !at.empty(); at = parent_of(at))
    nodes_.try_emplace(at);
  return {};
}

result<void> memory_file_system::sync_directory(const std::string&) { return {}; }

result<std::shared_ptr<void>> memory_file_system::lock(const std::string& path) {
  const std::lock_guard guard{mutex_};
  node& n = nodes_[path];
  if (!n.lock.expired())
    return error{errc::unavailable, path + " is locked: another process uses this folder"};
  if (!n.content) n.content = std::make_shared<memory_file>();
  std::shared_ptr<void> held = std::make_shared<int>();
  n.lock = held;
  return held;
}

size_t memory_file_system::bytes() const {
  const std::lock_guard guard{mutex_};
  size_t sum = 0;
  for (const auto& [path, n] : nodes_)
    if (n.content) sum += n.content->bytes();
  return sum;
}

} // namespace troupe::storage
