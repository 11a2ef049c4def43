// Brings the entries of the log to one reader, from memory or else by reads.
//
// Pure.
#pragma once

#include <utility>
#include <vector>

#include "actors/raft/member_context.hpp"

namespace troupe::raft {

class entry_cursor {
public:
  /// The entry, if it is in memory or has been read.
  const log_entry* find(const member_context& context, log_index index) const {
    const log_tail& tail = context.log.tail();
    if (const log_entry* entry = tail.find(index)) return entry;
    if (!read_.empty() && index >= read_.front().at.index && index <= read_.back().at.index) {
      const log_entry& entry = read_[index - read_.front().at.index];
      if (tail.holds(entry.at)) return &entry;
    }
    return nullptr;
  }
  /// The entry, which the log holds; or nullptr, and then a read is under way.
  const log_entry* fetch(member_context& context, node_id reader, log_index index) {
    if (const log_entry* entry = find(context, index)) return entry;
    read_ = std::vector<log_entry>{};
    if (!std::exchange(is_reading_, true))
      context.effects.reads.push_back({reader, index, context.limits.message, context.log.cuts()});
    return nullptr;
  }
  bool is_reading() const { return is_reading_; }
  bool is_idle() const { return !is_reading_ && read_.empty(); }
  /// Consecutive entries, or none.
  void on_read(std::vector<log_entry> entries) {
    read_ = std::move(entries);
    is_reading_ = false;
  }
  /// The reader is done with the entries up to `index`.
  void pass(log_index index) {
    if (!read_.empty() && read_.back().at.index <= index) read_ = std::vector<log_entry>{};
  }

private:
  std::vector<log_entry> read_;
  bool is_reading_ = false;
};

} // namespace troupe::raft
