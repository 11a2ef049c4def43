// The file `claims` of a store: the `claim_state` of a single node. In a cluster it only has what
// the catalog is yet to get: the state from before the node joined, and the prefixes of failed
// restores.
//
// Any thread. Changes wait for the disk, and are durable when they return.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "actors/jetstream/cold/claim_state.hpp"
#include "storage/store_directory.hpp"

namespace troupe::jetstream {

class claim_file {
public:
  /// Reads the file, and keeps the prefixes of the store's streams. A damaged file counts as empty.
  static result<std::shared_ptr<claim_file>> open(std::shared_ptr<storage::file_system> files,
                                                  const storage::store_directory& store);

  /// Returns the state without waiting.
  claim_state_ptr state() const;
  /// Errors: those of claim_state::check(), and of the disk.
  result<void> apply(const claim_edit& edit);
  /// Drops what the catalog has got.
  result<void> forget(const claim_state& sent);

private:
  result<void> change(const std::function<result<void>(claim_state&)>& edit);

  std::shared_ptr<storage::file_system> files_;
  std::string path_;
  std::mutex writing_;
  mutable std::mutex mutex_; // of state_
  claim_state_ptr state_ = std::make_shared<const claim_state>();
};

} // namespace troupe::jetstream
