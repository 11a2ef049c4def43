// The parts of a restore that a migration shares: the limits of account and server, and the way
// from compressed chunks to the stream's files.
//
// The transfer's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/backup/restore_receiver.hpp"
#include "protocol/compress/s2.hpp"
#include "protocol/jetstream/consumer_rules.hpp"
#include "storage/backup/stream_restore.hpp"

namespace troupe::jetstream {

class restore_limits {
public:
  explicit restore_limits(restore_job& job) : job_(job) {}

  /// They refer to this object.
  storage::restore_rules rules();
  /// For a stream of so many bytes. A refusal becomes the job's failure.
  result<void> reserve(std::uint64_t bytes);
  /// Checks it as a new one, and completes its configuration.
  result<void> admit(storage::stored_consumer& consumer);

private:
  restore_job& job_;
  std::int64_t reserved_ = 0;
  std::deque<consumer_config> configs_;
  std::vector<consumer_beside> others_; // refer to configs_
};

class packed_restore {
public:
  packed_restore(const restore_job& job, storage::restore_rules rules)
      : job_(job), restore_(*job.place.files, job.place.store, std::move(rules)) {}

  result<void> add(std::string_view packed);
  storage::stream_restore& files() { return restore_; }

private:
  const restore_job& job_;
  s2_reader s2_;
  storage::stream_restore restore_;
};

} // namespace troupe::jetstream
