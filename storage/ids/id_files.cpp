#include "storage/ids/id_files.hpp"

#include <algorithm>
#include <string_view>

#include "storage/bytes.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view id_file_magic = "TRPids\r\n";
constexpr uint16_t id_file_format = 1;
/// Bounds the bytes that each save writes again.
constexpr size_t most_latest_ids = 2048;
/// Bounds the memory of a save, which copies the ids of a file four times.
constexpr size_t ids_of_piece = size_t{256} * 1024;

stream_seq highest_sequence(const std::vector<stored_id>& ids) {
  return ids.empty() ? stream_seq{} : std::ranges::max(ids, {}, &stored_id::sequence).sequence;
}

result<void> despite_full_disk(const result<void>& how) {
  return is_no_space(how) ? result<void>{} : how;
}

} // namespace

std::string id_files::path_of(uint64_t number) const {
  return files_.directory + "/" + std::to_string(number) + ".ids";
}

// Reading.

result<std::vector<stored_id>> id_files::read(const std::string& path, loaded_ids& out) {
  const auto bytes = read_file(*files_.system, path);
  if (!bytes && bytes.error().code != errc::not_found) return bytes.error();
  const auto body = format::body_of(bytes ? std::string_view{*bytes} : std::string_view{},
                                    id_file_magic, id_file_format);
  if (!body && body.error().code == errc::unsupported)
    return error{errc::unsupported, path + ": " + body.error().context};
  format::byte_reader in{body ? *body : std::string_view{}};
  for (uint64_t left = in.number(); left > 0 && in.ok(); --left)
    earlier_.try_emplace(in.number());
  auto ids = unpack_ids(in.rest(), files_.key.get());
  if (!ids) {
    out.damaged.push_back(path);
    return std::vector<stored_id>{};
  }
  if (files_.key && are_plain_ids(in.rest())) out.lacks_encryption = true;
  out.ids.insert(out.ids.end(), ids->begin(), ids->end());
  return std::move(*ids);
}

result<loaded_ids> id_files::load(bool is_expected) {
  const auto entries = files_.system->list(files_.directory);
  if (!entries) return entries.error();
  loaded_ids out;
  bool has_head = false, has_partial = false;
  for (const directory_entry& entry : *entries) {
    if (const uint64_t number = file_number(entry.name, ".ids"); number != 0)
      earlier_.try_emplace(number);
    if (entry.name.ends_with(".ids.new")) obsolete_.push_back(files_.directory + "/" + entry.name);
    has_head = has_head || entry.name == "ids";
    has_partial = has_partial || entry.name == "ids.partial";
  }
  out.has_files = is_expected || has_head || has_partial || !earlier_.empty();
  if (!out.has_files) return out;
  if (has_partial) obsolete_.push_back(partial_path());
  const bool is_partial = has_partial && !has_head;
  if (is_partial) out.damaged.push_back(partial_path());
  auto latest = read(is_partial ? partial_path() : head_path(), out);
  if (!latest) return latest.error();
  latest_ = std::move(*latest);
  for (auto& [number, highest] : earlier_) {
    const auto ids = read(path_of(number), out);
    if (!ids) return ids.error();
    highest = highest_sequence(*ids);
    last_number_ = number;
  }
  return out;
}

// Writing.

result<void> id_files::write_latest(const std::string& path, bool lists_others) {
  file_system& disk = *files_.system;
  // A large write that has to fail would take the last room from all other streams meanwhile.
  if (disk.free_bytes(files_.directory) < latest_.size() * sizeof(stored_id))
    return error{errc::limit_exceeded, path + ": no space left on the disk"};
  std::string body;
  format::put_number(body, lists_others ? earlier_.size() : 0);
  if (lists_others)
    for (const auto& [number, highest] : earlier_)
      format::put_number(body, number);
  body += pack_ids(latest_, files_.key.get());
  auto done = replace_file(disk, path, format::with_head(id_file_magic, id_file_format, body));
  if (is_no_space(done)) (void)remove_file(disk, path + ".new");
  return done;
}

result<void> id_files::spill() {
  if (auto done = write_latest(path_of(last_number_ + 1), false); !done) return done;
  earlier_[++last_number_] = highest_sequence(std::exchange(latest_, {}));
  return {};
}

result<void> id_files::take(const shared_id_pages& pages) {
  size_t count = latest_.size();
  for (const auto& page : pages)
    count += page->size();
  bool spills = count > ids_of_piece
                && files_.system->free_bytes(files_.directory) >= count * sizeof(stored_id);
  for (const auto& page : pages) {
    if (spills && latest_.size() + page->size() > ids_of_piece) {
      result<void> done = spill();
      if (is_no_space(done)) spills = false;
      else if (!done) return done;
    }
    latest_.insert(latest_.end(), page->begin(), page->end());
  }
  return {};
}

result<void> id_files::write_all() {
  if (latest_.size() > most_latest_ids)
    if (auto done = spill(); !done) return done;
  if (auto done = write_latest(head_path(), true); !done) return done;
  is_behind_ = false;
  for (const std::string& path : std::exchange(obsolete_, {}))
    if (auto done = remove_file(*files_.system, path); !done) return done;
  return {};
}

result<void> id_files::create() { return despite_full_disk(write_latest(head_path(), true)); }

result<void> id_files::save(const id_save& order) {
  const auto goes = [&](stream_seq at) { return order.replaces_all || at <= order.forgotten; };
  std::erase_if(latest_, [&](const stored_id& id) { return goes(id.sequence); });
  for (const auto& [number, highest] : earlier_)
    if (goes(highest)) obsolete_.push_back(path_of(number));
  std::erase_if(earlier_, [&](const auto& one) { return goes(one.second); });
  is_behind_ = true;
  if (auto done = take(order.ids); !done) return done;
  if (auto done = write_all(); !is_no_space(done)) return done;
  if (order.ids.empty()) return {};
  const auto renamed = files_.system->rename(head_path(), partial_path());
  if (!renamed)
    return renamed.error().code == errc::not_found ? result<void>{} : despite_full_disk(renamed);
  obsolete_.push_back(partial_path());
  return despite_full_disk(files_.system->sync_directory(files_.directory));
}

result<void> id_files::catch_up() {
  return is_behind_ ? despite_full_disk(write_all()) : result<void>{};
}

} // namespace troupe::storage
