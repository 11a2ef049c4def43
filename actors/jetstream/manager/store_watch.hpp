// Keeps track of what the store does not serve: lost messages, damaged logs, streams that have
// started empty, are in the quarantine or stored twice, and streams of nats-server that were not
// imported. The files are the truth, so a problem outlasts a restart and ends when the operator
// removes its file.
//
// Any thread unless noted. Files are read and written on a thread of its own, which a sound store
// never starts: neither a reactor nor a page waits for a failing disk.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/observe/store_snapshot.hpp"
#include "actors/workers/work_lane.hpp"
#include "storage/sequence_range.hpp"
#include "storage/store_directory.hpp"

namespace troupe::jetstream {

class store_watch : public std::enable_shared_from_this<store_watch> {
public:
  /// Reads the quarantine and the reports of earlier runs. Waits for the disk.
  store_watch(std::shared_ptr<storage::file_system> disk, const storage::store_directory& store);

  /// For `store_options::on_lost` of the stream that is stored in `directory`. An empty range tells
  /// of damage to its consumer log.
  std::function<void(storage::sequence_range)> listener(const storage::stream_meta& meta,
                                                        const std::string& directory);
  /// Holds until that folder is gone.
  void add_stored_twice(const storage::stream_meta& unserved, const std::string& directory);
  /// The store has lost the only replica of that stream. Waits for the disk.
  result<void> add_empty_start(const storage::stream_meta& meta, const std::string& directory);
  /// A stream or a file of the node's log has moved there.
  void on_quarantined();
  /// Holds until nats-server's folder is gone.
  void set_unimported(observe::unimported_streams streams);

  std::shared_ptr<const observe::store_snapshot> latest() const;
  /// Looks again whether the problems are still there, and waits briefly for that. Not on a
  /// reactor.
  std::shared_ptr<const observe::store_snapshot> refreshed();
  /// After the last stream has ended: writes the outstanding reports. Waits for the disk.
  void close();

private:
  struct watched_stream {
    std::string account, name;
    std::vector<storage::sequence_range> unreported;
    bool has_damaged_consumers = false, has_started_empty = false;
  };
  using by_directory = std::map<std::string, watched_stream>;

  void add_loss(const std::string& directory, const watched_stream& stream,
                storage::sequence_range range);
  void schedule_refresh();
  void refresh();
  /// Both return false if they need not look at the stream again.
  bool refresh_losses(const std::string& directory, watched_stream& stream,
                      std::vector<observe::stream_loss>& losses);
  bool refresh_file(observe::stream_path file, bool& exists,
                    std::vector<observe::stream_path>& existing);
  void refresh_quarantine();

  const std::shared_ptr<storage::file_system> disk_;
  const std::string quarantine_;

  // Only `refresh` uses these.
  by_directory watched_;
  std::map<std::string, std::vector<storage::sequence_range>> reported_; // as last read
  std::vector<std::string> quarantined_, damaged_log_;
  std::vector<observe::stream_path> stored_twice_;

  mutable std::mutex mutex_; // of what follows
  std::condition_variable refresh_done_;
  by_directory found_;                            // since the last refresh began
  std::vector<observe::stream_path> found_twice_; // likewise
  observe::unimported_streams unimported_;
  std::shared_ptr<const observe::store_snapshot> latest_;
  std::uint64_t scheduled_ = 0, begun_ = 0, done_ = 0; // numbers of refreshes
  bool is_sound_ = false;                              // the last refresh left nothing to watch

  work_lane lane_{"store-watch"}; // last: its job uses the rest
};

} // namespace troupe::jetstream
