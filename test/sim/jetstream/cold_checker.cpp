#include "test/sim/jetstream/cold_checker.hpp"

#include <functional>
#include <set>

#include "storage/cold/cold_log.hpp"
#include "storage/cold/object_format.hpp"
#include "test/storage/faulty_file_system.hpp"

namespace troupe::test {
namespace {

using cold_log_visitor = std::function<std::string(const storage::cold_content&)>;

/// Returns the first violation that the visitor finds in a replica's file.
std::string visit_cold_logs(cluster_simulation& world, const cold_log_visitor& visit) {
  for (simulated_host& host : world.hosts)
    for (const std::string& path : host.disk.files().paths()) {
      if (!path.contains("/streams/") || !path.ends_with("/cold.log")) continue;
      const auto bytes = storage::read_file(host.disk.files(), path);
      const auto content =
          bytes ? storage::decode_cold_log(*bytes, {0, storage::format::max_sequence}, nullptr)
                : bytes.error();
      const std::string why = content ? visit(*content) : content.error().context;
      if (!why.empty()) return host_of_node(host.node) + ": " + why;
    }
  return {};
}

bool is_object_of(const storage::cold_row& row, std::string_view bytes) {
  if (bytes.size() != row.size) return false;
  const auto table =
      storage::chunk_table::of(row, bytes.substr(row.index_offset, cold_directory_bytes(row)));
  if (!table) return false;
  const size_t begin = table->offset(0), end = table->offset(table->chunks());
  return table->has(0, table->chunks(), bytes.substr(begin, end - begin));
}

std::string find_object_outside(const std::set<std::string>& names,
                                const simulated_cold_store& cold) {
  for (const auto& [name, bytes] : cold.objects)
    if (name.ends_with(".seg") && !names.contains(name)) return name;
  return {};
}

} // namespace

std::string find_unused_object(cluster_simulation& world, const simulated_cold_store& cold) {
  std::set<std::string> names;
  const std::string why = visit_cold_logs(world, [&](const storage::cold_content& content) {
    for (const auto& [number, state] : content.rows)
      names.insert(state.row.name);
    return std::string();
  });
  const std::string name = find_object_outside(names, cold);
  return name.empty() ? why : "an object without a row stays: " + name;
}

std::string check_objects(cluster_simulation& world, const simulated_cold_store& cold) {
  return visit_cold_logs(world, [&](const storage::cold_content& content) -> std::string {
    std::set<std::string> names;
    for (const auto& [number, state] : content.rows) {
      const auto object = cold.objects.find(state.row.name);
      if (object == cold.objects.end() || !is_object_of(state.row, object->second))
        return "a row lacks its object " + state.row.name;
      names.insert(state.row.name);
    }
    for (const auto& [name, order] : content.orders)
      names.insert(name);
    const std::string name = find_object_outside(names, cold);
    return name.empty() ? name : "a replica does not know the object " + name;
  });
}

} // namespace troupe::test
