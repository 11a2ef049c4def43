// The directories, threads and counters that all links of a node use.
//
// Any thread. Supervisors and links share it and let go of it when they exit; the last one thereby
// ends the directories.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "actors/links/directory_messages.hpp"
#include "actors/links/link_workers.hpp"

namespace troupe::links {

class link_environment {
public:
  /// `directories` and `counters` are by reactor. `workers` outlive all actors.
  link_environment(driver_pool& reactors, std::vector<directory_handle> directories,
                   std::shared_ptr<routing::account_directory> accounts,
                   std::vector<std::shared_ptr<observe::reactor_counters>> counters,
                   link_workers& workers);
  ~link_environment();
  link_environment(const link_environment&) = delete;
  link_environment& operator=(const link_environment&) = delete;

  const std::vector<directory_handle>& directories() const { return directories_; }
  reactor_index reactor_of(std::string_view account) const {
    return accounts_->reactor_of(account);
  }
  observe::reactor_counters& counters(reactor_index of) const { return *counters_[of]; }
  link_workers& workers() const { return workers_; }

  driver_pool& reactors() const { return reactors_; }
  link_gauges_ptr make_gauges();

private:
  driver_pool& reactors_;
  const std::vector<directory_handle> directories_;
  const std::shared_ptr<routing::account_directory> accounts_;
  const std::vector<std::shared_ptr<observe::reactor_counters>> counters_;
  link_workers& workers_;
  std::atomic<uint64_t> numbers_{0};
};
using link_environment_ptr = std::shared_ptr<link_environment>;

} // namespace troupe::links
