// The index file of a segment. The first byte chooses the key, and whether the rest is a summary or
// the content of pages, which get right sums so that nonsense passes them.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/index/index_format.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

segment_file small_segment() {
  segment_file file;
  file.size = 4096;
  return file;
}

/// An index that is written can be read, and says the same when it is written again.
void write_and_read(const segment_summary& summary, const data_key* key) {
  const auto bytes = encode_index(summary, small_segment(), key);
  if (!bytes) return;
  const auto read = decode_index(*bytes, small_segment(), key);
  require(read.has_value());
  const auto again = decode_index(*encode_index(*read, small_segment(), key), small_segment(), key);
  require(again && again->messages == read->messages && again->subjects == read->subjects);
}

/// The last page is the head.
std::string file_of_pages(std::string_view input) {
  const std::string identity =
      encode_index({}, small_segment(), nullptr)->substr(0, index_prefix::bytes - 8);
  std::string bytes = identity + std::string(8, '\0');
  for (format::byte_reader in{input}; !in.rest().empty();) {
    const std::string_view page = in.sized();
    std::string context = identity;
    format::put_fixed(context, static_cast<uint32_t>(bytes.size()));
    format::put(&bytes[identity.size()], static_cast<uint32_t>(bytes.size()));
    format::put(&bytes[identity.size() + 4], static_cast<uint32_t>(page.size() + 4));
    format::put_fixed(bytes.append(page), crc32c(page) ^ crc32c(context));
  }
  return bytes;
}

/// The sequences of a run ascend from its first to its last one.
void read_runs(std::string_view page) {
  std::vector<uint32_t> sequences;
  for (run_reader run{page}; run.next();) {
    if (!run.read_sequences(page, sequences)) continue;
    require(sequences.size() == run.count && sequences[0] == run.first);
    for (size_t i = 1; i < sequences.size(); ++i)
      require(sequences[i - 1] < sequences[i] && sequences[i] <= run.last);
  }
}

/// A seek finds just what a pass has found, in any order.
void read_slots(std::string_view page) {
  std::vector<index_slot> all;
  for (slot_reader slots{page}; slots.next();)
    all.push_back(slots.slot());
  slot_reader slots{page};
  for (size_t i = 0; i < all.size(); ++i) {
    const index_slot& wanted = all[(i * 769 + page.size()) % all.size()];
    require(slots.seek(wanted.distance) && slots.slot().offset == wanted.offset);
    require(!slots.seek(uint64_t{all.back().distance} + 1 + i));
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  const std::string_view input{reinterpret_cast<const char*>(data) + 1, size - 1};
  const auto key =
      (data[0] & 2) != 0 ? std::make_shared<data_key>("key", cipher_kind::aes) : nullptr;
  if ((data[0] & 1) != 0) {
    read_runs(input);
    read_slots(input);
    if (const auto read = decode_index(file_of_pages(input), small_segment(), nullptr))
      write_and_read(*read, key.get());
    return 0;
  }
  format::byte_reader in{input};
  segment_summary summary;
  summary.end = small_segment().size;
  summary.marks.next = stream_seq{1000};
  summary.messages = in.sized();
  summary.subjects = in.rest();
  write_and_read(summary, key.get());
  return 0;
}
