#include "storage/extent_file.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view extent_magic{"TRPext\r\n", 8};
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

void write_extent_entry(file_system& files, const std::string& directory, size_t at,
                        const extent_fields& numbers) {
  const std::string path = extent_path(directory);
  auto opened = files.open(path);
  if (!opened && opened.error().code == errc::not_found
      && files.free_bytes(directory) >= least_room_for_extent)
    opened = files.create(path);
  if (!opened) return;
  std::string body;
  format::put_fixed(body, extent_owner(directory));
  for (const uint64_t number : numbers)
    format::put_fixed(body, number);
  (void)write_part(**opened, at, format::with_head(extent_magic, extent_format, body));
}

} // namespace

std::string extent_path(const std::string& directory) { return directory + "/extent"; }

result<stream_extent> read_extent(file_system& files, const std::string& directory) {
  stream_extent known;
  const auto opened = files.open(extent_path(directory));
  if (!opened && opened.error().code == errc::unavailable) return opened.error();
  if (!opened) return known;
  const auto bytes = read_part(**opened, 0, 2 * extent_entry_bytes);
  if (!bytes) return known;
  if (const auto entry = decode_extent_entry(*bytes, directory, message_extent_at)) {
    const auto [next, live, time] = *entry;
    if (next > 0 && live <= next && stream_seq{next} < format::max_sequence)
      known.messages = {stream_seq{next}, stream_seq{live}, static_cast<int64_t>(time)};
  }
  if (const auto entry = decode_extent_entry(*bytes, directory, log_extent_at))
    known.consumers = {static_cast<uint32_t>((*entry)[0]), (*entry)[1]};
  return known;
}

void write_extent(file_system& files, const std::string& directory, const stream_marks& messages) {
  write_extent_entry(
      files, directory, message_extent_at,
      {value(messages.next), value(messages.live), static_cast<uint64_t>(messages.last_time)});
}

void write_extent(file_system& files, const std::string& directory, const log_extent& consumers) {
  write_extent_entry(files, directory, log_extent_at, {consumers.salt, consumers.durable, 0});
}

} // namespace troupe::storage
