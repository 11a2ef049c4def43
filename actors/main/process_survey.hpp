// What the operating system and the process know about a node's problems.
#pragma once

#include <future>
#include <mutex>
#include <string>
#include <vector>

#include "actors/main/backup_watch.hpp"
#include "actors/workers/work_lane.hpp"
#include "config/options.hpp"
#include "http/monitor_source.hpp"

namespace troupe {

/// Reads the certificate files of all listeners and remotes. Call it when the options take effect:
/// a file that is renewed later is not in use before the next reload.
std::vector<http::certificate_facts> read_certificates(const config::server_options& options);

/// Asks the store's disk in a lane, since the pages have to answer while it hangs. Any thread.
class process_survey {
public:
  /// Returns all facts but the certificates. If the disk takes over a second, its figures are the
  /// last known ones. `store_directory` is empty without JetStream.
  http::process_facts take(const std::string& store_directory);
  backup_watch& backups() { return backups_; }

private:
  http::process_facts disk_facts(const std::string& store_directory);

  std::mutex mutex_; // of the next two
  std::future<result<http::process_facts>> probe_;
  http::process_facts latest_;
  backup_watch backups_;
  work_lane lane_{"disk-probe"};
};

} // namespace troupe
