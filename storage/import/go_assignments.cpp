#include "storage/import/go_assignments.hpp"

#include <algorithm>

#include "protocol/compress/s2.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/reader.hpp"

namespace troupe::storage {
namespace {

constexpr size_t max_assignments_bytes = size_t{1} << 30, max_assignment_bytes = size_t{64} << 20;

/// Empty if there is no text at `pointer`.
std::string assigned_text(simdjson::dom::element object, std::string_view pointer) {
  std::string_view text;
  return object.at_pointer(pointer).get(text) == simdjson::SUCCESS ? std::string{text} : "";
}

go_assignments::key_type assigned_stream(simdjson::dom::element object, std::string_view name_at) {
  const std::string exporter = assigned_text(object, "/client/svc");
  return {exporter.empty() ? assigned_text(object, "/client/acc") : exporter,
          assigned_text(object, name_at)};
}

std::set<std::string> changed_go_fields(std::string_view one, std::string_view other) {
  std::set<std::pair<std::string, std::string>> unpaired;
  for (const std::string_view json : {one, other}) {
    json_reader reader;
    const auto document = reader.read(json);
    simdjson::dom::object fields;
    if (!document || document->get(fields) != simdjson::SUCCESS) return {};
    for (const auto field : fields)
      if (const auto [at, is_new] = unpaired.emplace(field.key, simdjson::minify(field.value));
          !is_new)
        unpaired.erase(at);
  }
  std::set<std::string> names;
  for (const auto& field : unpaired)
    names.insert(field.first);
  return names;
}

void read_placement(simdjson::dom::element object, std::string_view config_key, go_placement& to) {
  to.group = assigned_text(object, "/group/name");
  to.peers.clear();
  if (simdjson::dom::array peers; object.at_pointer("/group/peers").get(peers) == simdjson::SUCCESS)
    for (const simdjson::dom::element peer : peers)
      to.peers.insert(simdjson::minify(peer));
  simdjson::dom::element config;
  if (object[config_key].get(config) != simdjson::SUCCESS) return;
  const std::string former = std::exchange(to.config, simdjson::minify(config));
  if (!former.empty()) to.updated.merge(changed_go_fields(former, to.config));
}

go_assignment& assign_stream(simdjson::dom::element stream, go_assignments& to) {
  go_assignment& assigned = to[assigned_stream(stream, "/stream/name")];
  read_placement(stream, "stream", assigned.stream);
  const bool is_in_memory = assigned_text(stream, "/stream/storage") == "memory";
  assigned.stream.storage = is_in_memory ? go_storage::memory : go_storage::file;
  const auto created = parse_api_time(assigned_text(stream, "/created"));
  assigned.created = created ? created->unix_ns() : 0;
  return assigned;
}

void assign_consumer(simdjson::dom::element consumer, go_assignment& to) {
  go_placement& placed = to.consumers[assigned_text(consumer, "/name")];
  read_placement(consumer, "consumer", placed);
  placed.is_durable = !assigned_text(consumer, "/consumer/durable_name").empty();
  bool flag = false;
  const bool is_in_memory =
      consumer.at_pointer("/consumer/mem_storage").get(flag) == simdjson::SUCCESS && flag;
  placed.storage = is_in_memory ? go_storage::memory : go_storage::file;
}

bool apply_go_snapshot(std::string_view data, go_assignments& to) {
  const auto json = expand_go_entry(data, max_assignments_bytes);
  if (!json) return false;
  json_reader reader;
  const auto document = reader.read(*json);
  simdjson::dom::array streams;
  if (!document || document->get(streams) != simdjson::SUCCESS) return false;
  to.clear();
  for (const simdjson::dom::element stream : streams) {
    go_assignment& assigned = assign_stream(stream, to);
    simdjson::dom::array consumers;
    if (stream["Consumers"].get(consumers) != simdjson::SUCCESS) continue;
    for (const simdjson::dom::element consumer : consumers)
      assign_consumer(consumer, assigned);
  }
  return true;
}

} // namespace

bool lacks_update(const go_placement& placed, std::string_view json) {
  // A server adds defaults, so the other fields may differ.
  return std::ranges::any_of(changed_go_fields(placed.config, json), [&](const std::string& name) {
    return placed.updated.contains(name);
  });
}

bool apply_go_meta_entry(go_op op, std::string_view data, go_assignments& to) {
  if (op == go_op::snapshot) return apply_go_snapshot(data, to);
  const bool is_compressed = op == go_op::assign_compressed_consumer;
  if (op > go_op::remove_consumer && op != go_op::update_stream && !is_compressed) return true;
  const result<std::string> json =
      is_compressed ? read_s2(data, max_assignment_bytes) : result<std::string>{std::string{data}};
  if (!json) return false;
  json_reader reader;
  const auto object = reader.read(*json);
  if (!object) return false;
  if (op == go_op::assign_stream) {
    assign_stream(*object, to);
    return true;
  }
  const bool is_of_stream = op == go_op::remove_stream || op == go_op::update_stream;
  const auto stream = to.find(assigned_stream(*object, is_of_stream ? "/stream/name" : "/stream"));
  if (stream == to.end()) return true;
  go_assignment& assigned = stream->second;
  if (op == go_op::remove_stream) to.erase(stream);
  else if (op == go_op::update_stream) read_placement(*object, "stream", assigned.stream);
  else if (op == go_op::remove_consumer) assigned.consumers.erase(assigned_text(*object, "/name"));
  else assign_consumer(*object, assigned);
  return true;
}

result<go_assignments> read_go_assignments(file_system& files, const std::string& folder) {
  go_assignments found;
  const auto done = read_go_group(files, folder, [&](go_op op, std::string_view data) {
    return apply_go_meta_entry(op, data, found);
  });
  if (!done) return done.error();
  return found;
}

} // namespace troupe::storage
