#include "storage/files/zeros_ahead.hpp"

#include <algorithm>
#include <vector>

namespace troupe::storage {
namespace {

/// Zeros begin after so many small syncs in a row, and a step lasts for twice as many.
constexpr uint8_t small_syncs_in_run = 16;
constexpr uint64_t min_zeros_step = 64 << 10, min_zeros_margin = 8 << 10;

} // namespace

result<void> zeros_ahead::before_sync(file_system& files, file& target, uint64_t bytes,
                                      uint64_t end, uint64_t allocated) {
  if (bytes > max_sync_bytes) {
    end_run();
    return {};
  }
  usual_bytes_ = static_cast<uint32_t>((bytes + 3 * uint64_t{usual_bytes_}) / 4);
  if (small_syncs_ < small_syncs_in_run) ++small_syncs_;
  const bool is_run = small_syncs_ == small_syncs_in_run;
  if (!is_run && !(is_eager_ && bytes <= min_zeros_margin)) return {};
  const uint64_t expected = is_run ? usual_bytes_ : 0, from = std::max(zeroed_, end);
  if (from >= end + std::max(min_zeros_margin, expected * 3 / 2) || from >= allocated) return {};
  const uint64_t step = std::max(min_zeros_step, expected * 2 * small_syncs_in_run);
  const uint64_t granted = files.grant_zeros(std::min(step, allocated - from));
  const uint64_t to = (from + granted) / file::page_bytes * file::page_bytes;
  if (to <= from) return {};
  static char zeros[min_zeros_step]; // not const, or the binary would have them
  std::vector<iovec> pieces;
  for (uint64_t at = from; at < to; at += sizeof zeros)
    pieces.push_back({zeros, std::min<uint64_t>(sizeof zeros, to - at)});
  zeroed_ = to;
  const auto done = target.write_at(pieces, from);
  return is_no_space(done) ? result<void>{} : done;
}

uint64_t zeros_budget::take(uint64_t wanted, std::chrono::nanoseconds now) {
  constexpr uint64_t bytes_per_us = bytes_per_second / 1'000'000;
  constexpr std::chrono::microseconds max_saved_time{max_saved_bytes / bytes_per_us};
  const std::lock_guard lock{mutex_};
  spent_until_ = std::max(spent_until_, now - max_saved_time);
  if (now <= spent_until_) return 0;
  const auto saved_us = static_cast<uint64_t>((now - spent_until_) / std::chrono::microseconds{1});
  const uint64_t granted = std::min(wanted, saved_us * bytes_per_us);
  if (granted < wanted / 4) return 0;
  spent_until_ += std::chrono::microseconds{static_cast<int64_t>(granted / bytes_per_us)};
  return granted;
}

} // namespace troupe::storage
