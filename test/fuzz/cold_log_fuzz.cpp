// The file cold.log. The first byte chooses the key, and the second the confirmed record. The rest
// is the fields of records, which get right sums so that nonsense passes them.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/codec/field_codec.hpp"
#include "storage/bytes.hpp"
#include "storage/cold/blob_store.hpp"
#include "storage/cold/cold_log.hpp"
#include "storage/cold/object_format.hpp"
#include "storage/sealed_file.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

/// A log that is read has the confirmed record and only usable names. Cut off where a start cuts
/// it, it says the same; one byte shorter, it is damaged or has fewer records.
void read_log(std::string_view bytes, cold_confirmation confirmed, const data_key* key) {
  const auto content = decode_cold_log(bytes, confirmed, key);
  if (!content) return;
  require(content->number >= confirmed.number && content->file_bytes <= bytes.size());
  for (const auto& [number, state] : content->rows)
    require(is_sound(state.row) && state.row.number == number
            && state.row.end <= content->boundary);
  for (const auto& [name, order] : content->orders)
    require(is_blob_name(name) && order.stage < cold_stage::deleted);
  const auto again = decode_cold_log(bytes.substr(0, content->file_bytes), confirmed, key);
  require(again && again->number == content->number && again->rows.size() == content->rows.size());
  if (content->file_bytes == 0) return;
  const auto shorter = decode_cold_log(bytes.substr(0, content->file_bytes - 1), confirmed, key);
  require(!shorter || shorter->number < content->number);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view input{reinterpret_cast<const char*>(data) + 2, size - 2};
  const auto key =
      (data[0] & 1) != 0 ? std::make_shared<data_key>("key", cipher_kind::aes) : nullptr;
  const cold_confirmation confirmed{.number = data[1]};
  read_log(cold_log_header().append(input), confirmed, key.get());
  std::string bytes = cold_log_header();
  for (format::byte_reader in{input}; !in.rest().empty();)
    if (const auto record = decode_fields<cold_record>(in.sized()))
      bytes += encode_cold_record(*record, key.get());
  read_log(bytes, confirmed, key.get());
  return 0;
}
