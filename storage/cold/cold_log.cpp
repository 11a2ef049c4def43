#include "storage/cold/cold_log.hpp"

#include <unordered_map>

#include "protocol/codec/field_codec.hpp"
#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/cold/blob_store.hpp"
#include "storage/cold/object_format.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view cold_log_magic{"TRPCLG\r\n"};
constexpr uint16_t cold_log_format = 1;
constexpr std::string_view cold_log_context = "cold";

class cold_replay {
public:
  /// Returns false if the record contradicts the earlier ones.
  bool add(cold_record record) {
    if (content.number != 0
        && (record.number != content.number + 1 || record.boundary < content.boundary))
      return false;
    content.number = record.number;
    content.boundary = record.boundary;
    content.last_row = record.last_row;
    content.progress = record.progress;
    for (cold_change& change : record.changes)
      if (!std::visit([this](auto& one) { return apply(std::move(one)); }, change)) return false;
    return true;
  }

  cold_content content;

private:
  bool apply(cold_stored change) {
    const cold_row& row = change.row;
    if (!is_sound(row) || row.end > content.boundary || row.number > content.last_row) return false;
    cold_content::row_state& state = content.rows[row.number];
    if (const std::string& old = state.row.name; numbers_.erase(old) > 0)
      content.orders[old] = {old, cold_stage::unused};
    content.orders.erase(row.name);
    numbers_[row.name] = row.number;
    state = {row, {std::move(change.removed)}};
    return true;
  }
  bool apply(cold_removed change) {
    const auto state = content.rows.find(change.number);
    if (state != content.rows.end()) state->second.removals.push_back(std::move(change.removed));
    return state != content.rows.end();
  }
  bool apply(const cold_order& change) {
    if (const auto named = numbers_.extract(change.name)) content.rows.erase(named.mapped());
    if (change.stage == cold_stage::deleted) content.orders.erase(change.name);
    else content.orders[change.name] = change;
    return is_blob_name(change.name) && change.stage <= cold_stage::deleted;
  }

  std::unordered_map<std::string, uint64_t> numbers_; // of the rows, by name
};

struct stored_cold_record {
  cold_record record;
  bool is_plain = false;
};

std::optional<stored_cold_record> take_cold_record(format::byte_reader& in, const data_key* key) {
  const auto sum = in.fixed<uint32_t>();
  const std::string_view body = in.bytes(in.fixed<uint32_t>());
  if (body.empty() || crc32c(body) != sum) return std::nullopt;
  const bool is_plain = body[0] == 0;
  std::string content{body.substr(1)};
  if (!is_plain && (key == nullptr || !key->decrypt_all(content, cold_log_context)))
    return std::nullopt;
  auto record = decode_fields<cold_record>(content);
  if (!record || record->number == 0) return std::nullopt;
  return stored_cold_record{std::move(*record), is_plain};
}

result<void> write_synced(const result<std::shared_ptr<file>>& to, uint64_t offset,
                          std::string_view bytes) {
  if (!to) return to.error();
  if (auto done = write_part(**to, offset, bytes); !done) return done;
  return (*to)->sync_data();
}

} // namespace

std::string cold_log_header() { return format::with_head(cold_log_magic, cold_log_format, {}); }

std::string encode_cold_record(const cold_record& record, const data_key* key) {
  std::string body = static_cast<char>(key != nullptr) + encode_fields(record);
  if (key != nullptr) key->encrypt_from(body, 1, cold_log_context);
  std::string out;
  format::put_fixed(out, crc32c(body));
  format::put_fixed(out, static_cast<uint32_t>(body.size()));
  return out + body;
}

result<cold_content> decode_cold_log(std::string_view bytes, cold_confirmation confirmed,
                                     const data_key* key) {
  const error damaged{errc::io_failed,
                      "the list of cold objects is damaged; `troupe cold recover` builds it anew"};
  format::byte_reader in{bytes};
  const auto header =
      format::body_of(in.bytes(cold_log_header().size()), cold_log_magic, cold_log_format);
  if (!header && header.error().code == errc::unsupported) return header.error();
  cold_replay replay;
  cold_content& content = replay.content;
  while (header) {
    auto next = take_cold_record(in, key);
    if (!next) break;
    // A file is replaced only by confirmed changes, so such a first record always counts.
    const bool is_snapshot = content.number == 0 && next->record.number > 1;
    if (!is_snapshot && content.number >= confirmed.number
        && content.boundary >= confirmed.needed_boundary)
      break;
    if (!replay.add(std::move(next->record))) return damaged;
    content.has_plain_records |= next->is_plain;
    content.file_bytes = bytes.size() - in.rest().size();
    if (content.first_record_bytes == 0) content.first_record_bytes = content.file_bytes;
  }
  if (content.number < confirmed.number) return damaged;
  return std::move(content);
}

result<cold_content> open_cold_log(const stream_files& files, cold_confirmation confirmed) {
  const std::string path = files.cold_log_path();
  const auto bytes = read_file(*files.system, path);
  if (!bytes && bytes.error().code != errc::not_found) return bytes.error();
  auto content = decode_cold_log(bytes ? *bytes : std::string_view{}, confirmed, files.key.get());
  if (!content) return error{content.error().code, path + ": " + content.error().context};
  if (!bytes || content->file_bytes == bytes->size()) return content;
  // Otherwise the next job's statement could confirm a record that was dropped here.
  const auto opened = files.system->open(path);
  auto done = opened ? (*opened)->truncate(content->file_bytes) : opened.error();
  if (done) done = (*opened)->sync_data();
  return done ? std::move(content) : done.error();
}

result<void> cold_writes::run(const stream_files& files) const {
  file_system& system = *files.system;
  const std::string path = files.cold_log_path();
  if (new_log)
    if (auto done = replace_file(system, path, *new_log); !done) return done;
  for (const auto& [list_path, bytes] : lists)
    if (auto done = write_synced(system.create(list_path), 0, bytes); !done) return done;
  if (!record.empty()) {
    const auto log = offset == 0 ? system.create(path) : system.open(path);
    if (auto done = write_synced(log, offset, record); !done) return done;
  }
  return lists.empty() && offset > 0 ? result<void>{} : system.sync_directory(files.directory);
}

} // namespace troupe::storage
