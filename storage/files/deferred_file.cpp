#include "storage/files/deferred_file.hpp"

namespace troupe::storage {

void file_opener::lend_spare(std::weak_ptr<deferred_file> to) {
  std::shared_ptr<deferred_file> oldest;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(spares_, [](const auto& one) { return one.expired(); });
    spares_.push_back(std::move(to));
    if (spares_.size() <= max_spares_) return;
    oldest = spares_.front().lock();
    spares_.pop_front();
  }
  if (oldest) oldest->return_spare();
}

std::shared_ptr<file> deferred_file::handle() const {
  const std::lock_guard lock(mutex_);
  return handle_;
}

void deferred_file::return_spare() {
  std::shared_ptr<file> closing; // after the unlock
  const std::lock_guard lock(mutex_);
  if (!is_kept_) closing.swap(handle_);
}

result<std::shared_ptr<file>> deferred_file::open() {
  if (std::shared_ptr<file> known = handle()) return known;
  result<std::shared_ptr<file>> opened = open_();
  std::unique_lock lock(mutex_);
  is_requested_ = false;
  if (handle_) return handle_; // another thread was faster
  if (!opened) {
    error why = opened.error();
    failure_ = why;
    if (why.code == errc::not_found && is_needed_) why.code = errc::io_failed;
    return why;
  }
  handle_ = *opened;
  failure_.reset();
  is_needed_ = false;
  if (is_kept_) return opened;
  permit_ = opener_->files_.permit(file_use::reading);
  if (permit_) return opened;
  lock.unlock();
  opener_->lend_spare(weak_from_this());
  return opened;
}

void deferred_file::keep_open() {
  {
    const std::lock_guard lock(mutex_);
    is_kept_ = true;
    permit_ = nullptr; // the keeper has its own
  }
  static_cast<void>(open());
}

void deferred_file::open_if_requested() {
  if (const std::lock_guard lock(mutex_); !is_requested_) return;
  static_cast<void>(open());
}

result<std::shared_ptr<file>> deferred_file::handle_or_miss() {
  std::unique_lock lock(mutex_);
  if (handle_) return handle_;
  is_needed_ = failure_.has_value();
  if (is_needed_) return *std::exchange(failure_, std::nullopt);
  if (!std::exchange(is_requested_, true)) {
    lock.unlock();
    const bool is_queued = opener_->run([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->open_if_requested();
    });
    lock.lock();
    if (!is_queued) is_requested_ = false;
  }
  return error{errc::unavailable, "would wait"};
}

result<size_t> deferred_file::read_at(char* to, size_t size, uint64_t offset, wait_mode mode) {
  const auto from = mode == wait_mode::no_wait ? handle_or_miss() : open();
  if (!from) return from.error();
  return (*from)->read_at(to, size, offset, mode);
}

result<uint64_t> deferred_file::size() {
  if (const std::shared_ptr<file> known = handle()) return known->size();
  return error{errc::unavailable, "would wait"};
}

result<std::shared_ptr<file>> await_open(const std::shared_ptr<file>& any) {
  if (auto* const deferred = dynamic_cast<deferred_file*>(any.get())) return deferred->open();
  return any;
}

} // namespace troupe::storage
