// The files beside plain segments. The first byte chooses the kind of file, whether it is
// encrypted, and whether the rest is the file itself or gets right sums, so that nonsense passes
// them.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/compress/crc32c.hpp"
#include "storage/bytes.hpp"
#include "storage/consumer_log.hpp"
#include "storage/files/memory_file_system.hpp"
#include "storage/index/index_builder.hpp"
#include "storage/journal.hpp"
#include "storage/meta_format.hpp"
#include "storage/segment/compressed_segment.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

template <class T>
void require(const T& holds) {
  if (!holds) __builtin_trap();
}

struct stored_case {
  std::string_view input;
  bool is_raw = false;
  data_key_ptr key;
  memory_file_system files;

  /// A log that opens is sound afterwards, has the same consumers, and takes a change.
  void consumers() {
    std::string log = is_raw ? std::string{input} : encode_snapshot({}, 1, key.get());
    for (format::byte_reader in{input}; !is_raw && !in.rest().empty();) {
      std::string record = std::string(format::log_record_bytes, '\0').append(in.sized());
      format::seal_log_record(record, 1, log.size(), key.get());
      log += record;
    }
    require(replace_file(files, "r/consumers.log", log));
    const auto first = consumer_log::open(files, "r", stream_seq{1000}, key);
    if (!first) return;
    auto before = (*first)->take_entries();
    if (!before.empty()) {
      (*first)->update(before[0].number, before[0].config = "changed");
      require((*first)->take_job()->run());
    }
    const auto second = consumer_log::open(files, "r", stream_seq{1000}, key);
    require(second && (*second)->notes().empty());
    const auto after = (*second)->take_entries();
    require(after.size() == before.size());
    for (size_t i = 0; i < after.size(); ++i)
      require(after[i].name == before[i].name && after[i].config == before[i].config
              && after[i].state.pending == before[i].state.pending);
  }

  /// Changes the bytes that the input names.
  std::string damaged(std::string bytes) const {
    for (format::byte_reader in{input}; !in.rest().empty();) {
      const size_t at = in.number() % bytes.size();
      bytes[at] = in.fixed<char>();
    }
    return bytes;
  }

  /// Whatever happens to a journal, its replay restores a write exactly or not at all.
  void journaled() {
    const std::string head(64, 'h'), whole = head + "+" + std::string{input.substr(0, 1000)};
    journal shared{files, "r"};
    shared_file targets[2];
    targets[0].path = "r/a";
    targets[1].path = "r/b";
    for (shared_file& target : targets) {
      target.end = whole.size();
      target.durable = 64;
      require(replace_file(files, target.path, whole));
      shared.offer(target);
    }
    shared.commit();
    const std::string path = "r/journal/1.log", intact = *read_file(files, path);
    const std::string log = is_raw ? intact + std::string{input} : damaged(intact);
    require(replace_file(files, path, log) && replace_file(files, "r/a", head));
    require(replay_journal(files, "r"));
    const std::string found = *read_file(files, "r/a");
    require(found == whole || (found == head && !is_raw));
  }

  /// Each chunk reads as it was written, or as damaged.
  void compressed() {
    std::string plain{input};
    plain.resize(compressed_chunk_bytes + 500, 'p');
    const std::string stored = compress_segment(plain, key.get());
    require(replace_file(files, "r/1.seg", is_raw ? stored : damaged(stored)));
    const auto expanded = expanding_file(*files.open("r/1.seg"), plain.size(), key);
    for (const size_t at : {size_t{0}, compressed_chunk_bytes}) {
      const std::string chunk = *read_part(*expanded, at, compressed_chunk_bytes);
      require(chunk == plain.substr(at, compressed_chunk_bytes)
              || (!is_raw && chunk == std::string(chunk.size(), '\xff')));
    }
  }

  /// The index of any summary has its subjects in order, and finds each.
  void summary() const {
    segment_file file;
    file.size = 1 << 20;
    std::string bytes = segment_identity({"TRPIDX\r\n\1\0\1\0", 12}, file).append(input);
    format::put_fixed(bytes, crc32c(bytes));
    auto read = decode_summary(bytes, file, nullptr);
    if (!read) return;
    message_index index{medium::disk};
    index_builder builder{index};
    builder.add(std::make_shared<segment>(file.header, "1.seg"), *read);
    require(static_cast<bool>(builder.finish(read->marks.live, {})));
    std::string before;
    index.subjects().visit("", [&](std::string_view subject, const auto&) {
      require(subject.compare(before) >= 0 && index.subjects().find(subject));
      before = subject;
      return true;
    });
  }

  /// A meta that is read is written and read as the same.
  void meta() const {
    const store_keys keys{"key", "", cipher_kind::chacha};
    std::string bytes =
        encode_stream_meta({1, "", "", "", 0, is_raw ? key : nullptr}, keys).substr(0, 12);
    format::put_fixed(bytes, crc32c(input));
    auto read = decode_stream_meta(bytes.append(input), keys);
    if (!read) return;
    read->key = key;
    const auto again = decode_stream_meta(encode_stream_meta(*read, keys), keys);
    require(again && again->id == read->id && again->name == read->name
            && again->config == read->config && again->group == read->group
            && again->peers == read->peers);
  }

  /// Any content is sealed and opened as the same, and any body is safe to open.
  void sealed() const {
    const store_keys keys{key ? "key" : "", "", cipher_kind::chacha};
    const std::string_view magic = "TRPxxx\r\n";
    (void)decode_sealed_file(magic, format::with_head(magic, 1, input), keys);
    const auto again = decode_sealed_file(magic, encode_sealed_file(magic, input, keys), keys);
    require(again && *again == input);
  }
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  stored_case one;
  one.input = {reinterpret_cast<const char*>(data) + 1, size - 1};
  one.is_raw = (data[0] & 8) != 0;
  if ((data[0] & 16) != 0) one.key = std::make_shared<data_key>("key", cipher_kind::aes);
  require(one.files.make_directory("r"));
  const int kind = data[0] % 8;
  if (kind == 0) one.journaled();
  else if (kind == 1) one.compressed();
  else if (kind == 2) one.summary();
  else if (kind == 3) one.meta();
  else if (kind == 7) one.sealed();
  else one.consumers();
  return 0;
}
