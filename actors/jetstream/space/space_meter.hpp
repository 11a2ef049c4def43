// The space that all streams of the node take of one medium.
//
// Thread: any; each stream adds its own part.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "actors/jetstream/space/deferral_limits.hpp"
#include "actors/jetstream/space/draft_limits.hpp"
#include "storage/volume_gauge.hpp"

namespace troupe::jetstream {

struct space_meter {
  std::atomic<std::int64_t> taken{0}, waste{0}; // bytes
  std::atomic<std::int64_t> kept{0};            // bytes of removed segments, by snapshots
  std::atomic<std::int64_t> writers{0};         // streams that are not quiet
  std::atomic<std::int64_t> compacting{0};      // streams
  std::atomic<std::int64_t> grouping_due{0};    // by the steady clock: no group list begins earlier
  std::shared_ptr<storage::volume_gauge> volume; // of a cluster node's disk
  std::atomic<std::int64_t> deferred{0};         // bytes of entries whose sync replicas defer
  std::atomic<std::int64_t> drafting{0};         // streams
  deferral_limits deferral;                      // these two are set before any stream opens
  draft_limits drafts;

  std::uint64_t taken_bytes() const {
    return static_cast<std::uint64_t>(taken.load(std::memory_order_relaxed));
  }

  /// One stream's part of a sum. It goes when the stream does.
  class part {
  public:
    explicit part(std::atomic<std::int64_t>& sum) : sum_(sum) {}
    ~part() { set(0); }
    part(const part&) = delete;
    part& operator=(const part&) = delete;

    void set(std::uint64_t value) {
      const std::int64_t more = static_cast<std::int64_t>(value) - own_;
      if (more != 0) sum_.fetch_add(more, std::memory_order_relaxed);
      own_ += more;
    }

  private:
    std::atomic<std::int64_t>& sum_;
    std::int64_t own_ = 0;
  };
};

} // namespace troupe::jetstream
