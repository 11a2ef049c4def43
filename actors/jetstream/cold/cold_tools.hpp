// The node's cold store, its cache and the threads that wait for it. All streams share them.
//
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <format>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "actors/jetstream/cold/cold_board.hpp"
#include "actors/jetstream/cold/cold_claims.hpp"
#include "actors/jetstream/cold/cold_setup.hpp"
#include "actors/workers/work_lane.hpp"
#include "config/cold_options.hpp"
#include "storage/cold/cold_object.hpp"

namespace troupe::jetstream {

/// Returns the folder of a stream's objects. `stream_meta::id` is the same on all replicas, and
/// stays through scaling, moves, and the adoption of a restored or single stream.
inline std::string cold_prefix_of(std::uint64_t stream_id) {
  return std::format("{:016x}", stream_id);
}

/// The objects that a stream knows.
struct known_objects {
  std::map<std::string, std::uint64_t> rows{}; // with their sizes
  std::set<std::string> orders{};

  bool has(const std::string& name) const { return rows.contains(name) || orders.contains(name); }
};

struct cold_inquiry {
  std::string drop; // an object whose messages are to be given up; empty: none
  std::function<void(result<known_objects>)> reply;
};

/// Brings the requests of `troupe cold` to the streams that this node leads. Each looks once a
/// second.
class cold_inquiries {
public:
  /// Replaces the stream's waiting inquiry.
  void post(std::uint64_t stream_id, cold_inquiry inquiry) {
    const std::lock_guard lock(mutex_);
    waiting_[stream_id] = std::move(inquiry);
  }
  std::optional<cold_inquiry> take(std::uint64_t stream_id) {
    const std::lock_guard lock(mutex_);
    auto found = waiting_.extract(stream_id);
    return found ? std::optional(std::move(found.mapped())) : std::nullopt;
  }

private:
  std::mutex mutex_;
  std::map<std::uint64_t, cold_inquiry> waiting_;
};

struct cold_tools {
  static constexpr unsigned max_uploads = 4;

  static result<std::shared_ptr<cold_tools>> open(const config::cold_options& options,
                                                  cold_setup setup);
  /// Cancels the requests, and waits for the threads.
  void stop();

  /// Returns the bytes that an account may have in the store, -1 for any number; nothing if it may
  /// not use the store.
  std::optional<std::int64_t> share_of(const std::string& account) const;
  observe::cold_snapshot snapshot() const;

  config::cold_options options;
  cold_setup setup; // with the sizes that fit into `memory`
  cold_board board;
  cold_claims claims;
  cold_inquiries inquiries;
  std::shared_ptr<storage::blob_store> store;
  std::shared_ptr<storage::range_cache> cache;
  /// Counts the uploads that hold an object in memory.
  std::shared_ptr<std::atomic<unsigned>> uploads = std::make_shared<std::atomic<unsigned>>(0);
  work_lane readers{"cold-read"}, builders{"cold-build"}, writers{"cold-write"},
      watchers{"cold-claim"};
};

/// Returns the way of a stream's store to its objects. It reports bad ones on the board.
std::shared_ptr<const storage::cold_access>
cold_access_for(const std::shared_ptr<cold_tools>& tools, const job_owner& stream);

} // namespace troupe::jetstream
