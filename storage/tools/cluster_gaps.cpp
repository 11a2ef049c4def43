#include "storage/tools/cluster_gaps.hpp"

#include <cstdint>

#include "protocol/client/go_quote.hpp"
#include "storage/consumer_log.hpp"
#include "storage/tools/dry_run_file_system.hpp"

namespace troupe::storage {
namespace {

std::string gap_text(go_storage storage) {
  return storage == go_storage::memory
             ? " was kept in memory, so no import takes it"
             : " is still missing: import the store of a server that has it";
}

} // namespace

result<std::vector<std::string>> find_cluster_gaps(const go_assignments& cluster,
                                                   file_system& files, const store_directory& store,
                                                   const streams_by_name& streams) {
  dry_run_file_system unchanged{files};
  std::vector<std::string> gaps;
  for (const auto& [key, assigned] : cluster) {
    const std::string label = key.first + " > " + key.second + ": ";
    const auto found = streams.find(key);
    if (found == streams.end() || assigned.stream.storage == go_storage::memory) {
      gaps.push_back(label + "the stream" + gap_text(assigned.stream.storage));
      continue;
    }
    const stream_meta& meta = found->second;
    const auto log =
        consumer_log::open(unchanged, store.directory_of(meta.id), stream_seq{INT64_MAX}, meta.key);
    if (!log) return log.error();
    auto missing = assigned.consumers;
    for (const stored_consumer& consumer : (*log)->take_consumers())
      missing.erase(consumer.name);
    for (const auto& [name, placed] : missing)
      if (placed.is_durable)
        gaps.push_back(label + "consumer " + go_quote(name) + gap_text(placed.storage));
  }
  return gaps;
}

} // namespace troupe::storage
