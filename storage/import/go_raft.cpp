#include "storage/import/go_raft.hpp"

#include "protocol/compress/s2_block.hpp"
#include "storage/bytes.hpp"
#include "storage/import/go_folder.hpp"
#include "storage/import/go_format.hpp"
#include "storage/import/highway_hash.hpp"

namespace troupe::storage {
namespace {

error damaged_go_group() {
  return {errc::malformed, "it is damaged, encrypted or has an unknown version"};
}

/// Returns the index of the last log record that the snapshot includes.
result<uint64_t> visit_newest_snapshot(file_system& files, const std::string& folder,
                                       std::string_view group, const go_entry_visitor& visit) {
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
    if (highway_hash(highway_key_of(group), in.rest()) != whole.fixed<uint64_t>())
      return damaged_go_group();
    in.fixed<uint64_t>(); // the term
    const auto index = in.fixed<uint64_t>();
    in.bytes(in.fixed<uint32_t>()); // the peers
    if (!in.ok()) return damaged_go_group();
    if (index <= newest) continue;
    newest = index;
    data = in.rest();
  }
  if (!data.empty() && !visit(go_op::snapshot, data)) return damaged_go_group();
  return newest;
}

} // namespace

bool read_go_log_record(std::string_view record, const go_entry_visitor& visit) {
  constexpr uint8_t normal_entry = 0, old_snapshot_entry = 1, snapshot_entry = 6;
  format::byte_reader in{record};
  in.bytes(40); // the leader, terms and indexes
  for (auto count = in.fixed<uint16_t>(); count > 0 && in.ok(); --count) {
    format::byte_reader entry{in.bytes(in.fixed<uint32_t>())};
    const auto type = entry.fixed<uint8_t>();
    const bool is_snapshot = type == old_snapshot_entry || type == snapshot_entry;
    if (entry.rest().empty() || (type != normal_entry && !is_snapshot)) continue;
    const go_op op = is_snapshot ? go_op::snapshot : go_op{entry.fixed<uint8_t>()};
    if (!visit(op, entry.rest())) return false;
  }
  return in.ok();
}

result<void> read_go_group(file_system& files, const std::string& folder,
                           const go_entry_visitor& visit) {
  const std::string group = folder.substr(folder.rfind('/') + 1);
  const auto included = visit_newest_snapshot(files, folder + "/snapshots", group, visit);
  if (!included) return included.error();
  const auto blocks = list_go_blocks(files, folder + "/msgs");
  if (!blocks) return blocks.error();
  bool is_whole = true;
  const auto take = [&](const message_view& record, bool is_removed) {
    if (is_removed || value(record.sequence) <= *included) return;
    is_whole = is_whole && read_go_log_record(record.body, visit);
  };
  for (const auto& [number, path] : *blocks) {
    const auto bytes = read_file(files, path);
    if (!bytes) return bytes.error();
    if (!read_go_block(*bytes, group, number, take) || !is_whole) return damaged_go_group();
  }
  return {};
}

std::optional<std::string> expand_go_entry(std::string_view data, size_t max_bytes) {
  const auto size = format::take_number(data);
  if (!size || *size > max_bytes) return std::nullopt;
  std::string plain(*size + s2_block_slack, '\0');
  if (!decode_s2_block(data, plain.data(), *size)) return std::nullopt;
  plain.resize(*size);
  return plain;
}

} // namespace troupe::storage
