// Where a node keeps its store, with and without `store_dir`.
#pragma once

#include <string>

#include "protocol/result.hpp"

namespace troupe::jetstream {

struct store_place {
  std::string path;             // has the role of `store_dir`
  std::string nats_server_path; // where nats-server would keep its streams
  bool is_temporary = false;    // a reboot, or the end of the service or container, may empty it
};

/// Returns `store_dir` if that is set, and otherwise the place that already has a store: either
/// $STATE_DIRECTORY, which systemd and the image set, or nats-server's default in the folder for
/// temporary files. A new store goes to the first, unless the second has files or is on a volume,
/// or the first is not writable. Two stores are an error, unless the second is on a volume.
/// Waits for the disk.
result<store_place> find_store_place(const std::string& store_dir);

/// Returns a remedy to append to an error, if another user's folder keeps this process from the
/// store. Otherwise returns an empty text.
std::string advice_on_owner(const store_place& place);

} // namespace troupe::jetstream
