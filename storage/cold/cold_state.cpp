#include "storage/cold/cold_state.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "storage/cold/blob_store.hpp"
#include "storage/cold/object_format.hpp"

namespace troupe::storage {

bool is_cold_state(const cold_record& state) {
  uint64_t number = 0;
  stream_seq end{};
  std::set<std::string_view> names;
  for (const cold_change& change : state.changes) {
    if (const auto* const order = std::get_if<cold_order>(&change)) {
      if (!is_blob_name(order->name) || order->stage > cold_stage::deleted) return false;
      continue;
    }
    const auto* const stored = std::get_if<cold_stored>(&change);
    if (stored == nullptr || !is_sound(stored->row) || stored->row.number <= number
        || stored->row.first < end || !names.insert(stored->row.name).second)
      return false;
    number = stored->row.number;
    end = stored->row.end;
  }
  return number <= state.last_row && end <= state.boundary && state.boundary < format::max_sequence;
}

result<std::vector<cold_list_id>> missing_cold_lists(const stream_files& files,
                                                     const cold_record& state) {
  const auto entries = files.system->list(files.directory);
  if (!entries) return entries.error();
  std::set<std::string> paths;
  for (const directory_entry& entry : *entries)
    paths.insert(files.directory + "/" + entry.name);
  std::vector<cold_list_id> missing;
  for (const cold_change& change : state.changes)
    if (const auto* const stored = std::get_if<cold_stored>(&change);
        stored != nullptr && !paths.contains(files.list_path(stored->row.salt)))
      missing.push_back({stored->row.number, stored->row.salt});
  return missing;
}

result<void> install_cold_state(const stream_files& files, cold_record state) {
  if (!is_cold_state(state)) return error{errc::malformed, "a list of cold objects is malformed"};
  // A start takes a first record above 1 although no segment states it.
  state.number = std::max<uint64_t>(state.number, 2);
  return replace_file(*files.system, files.cold_log_path(),
                      cold_log_header() + encode_cold_record(state, files.key.get()));
}

} // namespace troupe::storage
