// Lists the stream folders whose files a job is about to open again, or is opening.
//
// Opening recovers a folder: it removes unknown files and cuts torn ends. Such a job outlives a
// stream's actor that fails, and would then damage the files of the next actor. The manager
// therefore waits for the job before it touches the folder.
//
// Thread: any.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "actors/reactor/machine_port.hpp"

namespace troupe::jetstream {

class open_reopenings : public std::enable_shared_from_this<open_reopenings> {
public:
  /// Lists the folder for as long as the result exists. The job holds it.
  std::shared_ptr<const void> add(const std::string& folder) {
    std::unique_lock lock(mutex_);
    const auto at = folders_.insert(folder);
    lock.unlock();
    return {this, [self = shared_from_this(), at](const void*) {
              const std::lock_guard held(self->mutex_);
              self->folders_.erase(at);
              self->has_ended_.notify_all();
            }};
  }

  /// Blocks until each job of the folder has run, or was dropped.
  void await(const std::string& folder) {
    const auto is_done = [&] { return !folders_.contains(folder); };
    yield_until(is_done);
    std::unique_lock lock(mutex_);
    has_ended_.wait(lock, is_done);
  }

private:
  std::mutex mutex_;
  std::condition_variable has_ended_;
  std::multiset<std::string> folders_;
};

} // namespace troupe::jetstream
