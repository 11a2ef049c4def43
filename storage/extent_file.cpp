#include "storage/extent_file.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <string_view>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view extent_magic{"TRPext\r\n", 8};
constexpr std::string_view extent_name = "extent";
constexpr uint16_t extent_format = 1;
constexpr size_t extent_entry_bytes = 44;
constexpr size_t message_extent_at = 0, log_extent_at = extent_entry_bytes;
/// New files must not take the room that removals need on a full disk.
constexpr uint64_t least_room_for_extent = 8 << 20;

using extent_fields = std::array<uint64_t, 3>;

/// After a power cut an unsynced file may show the old block of a deleted stream.
uint32_t extent_owner(std::string_view directory) {
  return crc32c(directory.substr(directory.rfind('/') + 1));
}

std::optional<extent_fields> decode_extent_entry(std::string_view bytes,
                                                 const std::string& directory, size_t at) {
  const auto body = format::body_of(bytes.substr(std::min(at, bytes.size()), extent_entry_bytes),
                                    extent_magic, extent_format);
  if (!body) return std::nullopt;
  format::byte_reader in{*body};
  const auto owner = in.fixed<uint32_t>();
  extent_fields numbers{};
  for (uint64_t& number : numbers)
    number = in.fixed<uint64_t>();
  if (!in.ok() || owner != extent_owner(directory)) return std::nullopt;
  return numbers;
}

std::string encode_extent_entry(const std::string& directory, const extent_fields& numbers) {
  std::string body;
  format::put_fixed(body, extent_owner(directory));
  for (const uint64_t number : numbers)
    format::put_fixed(body, number);
  return format::with_head(extent_magic, extent_format, body);
}

extent_fields extent_fields_of(const stream_marks& messages) {
  return {value(messages.next), value(messages.live), static_cast<uint64_t>(messages.last_time)};
}

extent_fields extent_fields_of(const log_extent& consumers) {
  return {consumers.salt, consumers.durable, 0};
}

stream_extent extent_from(const extent_fields& messages, const extent_fields& consumers) {
  stream_extent known;
  const auto [next, live, last_time] = messages;
  if (next > 0 && live <= next && stream_seq{next} < format::max_sequence)
    known.messages = {stream_seq{next}, stream_seq{live}, static_cast<int64_t>(last_time)};
  known.consumers = {static_cast<uint32_t>(consumers[0]), consumers[1]};
  return known;
}

stream_extent read_extent_entries(file& from, const std::string& directory) {
  const auto bytes = read_part(from, 0, 2 * extent_entry_bytes);
  if (!bytes) return {};
  const auto entry = [&](size_t at) {
    return decode_extent_entry(*bytes, directory, at).value_or(extent_fields{});
  };
  return extent_from(entry(message_extent_at), entry(log_extent_at));
}

std::string extent_path(const std::string& directory) {
  return directory + '/' + std::string{extent_name};
}

std::string parked_extent_path(const std::string& directory, const stream_extent& known) {
  std::string path = extent_path(directory);
  for (const uint64_t number : extent_fields_of(known.messages))
    path += '-' + std::to_string(number);
  return path + '-' + std::to_string(known.consumers.salt) + '-'
         + std::to_string(known.consumers.durable);
}

std::optional<stream_extent> parse_parked_extent(std::string_view name) {
  if (!name.starts_with(extent_name)) return std::nullopt;
  name.remove_prefix(extent_name.size());
  std::array<uint64_t, 5> numbers{};
  for (uint64_t& number : numbers) {
    if (!name.starts_with('-')) return std::nullopt;
    const auto parsed = std::from_chars(name.data() + 1, name.data() + name.size(), number);
    if (parsed.ec != std::errc{}) return std::nullopt;
    name.remove_prefix(static_cast<size_t>(parsed.ptr - name.data()));
  }
  if (!name.empty()) return std::nullopt;
  return extent_from({numbers[0], numbers[1], numbers[2]}, {numbers[3], numbers[4], 0});
}

/// A crash, or a copy over an older one, may leave several.
struct parked_extents {
  std::vector<std::string> paths;
  stream_extent oldest;
};

result<parked_extents> find_parked_extents(file_system& files, const std::string& directory) {
  const auto entries = files.list(directory);
  if (!entries) return entries.error();
  parked_extents found;
  for (const directory_entry& entry : *entries) {
    const auto known = parse_parked_extent(entry.name);
    if (!known) continue;
    if (found.paths.empty() || known->messages.next < found.oldest.messages.next)
      found.oldest = *known;
    found.paths.push_back(directory + '/' + entry.name);
  }
  return found;
}

void remove_parked_extents(file_system& files, const parked_extents& old,
                           std::string_view except = {}) {
  for (const std::string& path : old.paths)
    if (path != except) (void)files.remove(path);
}

result<void> replace_parked_extents(file_system& files, const parked_extents& old,
                                    const std::string& path) {
  if (const auto created = files.create(path); !created) return created.error();
  remove_parked_extents(files, old, path);
  return {};
}

bool create_extent_file(file_system& files, const std::string& directory,
                        const stream_extent& known) {
  if (files.free_bytes(directory) < least_room_for_extent) return false;
  const auto created = files.create(extent_path(directory));
  if (!created) return false;
  const std::string bytes = encode_extent_entry(directory, extent_fields_of(known.messages))
                            + encode_extent_entry(directory, extent_fields_of(known.consumers));
  if (write_part(**created, 0, bytes)) return true;
  (void)files.remove(extent_path(directory)); // it would hide a parked extent
  return false;
}

template <class Entry>
result<void> write_extent_entry(file_system& files, const std::string& directory, size_t at,
                                Entry stream_extent::* member, const Entry& entry,
                                bool may_take_block) {
  const auto opened = files.open(extent_path(directory));
  if (opened)
    return write_part(**opened, at, encode_extent_entry(directory, extent_fields_of(entry)));
  if (opened.error().code != errc::not_found) return opened.error();
  const auto parked = find_parked_extents(files, directory);
  if (!parked) return parked.error();
  stream_extent known = parked->oldest;
  known.*member = entry;
  if (!may_take_block || !create_extent_file(files, directory, known))
    return replace_parked_extents(files, *parked, parked_extent_path(directory, known));
  remove_parked_extents(files, *parked);
  return {};
}

} // namespace

result<stream_extent> read_extent(file_system& files, const std::string& directory) {
  const auto opened = files.open(extent_path(directory));
  if (opened) return read_extent_entries(**opened, directory);
  if (opened.error().code == errc::unavailable) return opened.error();
  const auto parked = find_parked_extents(files, directory);
  if (!parked) return parked.error();
  return parked->oldest;
}

result<void> write_extent(file_system& files, const std::string& directory,
                          const stream_marks& messages) {
  return write_extent_entry(files, directory, message_extent_at, &stream_extent::messages, messages,
                            messages.live < messages.next);
}

result<void> write_extent(file_system& files, const std::string& directory,
                          const log_extent& consumers) {
  return write_extent_entry(files, directory, log_extent_at, &stream_extent::consumers, consumers,
                            false);
}

void park_extent(file_system& files, const std::string& directory) {
  const auto opened = files.open(extent_path(directory));
  if (!opened) return;
  const std::string path = parked_extent_path(directory, read_extent_entries(**opened, directory));
  const auto old = find_parked_extents(files, directory);
  if (old && replace_parked_extents(files, *old, path)) (void)files.remove(extent_path(directory));
}

void remove_extent(file_system& files, const std::string& directory) {
  if (const auto old = find_parked_extents(files, directory)) remove_parked_extents(files, *old);
  if (files.open(extent_path(directory))) (void)files.remove(extent_path(directory));
}

} // namespace troupe::storage
