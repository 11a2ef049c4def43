#include "storage/import/go_assignments.hpp"

#include "protocol/compress/s2.hpp"
#include "protocol/compress/s2_block.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/reader.hpp"
#include "storage/bytes.hpp"
#include "storage/import/go_folder.hpp"
#include "storage/import/go_format.hpp"
#include "storage/import/highway_hash.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view meta_group_name = "_meta_";
constexpr size_t max_assignments_bytes = size_t{1} << 30, max_assignment_bytes = size_t{64} << 20;

enum class meta_op : uint8_t {
  assign_stream = 0,
  assign_consumer = 1,
  remove_stream = 2,
  remove_consumer = 3,
  assign_compressed_consumer = 9,
};

error damaged_meta_group() {
  return {errc::malformed, "it is damaged, encrypted or has an unknown version"};
}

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

go_assignment& assign_stream(simdjson::dom::element stream, go_assignments& to) {
  go_assignment& assigned = to[assigned_stream(stream, "/stream/name")];
  const bool is_in_memory = assigned_text(stream, "/stream/storage") == "memory";
  assigned.storage = is_in_memory ? go_storage::memory : go_storage::file;
  const auto created = parse_api_time(assigned_text(stream, "/created"));
  assigned.created = created ? created->unix_ns() : 0;
  return assigned;
}

void assign_consumer(simdjson::dom::element consumer, go_assignment& to) {
  if (assigned_text(consumer, "/consumer/durable_name").empty()) return;
  bool flag = false;
  const bool is_in_memory =
      consumer.at_pointer("/consumer/mem_storage").get(flag) == simdjson::SUCCESS && flag;
  to.consumers[assigned_text(consumer, "/name")] =
      is_in_memory ? go_storage::memory : go_storage::file;
}

/// The other operations, such as the update of a stream, change neither a name nor a storage.
result<void> apply_meta_op(meta_op op, std::string_view data, go_assignments& to) {
  if (op > meta_op::remove_consumer && op != meta_op::assign_compressed_consumer) return {};
  const result<std::string> json = op == meta_op::assign_compressed_consumer
                                       ? read_s2(data, max_assignment_bytes)
                                       : result<std::string>{std::string{data}};
  if (!json) return damaged_meta_group();
  json_reader reader;
  const auto object = reader.read(*json);
  if (!object) return damaged_meta_group();
  if (op == meta_op::assign_stream) {
    assign_stream(*object, to);
  } else if (op == meta_op::remove_stream) {
    to.erase(assigned_stream(*object, "/stream/name"));
  } else if (const auto stream = to.find(assigned_stream(*object, "/stream")); stream != to.end()) {
    if (op != meta_op::remove_consumer) assign_consumer(*object, stream->second);
    else stream->second.consumers.erase(assigned_text(*object, "/name"));
  }
  return {};
}

/// Returns the index of the last log record that the newest snapshot includes.
result<uint64_t> apply_newest_snapshot(file_system& files, const std::string& folder,
                                       go_assignments& to) {
  const auto entries = files.list(folder);
  if (!entries) return entries.error();
  uint64_t newest = 0;
  std::string data;
  for (const directory_entry& entry : *entries) {
    if (entry.name.ends_with(".tmp")) continue;
    const auto bytes = read_file(files, folder + "/" + entry.name);
    if (!bytes) return bytes.error();
    format::byte_reader whole{*bytes};
    format::byte_reader in{whole.bytes(bytes->size() - sizeof(uint64_t))};
    if (highway_hash(highway_key_of(meta_group_name), in.rest()) != whole.fixed<uint64_t>())
      return damaged_meta_group();
    in.fixed<uint64_t>(); // the term
    const auto index = in.fixed<uint64_t>();
    in.bytes(in.fixed<uint32_t>()); // the peers
    if (!in.ok()) return damaged_meta_group();
    if (index <= newest) continue;
    newest = index;
    data = in.rest();
  }
  if (auto done = apply_go_snapshot(data, to); !done) return done.error();
  return newest;
}

} // namespace

result<void> apply_go_snapshot(std::string_view data, go_assignments& to) {
  if (data.empty()) return {};
  const auto size = format::take_number(data);
  if (!size || *size > max_assignments_bytes) return damaged_meta_group();
  std::string json(*size + s2_block_slack, '\0');
  if (!decode_s2_block(data, json.data(), *size)) return damaged_meta_group();
  json.resize(*size);
  json_reader reader;
  const auto document = reader.read(json);
  simdjson::dom::array streams;
  if (!document || document->get(streams) != simdjson::SUCCESS) return damaged_meta_group();
  for (const simdjson::dom::element stream : streams) {
    go_assignment& assigned = assign_stream(stream, to);
    simdjson::dom::array consumers;
    if (stream["Consumers"].get(consumers) != simdjson::SUCCESS) continue;
    for (const simdjson::dom::element consumer : consumers)
      assign_consumer(consumer, assigned);
  }
  return {};
}

result<void> apply_go_log_record(std::string_view record, go_assignments& to) {
  constexpr size_t head_bytes = 40; // the leader, terms and indexes
  constexpr uint8_t normal_entry = 0;
  format::byte_reader in{record};
  in.bytes(head_bytes);
  for (auto count = in.fixed<uint16_t>(); count > 0 && in.ok(); --count) {
    format::byte_reader entry{in.bytes(in.fixed<uint32_t>())};
    const auto type = entry.fixed<uint8_t>();
    const auto op = static_cast<meta_op>(entry.fixed<uint8_t>());
    if (!entry.ok() || type != normal_entry) continue;
    if (auto done = apply_meta_op(op, entry.rest(), to); !done) return done;
  }
  return in.ok() ? result<void>{} : damaged_meta_group();
}

result<go_assignments> read_go_assignments(file_system& files, const std::string& folder) {
  go_assignments found;
  const auto included = apply_newest_snapshot(files, folder + "/snapshots", found);
  if (!included) return included.error();
  const auto blocks = list_go_blocks(files, folder + "/msgs");
  if (!blocks) return blocks.error();
  bool is_whole = true;
  const auto apply = [&](const message_view& record, bool is_removed) {
    if (is_removed || value(record.sequence) <= *included) return;
    if (!apply_go_log_record(record.body, found)) is_whole = false;
  };
  for (const auto& [number, path] : *blocks) {
    const auto bytes = read_file(files, path);
    if (!bytes) return bytes.error();
    if (!read_go_block(*bytes, meta_group_name, number, apply) || !is_whole)
      return damaged_meta_group();
  }
  return found;
}

} // namespace troupe::storage
