#include "storage/backup/archive.hpp"

#include <charconv>
#include <utility>

#include "protocol/number_text.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

using found_entry = std::optional<archive_entry>;

constexpr size_t tar_block = 512;

error invalid_archive(std::string_view why) {
  return {errc::malformed, "invalid archive: " + std::string(why)};
}

/// The fields of a ustar header (POSIX.1-2001, pax).
struct tar_header {
  std::string_view block;

  std::string_view text(size_t at, size_t size) const {
    const std::string_view field = block.substr(at, size);
    return field.substr(0, field.find('\0'));
  }
  std::optional<uint64_t> octal(size_t at, size_t size) const {
    return leading_number<uint64_t>(text(at, size), 8);
  }
  std::string name() const {
    std::string prefix(text(345, 155));
    return prefix.append(prefix.empty() ? "" : "/").append(text(0, 100));
  }
  std::optional<uint64_t> size() const { return octal(124, 12); }
  char type() const { return block[156]; }
  bool has_right_sum() const {
    uint64_t sum = 0;
    for (size_t i = 0; i < tar_block; ++i)
      sum += static_cast<uint8_t>(i >= 148 && i < 156 ? ' ' : block[i]);
    return octal(148, 8) == sum;
  }
};

/// Each record is "<its size> <key>=<value>\n". Empty: there is no path.
result<std::string> pax_path(std::string_view records) {
  std::string path;
  while (!records.empty()) {
    size_t size = 0;
    const auto digits = static_cast<size_t>(
        std::from_chars(records.data(), records.data() + records.size(), size).ptr
        - records.data());
    if (size <= digits || size > records.size()) return invalid_archive("damaged PAX header");
    constexpr std::string_view key = " path=";
    const std::string_view record = records.substr(digits, size - digits - 1);
    if (record.starts_with(key)) path = record.substr(key.size());
    records.remove_prefix(size);
  }
  return path;
}

} // namespace

void append_archive_entry(std::string& out, const archive_entry& entry) {
  format::put_number(out, entry.subject.size());
  format::put_number(out, format::distance(0, static_cast<uint64_t>(entry.time)));
  format::put_number(out, value(entry.sequence));
  format::put_number(out, entry.headers.size());
  format::put_number(out, entry.body.size());
  out.append(entry.subject).append(entry.headers).append(entry.body);
}

void archive_reader::add(std::string_view bytes) {
  buffer_.erase(0, std::exchange(taken_, 0)).append(bytes);
}

result<found_entry> archive_reader::next() {
  if (version_ == 0) {
    if (buffer_.size() < archive_magic.size()) return found_entry{};
    version_ = buffer_.starts_with(archive_magic) ? 2 : 1;
    if (!is_tar()) taken_ = archive_magic.size();
  }
  return is_tar() ? next_file() : next_record();
}

result<found_entry> archive_reader::next_record() {
  constexpr size_t longest_head = 50; // five numbers
  format::byte_reader in{rest()};
  archive_entry entry;
  const uint64_t name = in.number();
  entry.time = static_cast<int64_t>(format::at_distance(0, in.number()));
  entry.sequence = stream_seq{in.number()};
  const uint64_t headers = in.number();
  const uint64_t body = in.number();
  if (!in.ok() && rest().size() >= longest_head) return invalid_archive("damaged entry");
  if (!in.ok()) return found_entry{};
  if (name > UINT16_MAX || headers > UINT16_MAX || body > max_archive_entry_bytes)
    return invalid_archive("an entry is too large");
  entry.subject = in.bytes(name);
  entry.headers = in.bytes(headers);
  entry.body = in.bytes(body);
  if (!in.ok()) return found_entry{};
  taken_ = buffer_.size() - in.rest().size();
  return found_entry{entry};
}

result<found_entry> archive_reader::next_file() {
  while (rest().size() >= tar_block) {
    const tar_header header{rest().substr(0, tar_block)};
    archive_entry entry;
    if (format::all_zero(header.block)) return found_entry{entry};
    const auto size = header.size();
    if (!header.has_right_sum() || !size) return invalid_archive("damaged tar header");
    const bool is_pax = header.type() == 'x';
    if (!is_pax && header.type() != '0') return invalid_archive("an entry is no regular file");
    if (*size > (is_pax ? UINT16_MAX : max_archive_entry_bytes))
      return invalid_archive("an entry is too large");
    const size_t whole = tar_block + (*size + tar_block - 1) / tar_block * tar_block;
    if (rest().size() < whole) break;
    entry.body = rest().substr(tar_block, *size);
    taken_ += whole;
    if (is_pax) {
      auto path = pax_path(entry.body);
      if (!path) return path.error();
      next_name_ = std::move(*path);
      continue;
    }
    name_ = next_name_.empty() ? header.name() : std::exchange(next_name_, {});
    if (name_.empty()) return invalid_archive("a file has no name");
    entry.subject = name_;
    return found_entry{entry};
  }
  return found_entry{};
}

} // namespace troupe::storage
