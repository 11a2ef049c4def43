#include "actors/jetstream/manager/low_store.hpp"

#include <utility>

#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/session/link_census.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/log/log_directory.hpp"

namespace troupe::jetstream {

result<std::optional<low_store>> find_low_store(const config::server_options& options,
                                                const storage_setup& setup) {
  const std::optional<low_store> none;
  const auto place = find_store_place(options.store_dir);
  if (!place || !can_replicate(options)) return none;
  storage::posix_file_system posix;
  storage::file_system& disk = setup.disk ? *setup.disk : posix;
  const std::string path = place->path + "/troupe";
  const auto bytes = storage::read_file(disk, path + "/store.meta");
  if (!bytes) return none;
  const auto meta = storage::decode_store_meta(*bytes);
  if (!meta || meta->identity.domain == 0 || meta->identity.level >= floor_level) return none;
  if (disk.open(path + node_storage::removed_file)) return none; // it will serve no stream
  auto lock = disk.lock(path + "/lock");
  if (!lock)
    return error{lock.error().code, "JetStream: " + lock.error().context + advice_on_owner(*place)};
  low_store out{path, meta->identity, {}, std::move(*lock)};
  if (auto all = storage::log_directory(disk, {path + "/log", {}}).read_members())
    out.members = (*all)[raft::meta_group];
  return std::optional(std::move(out));
}

} // namespace troupe::jetstream
