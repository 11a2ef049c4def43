#include "storage/log/log_directory.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view damage_suffix = ".damaged";

uint64_t random_log_id() { return format::get<uint64_t>(random_bytes(8).data()) | 1; }

} // namespace

log_directory::log_directory(file_system& files, log_options options)
    : files_(files), options_(std::move(options)) {
  options_.part_bytes = std::clamp<size_t>(options_.part_bytes, 2048, size_t{512} << 20);
  options_.parts_kept = std::max<size_t>(options_.parts_kept, 1);
}

error log_directory::about(const std::string& name, const error& what) const {
  return {what.code, path_of(name) + ": " + what.context};
}

result<std::vector<uint64_t>> log_directory::open() {
  if (auto done = files_.make_directory(options_.directory); !done) return done.error();
  if (auto done = sync(); !done) return done.error();
  const auto entries = files_.list(options_.directory);
  if (!entries) return entries.error();
  std::vector<uint64_t> numbers;
  for (const directory_entry& entry : *entries) {
    std::string_view name = entry.name;
    const bool is_mark = name.ends_with(damage_suffix);
    if (is_mark) name.remove_suffix(damage_suffix.size());
    if (is_mark) marked_.emplace(name);
    if (const uint64_t salt = file_number(entry.name, ".draft"); salt != 0)
      found_drafts_.push_back(salt);
    const uint64_t number = file_number(name, ".log");
    if (number == 0 || number > UINT64_MAX / 2) continue;
    highest_part_ = std::max(highest_part_, number);
    if (!is_mark) numbers.push_back(number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

result<log_part> log_directory::open_part(uint64_t number) const {
  log_part part;
  part.number = number;
  part.path = path_of(part_name(number));
  auto opened = files_.open(part.path);
  if (!opened) return opened.error();
  part.handle = std::move(*opened);
  const auto size = part.handle->size();
  if (!size) return size.error();
  part.allocated = *size;
  return part;
}

result<log_part> log_directory::create_part() {
  const uint64_t number = highest_part_ + 1, salt = random_log_id();
  std::string blank = log_format::encode_part_header(number, salt);
  blank.resize(2 * log_format::sector_bytes);
  if (auto done = replace_file(files_, path_of(part_name(number)), blank); !done)
    return done.error();
  auto part = open_part(number);
  if (!part) return part;
  part->salt = salt;
  highest_part_ = number;
  return part;
}

result<void> log_directory::discard(const std::string& name) {
  return marked_.contains(name) ? quarantine(name) : remove_file(files_, path_of(name));
}

std::string log_directory::quarantine_path(uint64_t id, const std::string& name) const {
  return options_.quarantine + "/" + std::string{quarantine_prefix} + std::to_string(id) + "-"
         + name;
}

result<void> log_directory::quarantine(const std::string& name) {
  // Numbers begin anew in a log that was lost as a whole, so the name alone could be taken.
  const std::string target = quarantine_path(random_log_id(), name);
  if (auto done = files_.make_directory(options_.quarantine); !done) return done;
  if (auto done = files_.rename(path_of(name), target); !done)
    return done.error().code == errc::not_found ? result<void>{} : done;
  quarantined_.insert(name);
  notes.push_back("moved " + path_of(name) + " to " + target);
  return files_.sync_directory(options_.quarantine);
}

result<log_format::members_by_group> log_directory::read_members() const {
  const auto bytes = read_file(files_, path_of(members_name));
  if (!bytes) return bytes.error();
  auto all = log_format::decode_members(*bytes);
  if (!all) return about(members_name, all.error());
  return all;
}

result<void> log_directory::write_members(const log_format::members_by_group& all) {
  return replace_file(files_, path_of(members_name), log_format::encode_members(all, has_drafts));
}

result<log_key> log_directory::read_key() const {
  const auto bytes = read_file(files_, path_of(key_name));
  if (!bytes) return bytes.error();
  auto own = log_format::decode_key(*bytes, options_.keys);
  if (!own) return about(key_name, own.error());
  return own;
}

result<void> log_directory::update_key(log_key& own) {
  const store_keys& keys = options_.keys;
  if (keys.key.empty() || (own.key && keys.previous.empty())) return {};
  if (!own.key) own = {random_log_id(), std::make_shared<data_key>(random_bytes(32), keys.cipher)};
  return replace_file(files_, path_of(key_name), log_format::encode_key(own, keys));
}

result<void> log_directory::mark(const std::set<std::string>& names) {
  for (const std::string& name : names) {
    if (!marked_.insert(name).second) continue;
    if (auto made = files_.create(path_of(name).append(damage_suffix)); !made) return made.error();
  }
  return sync();
}

result<void> log_directory::clear_marks() {
  for (const std::string& name : std::exchange(marked_, {})) {
    const std::string mark = name + std::string{damage_suffix};
    auto done = quarantined_.contains(name) ? remove_file(files_, path_of(mark)) : quarantine(mark);
    if (!done) return done;
  }
  return sync();
}

void log_directory::report_damage(uint64_t part, const std::string& finding) const {
  if (files_.make_directory(options_.quarantine))
    (void)files_.create(quarantine_path(0, part_name(part)).append(damage_suffix));
  if (options_.on_damage) options_.on_damage(finding);
}

} // namespace troupe::storage
