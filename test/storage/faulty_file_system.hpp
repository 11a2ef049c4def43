// A disk for tests. A seed decides which unsynced writes survive a crash, whole or in part.
//
// Every call but open and read is counted. After the call `stop_after` nothing works any more, as
// in a process that was killed; crash() then leaves what a disk may hold after a power cut, and
// calls work again.
#pragma once

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "storage/files/file_system.hpp"

namespace troupe::storage::test {

class faulty_file_system final : public file_system {
public:
  explicit faulty_file_system(uint64_t seed) : random_(seed) {}

  // What goes wrong.
  uint64_t stop_after = ~uint64_t{0};
  uint64_t throw_at = ~uint64_t{0};        // this one call throws
  uint64_t space = ~uint64_t{0};           // bytes of all files together
  uint64_t fail_sync_after = ~uint64_t{0}; // syncs from this call on fail with EIO
  /// The first sync of a file from this call on finds no space. As on Linux, its bytes stay
  /// readable, and reach the disk only if they are written again.
  uint64_t drop_sync_after = ~uint64_t{0};
  errc dropped_sync = errc::limit_exceeded; // or another error of that sync
  bool has_descriptors = true;
  bool can_allocate = true; // otherwise allocate() succeeds and reserves nothing
  bool fails_reads = false; // with EIO
  bool moves_folders = true, has_links = true;

  uint64_t syncs = 0, reads = 0, read_bytes = 0, written_bytes = 0, links = 0;
  bool is_cached = false;        // no read would have to wait
  bool is_cold = false;          // each would
  bool has_cached_names = false; // open_cached() succeeds

  bool contains(std::string_view text) const {
    return std::any_of(names_.begin(), names_.end(), [&](const auto& one) {
      return one.second->current.find(text) != std::string::npos;
    });
  }
  /// Returns what a file holds, or nullptr if there is none. It counts as no call and never fails.
  const std::string* bytes_of(const std::string& path) const {
    const auto found = names_.find(path);
    return found == names_.end() ? nullptr : &found->second->current;
  }
  uint64_t calls() const { return calls_; }
  /// The sizes of all files whose paths begin so.
  uint64_t used(std::string_view prefix = {}) const {
    uint64_t sum = 0;
    std::set<const content*> linked;
    for (const auto& [path, in] : names_)
      if (path.starts_with(prefix) && (!in->was_linked || linked.insert(in.get()).second))
        sum += in->current.size();
    return sum;
  }
  long open_files() const { return handles_.use_count() - 1; }

  /// A power cut: what was synced stays, of the rest anything may.
  void crash() {
    const auto cut = random_() % (names_pending_.size() + 1);
    for (size_t i = 0; i < cut; ++i)
      apply(durable_names_, names_pending_[i]);
    names_pending_.clear();
    names_ = durable_names_;
    for (auto& [path, in] : names_)
      settle(*in);
    stop_after = fail_sync_after = space = ~uint64_t{0};
    locks_.clear();
  }

  /// A process that was killed: the system still writes everything.
  void kill() {
    for (const name_change& change : std::exchange(names_pending_, {}))
      apply(durable_names_, change);
    for (auto& [path, in] : names_)
      flush(*in);
    stop_after = fail_sync_after = space = ~uint64_t{0};
    locks_.clear();
  }

  /// Flips one bit of what a file holds; false if it is empty.
  bool flip(const std::string& path, uint64_t bit) {
    const auto found = names_.find(path);
    if (found == names_.end() || found->second->current.empty()) return false;
    std::string& bytes = found->second->current;
    bytes[bit / 8 % bytes.size()] ^= static_cast<char>(1U << (bit % 8));
    found->second->durable = bytes;
    return true;
  }

  /// Reads that reach this byte of the file fail from now on, like those of a bad sector.
  void refuse_reads(const std::string& path, uint64_t at) { names_.at(path)->bad_byte = at; }

  std::vector<std::string> paths() const {
    std::vector<std::string> all;
    for (const auto& [path, in] : names_)
      all.push_back(path);
    return all;
  }

  result<std::shared_ptr<file>> create(const std::string& path) override {
    if (!works()) return stopped();
    auto fresh = std::make_shared<content>();
    change({path, "", fresh});
    return std::shared_ptr<file>{std::make_shared<handle>(*this, fresh)};
  }
  result<std::shared_ptr<file>> open(const std::string& path) override {
    if (!has_descriptors) return error{errc::unavailable, path + ": too many open files"};
    const auto found = names_.find(path);
    if (found == names_.end()) return missing(path);
    return std::shared_ptr<file>{std::make_shared<handle>(*this, found->second)};
  }
  result<std::shared_ptr<file>> open_cached(const std::string& path) override {
    return has_cached_names ? open(path) : file_system::open_cached(path);
  }
  result<void> rename(const std::string& from, const std::string& to) override {
    if (!works()) return stopped();
    if (folders_.contains(from) && !moves_folders)
      return error{errc::unsupported, from + ": invalid cross-device link"};
    if (folders_.contains(from)) move_folder(from, to);
    else if (names_.contains(from)) change({to, from, names_[from]});
    else return missing(from);
    return {};
  }
  result<void> link(const std::string& from, const std::string& to) override {
    if (!works()) return stopped();
    if (!has_links || names_.contains(to)) return file_system::link(from, to);
    if (!names_.contains(from)) return missing(from);
    names_[from]->was_linked = true;
    ++links;
    change({to, "", names_[from]});
    return {};
  }
  result<void> remove(const std::string& path) override {
    if (!works()) return stopped();
    if (folders_.erase(path) != 0) {
      sync_names_in(path);
      return {};
    }
    if (!names_.contains(path)) return missing(path);
    change({"", path, nullptr});
    return {};
  }
  result<std::vector<directory_entry>> list(const std::string& directory) override {
    if (!works()) return stopped();
    if (!folders_.contains(directory)) return missing(directory);
    std::vector<directory_entry> entries;
    const auto add = [&](const std::string& path, bool is_directory) {
      if (parent(path) == directory)
        entries.push_back({path.substr(directory.size() + 1), is_directory});
    };
    for (const auto& [path, in] : names_)
      add(path, false);
    for (const std::string& path : folders_)
      add(path, true);
    std::sort(entries.begin(), entries.end(),
              [](const auto& a, const auto& b) { return a.name < b.name; });
    return entries;
  }
  result<void> make_directory(const std::string& path) override {
    if (!works()) return stopped();
    for (std::string at = path; !at.empty(); at = parent(at))
      folders_.insert(at);
    return {};
  }
  result<void> sync_directory(const std::string& path) override {
    if (!works()) return stopped();
    if (calls_ > fail_sync_after) return error{errc::io_failed, path + ": input/output error"};
    sync_names_in(path);
    return {};
  }
  result<std::shared_ptr<void>> lock(const std::string& path) override {
    if (!works()) return stopped();
    std::weak_ptr<void>& known = locks_[path];
    if (!known.expired()) return error{errc::unavailable, path + " is locked"};
    const std::shared_ptr<void> held = std::make_shared<int>();
    known = held;
    return held;
  }

private:
  struct write {
    uint64_t offset;
    std::string bytes;
    bool truncates;
  };
  struct content {
    std::string current;
    std::string durable;
    std::vector<write> pending;
    int errors = 0; // each handle that was open reports them once
    uint64_t bad_byte = ~uint64_t{0};
    bool was_linked = false;
  };
  using names = std::map<std::string, std::shared_ptr<content>>;
  struct name_change {
    std::string to;   // empty: removed
    std::string from; // empty: created
    std::shared_ptr<content> what;
  };

  class handle final : public file {
  public:
    handle(faulty_file_system& in, std::shared_ptr<content> of)
        : in_(in), of_(std::move(of)), counted_(in.handles_), seen_errors_(of_->errors) {}

    result<size_t> read_at(char* to, size_t size, uint64_t offset, wait_mode mode) override {
      ++in_.reads;
      in_.read_bytes += size;
      if (in_.fails_reads) return error{errc::io_failed, "input/output error"};
      const bool is_bad = of_->bad_byte >= offset && of_->bad_byte - offset < size;
      if (mode == wait_mode::no_wait
          && (is_bad || in_.is_cold || (!in_.is_cached && in_.random_() % 8 == 0)))
        return error{errc::unavailable, "would wait"};
      if (is_bad) return error{errc::io_failed, "input/output error"};
      if (offset >= of_->current.size()) return size_t{0};
      return of_->current.copy(to, size, offset);
    }
    result<void> write_at(std::span<const iovec> pieces, uint64_t offset) override {
      std::string bytes;
      for (const iovec& piece : pieces)
        bytes.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
      const bool works = in_.works();
      in_.written_bytes += bytes.size();
      if (!has_room_up_to(offset + bytes.size())) return no_space();
      // A process that stops in the middle of a write has written a part. Linux splits a write only
      // between pages, and the log relies on that when it clears one sector.
      if (!works && in_.calls_ == in_.stop_after + 1) {
        const size_t part = in_.random_() % (bytes.size() + 1);
        if (offset % sector != 0 || bytes != std::string(sector, '\0')) bytes.resize(part);
      }
      if (works || in_.calls_ == in_.stop_after + 1) of_->pending.push_back({offset, bytes, false});
      if (works || in_.calls_ == in_.stop_after + 1) put(of_->current, of_->pending.back());
      return works ? result<void>{} : in_.stopped();
    }
    result<void> sync_data() override {
      if (!in_.works()) return in_.stopped();
      if (in_.calls_ > in_.fail_sync_after) return error{errc::io_failed, "input/output error"};
      if (in_.calls_ > in_.drop_sync_after) {
        in_.drop_sync_after = ~uint64_t{0};
        of_->pending.clear();
        ++of_->errors;
      }
      if (std::exchange(seen_errors_, of_->errors) != of_->errors)
        return error{in_.dropped_sync, no_space().context};
      ++in_.syncs;
      flush(*of_);
      return {};
    }
    result<void> allocate(uint64_t offset, uint64_t size) override {
      if (!in_.works()) return in_.stopped();
      if (!in_.can_allocate) return {};
      if (!has_room_up_to(offset + size)) return no_space();
      of_->current.resize(std::max<uint64_t>(offset + size, of_->current.size()));
      return {};
    }
    bool is_linked() override {
      return of_->was_linked && std::ranges::count(in_.names_, of_, &names::value_type::second) > 1;
    }
    result<void> truncate(uint64_t size) override {
      if (!in_.works()) return in_.stopped();
      of_->pending.push_back({size, "", true});
      of_->current.resize(size);
      return {};
    }
    result<uint64_t> size() override { return uint64_t{of_->current.size()}; }

  private:
    static error no_space() { return {errc::limit_exceeded, "no space left on device"}; }
    bool has_room_up_to(uint64_t end) const {
      return end <= of_->current.size() || in_.used() + (end - of_->current.size()) <= in_.space;
    }

    faulty_file_system& in_;
    std::shared_ptr<content> of_;
    std::shared_ptr<int> counted_;
    int seen_errors_;
  };

  static std::string parent(const std::string& path) {
    const size_t slash = path.rfind('/');
    return slash == std::string::npos ? std::string{} : path.substr(0, slash);
  }
  static error missing(const std::string& path) {
    return {errc::not_found, path + ": no such file"};
  }
  static error stopped() { return {errc::io_failed, "stopped"}; }
  bool works() {
    if (calls_ == throw_at) {
      throw_at = ~uint64_t{0};
      throw std::runtime_error("thrown by the disk");
    }
    return ++calls_ <= stop_after;
  }

  static void put(std::string& to, const write& w) {
    if (w.truncates) {
      to.resize(w.offset);
      return;
    }
    if (to.size() < w.offset + w.bytes.size()) to.resize(w.offset + w.bytes.size());
    std::memcpy(to.data() + w.offset, w.bytes.data(), w.bytes.size());
  }
  static void flush(content& in) {
    for (const write& w : std::exchange(in.pending, {}))
      put(in.durable, w);
    in.durable.resize(in.current.size());
  }
  static void apply(names& in, const name_change& c) {
    if (!c.from.empty()) in.erase(c.from);
    if (!c.to.empty()) in[c.to] = c.what;
  }
  void change(const name_change& c) {
    apply(names_, c);
    names_pending_.push_back(c);
  }

  /// Changes of folders are durable at once. Their files go along, each as durable as it was.
  void move_folder(const std::string& from, const std::string& to) {
    const auto moved = [&](const std::string& path) {
      return path == from || path.starts_with(from + "/") ? to + path.substr(from.size()) : path;
    };
    for (names* all : {&names_, &durable_names_})
      for (const auto& [path, in] : std::exchange(*all, {}))
        (*all)[moved(path)] = in;
    for (name_change& c : names_pending_)
      c = {moved(c.to), moved(c.from), c.what};
    for (const std::string& path : std::exchange(folders_, {}))
      folders_.insert(moved(path));
  }
  void sync_names_in(const std::string& folder) {
    std::erase_if(names_pending_, [&](const name_change& c) {
      if (parent(c.to) != folder && parent(c.from) != folder) return false;
      apply(durable_names_, c);
      return true;
    });
  }

  /// Each write since the last sync is lost, kept, or kept in some sectors.
  void settle(content& in) {
    for (const write& w : in.pending) {
      const auto fate = random_() % 3;
      if (fate == 0) continue;
      if (fate == 1 || w.truncates) {
        put(in.durable, w);
        continue;
      }
      for (size_t at = 0; at < w.bytes.size();) {
        const size_t n = std::min(w.bytes.size() - at, sector - (w.offset + at) % sector);
        if (random_() % 2 == 0) put(in.durable, {w.offset + at, w.bytes.substr(at, n), false});
        at += n;
      }
    }
    in.pending.clear();
    in.current = in.durable;
  }

  static constexpr size_t sector = 512;

  std::mt19937_64 random_;
  uint64_t calls_ = 0;
  std::shared_ptr<int> handles_ = std::make_shared<int>();
  names names_, durable_names_;
  std::vector<name_change> names_pending_;
  std::set<std::string> folders_;
  std::map<std::string, std::weak_ptr<void>> locks_;
};

} // namespace troupe::storage::test
