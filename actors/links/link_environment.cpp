#include "actors/links/link_environment.hpp"

#include <caf/send.hpp>

#include <utility>

namespace troupe::links {

link_environment::link_environment(driver_pool& reactors, std::vector<directory_handle> directories,
                                   std::shared_ptr<routing::account_directory> accounts,
                                   std::vector<std::shared_ptr<observe::reactor_counters>> counters,
                                   link_workers& workers)
    : reactors_(reactors), directories_(std::move(directories)), accounts_(std::move(accounts)),
      counters_(std::move(counters)), workers_(workers) {}

link_environment::~link_environment() {
  for (const directory_handle& directory : directories_)
    caf::anon_send_exit(directory, caf::exit_reason::user_shutdown);
}

link_gauges_ptr link_environment::make_gauges() {
  return std::make_shared<link_gauges>(link_number{++numbers_});
}

} // namespace troupe::links
