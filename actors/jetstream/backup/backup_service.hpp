// Admits snapshots and restores, runs each on a thread of its own, and starts restored streams.
//
// Thread: the manager's.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/backup/restore_receiver.hpp"
#include "actors/jetstream/manager/stream_supervisor.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe::jetstream {

class backup_service {
public:
  /// `on_received` is called on a transfer's thread, and leads to `complete`.
  backup_service(const manager_parts& parts, stream_supervisor& supervisor,
                 std::function<void(restore_job_ptr)> on_received);

  /// Nothing: the transfer is admitted, and answers the request.
  std::optional<api_error> snapshot(const api_request_ptr& request, account_entry& of,
                                    std::string_view name);
  std::optional<api_error> restore(const api_request_ptr& request, account_entry& of,
                                   std::string_view name);
  /// Starts the restored stream or removes its files, and answers the last chunk. In a cluster that
  /// answer waits for the catalog, by which all nodes find the stream, and for its replicas.
  void complete(const restore_job_ptr& job);
  /// The catalog has changed that stream.
  void on_assigned(const std::string& account, const std::string& name);
  /// Call it now and then while `has_unanswered`.
  void check_unanswered();
  bool has_unanswered() const { return !unlisted_.empty(); }
  /// The catalog adopts no stream from a server that is being removed, so its restores fail.
  void set_departing(bool is_departing);
  /// Breaks off all transfers and waits for their threads. Each open restore ends with an error.
  void stop();

private:
  static constexpr std::size_t most_transfers = 32, most_transfers_per_account = 8;

  /// It runs here, and its restore is not answered yet.
  struct restored_stream {
    restore_job_ptr job;
    stream_info_ptr info;
    bool was_adopted = false, is_check_due = false;
  };
  using restored_ptr = std::shared_ptr<restored_stream>;

  transfer make_transfer(const api_request_ptr& request, std::string_view stream) const;
  /// A transfer counts while the result lives. nullptr: too many are under way.
  std::shared_ptr<void> admit(const account_entry& of);
  bool run(std::shared_ptr<void> admission, lane_job job);
  bool is_in_domain() const;
  void receive(const restore_job_ptr& job, const std::shared_ptr<void>& admission);
  /// Starts the stream, or removes its files if the job has a failure. `info` is nullptr then.
  void end_restore(const restore_job_ptr& job, std::function<void(stream_info_ptr)> then);
  void check(const restored_ptr& restored);
  void check_settled(const restored_ptr& restored);
  void answer_once(const restored_ptr& restored, std::optional<api_error> failure);
  static void answer(const restore_job& job, const stream_info_ptr& info);

  const manager_parts& parts_;
  stream_catalog& catalog_;
  stream_supervisor& supervisor_;
  std::function<void(restore_job_ptr)> on_received_;
  std::multimap<std::string, std::weak_ptr<void>> running_; // by account; expired when over
  std::vector<restore_job_ptr> receiving_;
  std::vector<restored_ptr> unlisted_;
  bool is_departing_ = false, is_stopped_ = false;
  std::size_t fibers_ = 0; // transfers on a `machine_port`, where no job of a lane may wait
  work_lane lane_{"transfer"};
};

} // namespace troupe::jetstream
