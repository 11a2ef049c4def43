#include "storage/log/part_chain.hpp"

#include <algorithm>
#include <utility>

namespace troupe::storage {

part_chain::part_chain(log_directory& directory)
    : directory_(directory), part_bytes_(directory.options().part_bytes),
      spare_bytes_(std::min<uint64_t>(part_bytes_, 1 << 20)) {}

result<void> part_chain::resume(std::deque<log_part> parts, uint64_t next_frame,
                                uint64_t unsynced_from) {
  parts_ = std::move(parts);
  next_frame_ = next_frame;
  synced_frames_ = next_frame - 1;
  const auto cut_off = [](log_part& part) {
    part.is_spoiled = true;
    const auto done = part.cut();
    return is_no_space(done) ? result<void>{} : done;
  };
  while (!parts_.empty() && !parts_.back().has_frames()) {
    blank_.push_front(std::move(parts_.back()));
    parts_.pop_back();
    // The last part of all is never written to.
    if (blank_.size() > 1)
      if (auto done = cut_off(blank_.front()); !done) return done;
  }
  if (!blank_.empty()) blank_.back().is_spoiled = true;
  if (parts_.empty()) return switch_part(0);
  if (auto done = parts_.back().sync_again(unsynced_from); !done) return done;
  if (auto done = cut_off(parts_.back()); !done) return done;
  return begin_part();
}

result<void> part_chain::resume_behind(std::deque<log_part> parts, uint64_t next_frame) {
  parts_ = std::move(parts);
  next_frame_ = next_frame;
  synced_frames_ = next_frame - 1;
  return switch_part(0);
}

result<void> part_chain::switch_part(uint64_t bytes) {
  while (blank_.size() < 2) {
    auto created = directory_.create_part();
    if (!created) return created.error();
    blank_.push_back(std::move(*created));
  }
  if (auto done = allocate_ahead(blank_.front(), bytes); !done) return done;
  blank_.front().first_frame = next_frame_;
  if (!parts_.empty()) blank_.front().zeros.continue_run(parts_.back().zeros);
  const std::lock_guard lock{mutex_};
  parts_.push_back(std::move(blank_.front()));
  blank_.pop_front();
  return {};
}

result<void> part_chain::begin_part(uint64_t bytes) {
  log_part& full = parts_.back();
  if (!full.has_frames()) return {};
  if (auto done = sync(); !done) return done;
  auto done = switch_part(bytes);
  if (done) done = full.cut();
  return done || done.error().code == errc::io_failed ? done : result<void>{};
}

/// Steps grow with the part. They leave room for another frame of this size, whose sync then also
/// makes the next step durable.
result<void> part_chain::allocate_ahead(log_part& part, uint64_t bytes) {
  constexpr uint64_t least_step = 64 << 10, most_step = 8 << 20;
  const uint64_t end = part.end + bytes, least = end + spare_bytes_;
  const uint64_t room = part_bytes_ - std::min(end, part_bytes_);
  if (!part.is_spoiled && part.allocated >= least + std::min({bytes, most_step, room})) return {};
  const uint64_t step = std::min(std::clamp(end, least_step, most_step), room);
  auto done = part.allocate(directory_.files(), least + step);
  return is_no_space(done) ? part.allocate(directory_.files(), least) : done;
}

result<void> part_chain::make_room(uint64_t bytes, frame_purpose purpose) {
  if (parts_.back().weight() >= part_bytes_)
    if (auto done = begin_part(bytes); !done) return done;
  log_part& part = parts_.back();
  auto done = allocate_ahead(part, bytes);
  is_full_ = is_no_space(done);
  if (!is_full_) return done;
  const uint64_t left = purpose == frame_purpose::writes ? spare_bytes_ / 4 : 0;
  return part.allocate(directory_.files(), part.end + bytes + log_format::sector_bytes + left);
}

result<uint64_t> part_chain::append(log_format::frame_builder& frame, uint64_t key_id,
                                    uint64_t oldest, bool may_be_lazy) {
  // Well below the backlog at which a stream, whose files wait for the sync, holds its publishers.
  constexpr uint64_t most_unsynced_bytes = 1 << 20;
  log_part& part = parts_.back();
  const bool is_lazy = may_be_lazy && part.unsynced + frame.frame_bytes() <= most_unsynced_bytes;
  const uint64_t offset = part.end;
  const auto first = std::ranges::lower_bound(parts_, oldest, {}, &log_part::number);
  log_format::frame_head head{part.salt, next_frame_, oldest, first->first_frame, key_id};
  head.unsynced_bytes = static_cast<uint32_t>(part.unsynced);
  if (auto done = part.append(directory_.files(), frame.finish(head), frame.frame_bytes(), is_lazy);
      !done) {
    if (is_no_space(done)) is_full_ = true;
    return done.error();
  }
  if (!is_lazy) synced_frames_ = next_frame_;
  ++next_frame_;
  return offset;
}

result<void> part_chain::sync() {
  if (is_synced()) return {};
  auto done = parts_.back().sync();
  if (done) synced_frames_ = next_frame_ - 1;
  return done;
}

result<void> part_chain::discard_below(uint64_t part) {
  while (parts_.front().number < part) {
    // Closing a removed file frees its blocks, which must not happen under the lock.
    const log_part gone = parts_.front();
    {
      const std::lock_guard lock{mutex_};
      parts_.pop_front();
    }
    if (auto done = directory_.discard(log_directory::part_name(gone.number)); !done) return done;
  }
  return directory_.sync();
}

std::shared_ptr<file> part_chain::handle_of(uint64_t part) const {
  const std::lock_guard lock{mutex_};
  const auto found = std::ranges::lower_bound(parts_, part, {}, &log_part::number);
  return found != parts_.end() && found->number == part ? found->handle : nullptr;
}

} // namespace troupe::storage
