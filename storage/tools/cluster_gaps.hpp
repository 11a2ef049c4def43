// Names the streams and durable consumers of a nats-server cluster that a store lacks.
//
// Only reads. Waits for the disk.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/import/go_assignments.hpp"
#include "storage/store_directory.hpp"

namespace troupe::storage {

/// By account and stream.
using streams_by_name = std::map<std::pair<std::string, std::string>, stream_meta>;

/// A line for each. `streams`: all that `store` has now.
result<std::vector<std::string>> find_cluster_gaps(const go_assignments& cluster,
                                                   file_system& files, const store_directory& store,
                                                   const streams_by_name& streams);

} // namespace troupe::storage
