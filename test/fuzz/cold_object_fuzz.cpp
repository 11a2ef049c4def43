// The head and the directory of a cold object. The first byte chooses the key. The rest is a head's
// fields and then a directory, which get right sums so that nonsense passes them.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/codec/field_codec.hpp"
#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/cold/object_format.hpp"
#include "storage/sealed_file.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

/// A head that was written is read as the same, with its key only, and not with a changed byte.
void write_and_read(const cold_head& head, const data_key* key, size_t changed) {
  std::string bytes = encode_cold_head(head, key);
  require(*cold_head_size(bytes.substr(0, cold_head_prefix_bytes)) == bytes.size());
  cold_row row = head.row;
  row.index_offset += static_cast<uint32_t>(bytes.size());
  row.size += static_cast<uint32_t>(bytes.size());
  const auto read = decode_cold_head(bytes, key);
  require(read ? read->origin == head.origin && read->row == row : !is_sound(row));
  if (key != nullptr) require(!decode_cold_head(bytes, nullptr));
  constexpr size_t first_summed = 12; // the versions before it may differ
  bytes[first_summed + changed % (bytes.size() - first_summed)] ^= 1;
  require(!decode_cold_head(bytes, key));
}

/// The chunks of a table ascend within the object, and no bytes of another size pass for them.
void read_directory(cold_row row, std::string_view rest) {
  const std::string_view directory = rest.substr(0, cold_directory_bytes(row));
  row.directory_sum = crc32c(directory);
  const auto table = chunk_table::of(row, directory);
  if (!table) return;
  require(table->chunks() == cold_chunks(row) && table->offset(0) > row.index_offset);
  require(cold_list_of(row, directory).size() <= row.index_bytes);
  rest.remove_prefix(directory.size());
  for (size_t i = 0; i < table->chunks(); ++i) {
    require(table->offset(i) < table->offset(i + 1) && table->offset(i + 1) <= row.size);
    const size_t size = table->offset(i + 1) - table->offset(i);
    std::string chunk{rest.substr(0, size)};
    rest.remove_prefix(chunk.size());
    if (!table->has(i, i + 1, chunk)) continue;
    require(chunk.size() == size);
    chunk[row.salt % size] ^= 1;
    require(!table->has(i, i + 1, chunk));
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  const std::string_view input{reinterpret_cast<const char*>(data) + 1, size - 1};
  const auto key =
      (data[0] & 1) != 0 ? std::make_shared<data_key>("key", cipher_kind::aes) : nullptr;
  if (const auto head = decode_cold_head(input, key.get())) require(is_sound(head->row));
  format::byte_reader parts{input};
  field_reader in{parts.sized()};
  cold_head head;
  in(head.origin, head.row);
  if (!in.is_ok()) return 0;
  write_and_read(head, key.get(), size);
  if (is_sound(head.row)) read_directory(head.row, parts.rest());
  return 0;
}
