// Reads one segment of an open store and checks all its sums and its index file, for the scrubber.
// A group list is checked with its first member, and `cold.log` with the first local segment.
#pragma once

#include <cstdint>
#include <memory>

#include "storage/segment/segment.hpp"
#include "storage/segment/segment_file.hpp"

namespace troupe::storage {

class segment_check {
public:
  /// On the store's thread, while no job replaces a file or erases. `cold.log` has to reach
  /// `cold_record`, unless that is 0.
  segment_check(stream_files files, std::shared_ptr<const segment> in, uint64_t cold_record = 0);

  /// On a thread that may wait.
  void run();

  uint64_t number() const { return number_; }
  uint64_t bytes() const { return durable_; }
  /// False before `run`, and if that has lacked a descriptor.
  bool has_verdict() const { return has_verdict_; }
  /// On the store's thread. False also if the store has changed the file meanwhile.
  bool has_found_damage() const { return is_damaged_ && in_->file && in_->erasures == erasures_; }

private:
  result<bool> is_intact() const;

  stream_files files_;
  std::shared_ptr<const segment> in_;
  std::shared_ptr<const index_file> pages_;
  std::shared_ptr<const index_file> group_; // the list of the group that begins with this segment
  uint64_t number_, durable_, cold_record_;
  size_t erasures_;
  bool has_verdict_ = false, is_damaged_ = false;
};

} // namespace troupe::storage
