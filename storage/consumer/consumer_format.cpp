#include "storage/consumer/consumer_format.hpp"

#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/compress/crc32c.hpp"

namespace troupe::storage::format {
namespace {

constexpr std::string_view log_magic{"TRPCON\r\n", 8};
constexpr std::string_view record_magic{"\xf7"
                                        "TRC",
                                        4};
constexpr uint32_t log_size_mask = (1U << 28) - 1;

} // namespace

std::string encode_log_header(const log_header& header) {
  std::string bytes(log_header_bytes, '\0');
  char* const to = bytes.data();
  std::memcpy(to, log_magic.data(), log_magic.size());
  put(to + 8, header.version);
  put(to + 10, header.lowest_reader);
  put(to + 12, static_cast<uint16_t>(log_header_bytes));
  put(to + 14, header.cipher);
  put(to + 16, header.salt);
  put(to + 24, header.snapshot_bytes);
  put(to + log_header_bytes - 4, crc32c({to, log_header_bytes - 4}));
  return bytes;
}

result<log_header> decode_log_header(std::string_view bytes) {
  const error damaged{errc::malformed, "the header is damaged"};
  if (bytes.size() < log_header_bytes || !bytes.starts_with(log_magic)) return damaged;
  log_header header;
  header.bytes = get<uint16_t>(bytes.data() + 12);
  if (header.bytes < log_header_bytes || bytes.size() < header.bytes) return damaged;
  const size_t end = header.bytes - sizeof(uint32_t);
  if (get<uint32_t>(bytes.data() + end) != crc32c(bytes.substr(0, end))) return damaged;
  header.version = get<uint16_t>(bytes.data() + 8);
  header.lowest_reader = get<uint16_t>(bytes.data() + 10);
  if (header.lowest_reader > current_log) return newer_format(header.version, current_log);
  header.cipher = get<uint8_t>(bytes.data() + 14);
  header.salt = get<uint32_t>(bytes.data() + 16);
  header.snapshot_bytes = get<uint64_t>(bytes.data() + 24);
  return header;
}

void seal_log_record(std::string& record, uint32_t salt, uint64_t durable, const data_key* key) {
  if (key != nullptr) key->encrypt_from(record, log_record_bytes, log_context);
  const auto kind = key != nullptr ? log_record_kind::encrypted : log_record_kind::changes;
  char* const to = record.data();
  std::memcpy(to, record_magic.data(), record_magic.size());
  put(to + 8,
      static_cast<uint32_t>(record.size() - log_record_bytes) | static_cast<uint32_t>(kind) << 28);
  put(to + 12, salt);
  put(to + 16, durable);
  put(to + 4, crc32c({to + 8, record.size() - 8}));
}

std::optional<log_record> decode_log_record(std::string_view bytes, uint32_t salt) {
  if (bytes.size() < log_record_bytes || !bytes.starts_with(record_magic)) return std::nullopt;
  if (get<uint32_t>(bytes.data() + 12) != salt) return std::nullopt;
  const auto size = get<uint32_t>(bytes.data() + 8);
  const size_t body = size & log_size_mask;
  if (body > bytes.size() - log_record_bytes) return std::nullopt;
  if (get<uint32_t>(bytes.data() + 4) != crc32c(bytes.substr(8, log_record_bytes - 8 + body)))
    return std::nullopt;
  return log_record{static_cast<log_record_kind>(size >> 28), get<uint64_t>(bytes.data() + 16),
                    bytes.substr(log_record_bytes, body)};
}

size_t find_log_record(std::string_view bytes, size_t from, uint32_t salt) {
  for (size_t at = bytes.find(record_magic, from); at != std::string_view::npos;
       at = bytes.find(record_magic, at + 1))
    if (decode_log_record(bytes.substr(at), salt)) return at;
  return std::string_view::npos;
}

std::optional<uint32_t> guess_log_salt(std::string_view bytes) {
  for (size_t at = bytes.find(record_magic); at != std::string_view::npos;
       at = bytes.find(record_magic, at + 1)) {
    if (bytes.size() - at < log_record_bytes) break;
    const auto salt = get<uint32_t>(bytes.data() + at + 12);
    if (decode_log_record(bytes.substr(at), salt)) return salt;
  }
  return std::nullopt;
}

} // namespace troupe::storage::format
