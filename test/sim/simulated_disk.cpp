#include "test/sim/simulated_disk.hpp"

#include <utility>
#include <vector>

#include "test/storage/faulty_file_system.hpp"

namespace troupe::test {

using storage::test::faulty_file_system;

class simulated_disk::mounted final : public storage::file_system,
                                      public std::enable_shared_from_this<mounted> {
public:
  using file_ptr = std::shared_ptr<storage::file>;

  explicit mounted(std::shared_ptr<faulty_file_system> files) : files_(std::move(files)) {}

  /// Makes a call of the disk, if the process lives.
  template <class F>
  auto pass(F call) -> decltype(call()) {
    if (hook) hook();
    if (is_dead_) return error{errc::io_failed, "the process is dead"};
    auto outcome = call();
    if (crash && files_->calls() > files_->stop_after) std::exchange(crash, nullptr)();
    return outcome;
  }
  void end() {
    is_dead_ = true;
    crash = nullptr;
    locks_.clear();
    files_->stop_after = UINT64_MAX;
  }

  result<file_ptr> create(const std::string& path) override {
    return wrap(pass([&] { return files_->create(path); }));
  }
  result<file_ptr> open(const std::string& path) override {
    return wrap(pass([&] { return files_->open(path); }));
  }
  result<void> rename(const std::string& from, const std::string& to) override {
    return pass([&] { return files_->rename(from, to); });
  }
  result<void> link(const std::string& from, const std::string& to) override {
    return pass([&] { return files_->link(from, to); });
  }
  result<void> remove(const std::string& path) override {
    return pass([&] { return files_->remove(path); });
  }
  result<std::vector<storage::directory_entry>> list(const std::string& directory) override {
    return pass([&] { return files_->list(directory); });
  }
  result<void> make_directory(const std::string& path) override {
    return pass([&] { return files_->make_directory(path); });
  }
  result<void> sync_directory(const std::string& path) override {
    return pass([&] { return files_->sync_directory(path); });
  }
  /// Held until the process dies.
  result<std::shared_ptr<void>> lock(const std::string& path) override {
    auto held = pass([&] { return files_->lock(path); });
    if (!held) return held;
    locks_.push_back(std::move(*held));
    return std::shared_ptr<void>{std::make_shared<char>()};
  }

  std::function<void()> crash, hook;

private:
  result<file_ptr> wrap(result<file_ptr> opened);

  const std::shared_ptr<faulty_file_system> files_;
  std::vector<std::shared_ptr<void>> locks_;
  bool is_dead_ = false;
};

class simulated_disk::open_file final : public storage::file {
public:
  open_file(std::shared_ptr<mounted> in, mounted::file_ptr file)
      : in_(std::move(in)), file_(std::move(file)) {}

  result<size_t> read_at(char* to, size_t size, uint64_t offset, storage::wait_mode mode) override {
    return in_->pass([&] { return file_->read_at(to, size, offset, mode); });
  }
  result<void> write_at(std::span<const iovec> pieces, uint64_t offset) override {
    return in_->pass([&] { return file_->write_at(pieces, offset); });
  }
  result<void> sync_data() override {
    return in_->pass([&] { return file_->sync_data(); });
  }
  result<void> allocate(uint64_t offset, uint64_t size) override {
    return in_->pass([&] { return file_->allocate(offset, size); });
  }
  bool is_linked() override { return file_->is_linked(); }
  result<void> truncate(uint64_t size) override {
    return in_->pass([&] { return file_->truncate(size); });
  }
  result<uint64_t> size() override {
    return in_->pass([&] { return file_->size(); });
  }

private:
  const std::shared_ptr<mounted> in_;
  const mounted::file_ptr file_;
};

result<simulated_disk::mounted::file_ptr> simulated_disk::mounted::wrap(result<file_ptr> opened) {
  if (!opened) return opened;
  return file_ptr{std::make_shared<open_file>(shared_from_this(), std::move(*opened))};
}

simulated_disk::simulated_disk(uint64_t seed)
    : files_(std::make_shared<faulty_file_system>(seed)) {}

std::shared_ptr<storage::file_system> simulated_disk::mount() {
  unmount();
  mounted_ = std::make_shared<mounted>(files_);
  return mounted_;
}

void simulated_disk::unmount() {
  if (mounted_) std::exchange(mounted_, nullptr)->end();
}

void simulated_disk::cut_power() {
  unmount();
  files_->crash();
}

void simulated_disk::intercept(std::function<void()> hook) { mounted_->hook = std::move(hook); }

void simulated_disk::crash_after(uint64_t calls, std::function<void()> crash) {
  if (!mounted_) return;
  files_->stop_after = files_->calls() + calls;
  mounted_->crash = std::move(crash);
}

} // namespace troupe::test
