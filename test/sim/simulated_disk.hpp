// The disk of one node. It outlives the node's processes, each of which has a mount of its own: a
// killed process runs on until its actors have ended, and must not reach the files any more.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "storage/files/file_system.hpp"

namespace troupe::storage::test {
class faulty_file_system;
}

namespace troupe::test {

class simulated_disk {
public:
  /// Empty. The seed decides which unsynced writes survive a power cut.
  explicit simulated_disk(uint64_t seed);

  /// For a new process; ends the mount before it.
  std::shared_ptr<storage::file_system> mount();
  /// The process is dead: all its calls fail, and its locks are free. The page cache stays.
  void unmount();
  void cut_power();
  /// Lets so many more calls succeed. The next one fails, a write after a part of its bytes, and
  /// calls `crash`, which has to unmount.
  void crash_after(uint64_t calls, std::function<void()> crash);
  /// Precedes each call of the present process. It may wait or throw.
  void intercept(std::function<void()> hook);
  /// For further faults, and for a look at the files.
  storage::test::faulty_file_system& files() { return *files_; }

private:
  class mounted;
  class open_file;

  std::shared_ptr<storage::test::faulty_file_system> files_;
  std::shared_ptr<mounted> mounted_;
};

} // namespace troupe::test
