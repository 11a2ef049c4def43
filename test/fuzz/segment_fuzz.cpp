// On any segment files: the store opens or says why not; each message that it names can be read;
// what is appended then is there after the next start, and nothing else has changed.
//
// The first byte chooses how the rest becomes files: as it is, or as fields of headers, frames and
// records whose sums are right, so that nonsense gets past them. It also says if the store gets a
// key.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/subject/subject.hpp"
#include "storage/files/memory_file_system.hpp"
#include "storage/segment/segment_format.hpp"
#include "storage/stream_store.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

class bytes_left {
public:
  explicit bytes_left(std::string_view all) : rest_(all) {}
  bool empty() const { return rest_.empty(); }
  uint8_t byte() {
    if (rest_.empty()) return 0;
    const auto b = static_cast<uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    return b;
  }
  /// Mostly small, sometimes anything.
  uint64_t number() {
    const uint8_t b = byte();
    if (b < 250) return b;
    uint64_t n = 0;
    for (int i = 0; i < 8; ++i)
      n = n << 8 | byte();
    return n;
  }
  std::string_view text() {
    const size_t size = byte() % 64;
    const std::string_view found = rest_.substr(0, size);
    rest_.remove_prefix(found.size());
    return found;
  }

private:
  std::string_view rest_;
};

std::string frame_of(bytes_left& in, uint64_t salt) {
  std::string body;
  format::frame_header frame;
  const uint8_t shape = in.byte();
  frame.records = shape % 8;
  frame.is_continued = (shape & 64) != 0;
  frame.closes_segment = (shape & 128) != 0;
  for (uint32_t i = 0; i < frame.records; ++i) {
    const auto kind = static_cast<format::record_kind>(in.byte() % 16);
    const stream_seq sequence{in.number()};
    const auto time = static_cast<int64_t>(in.number());
    const std::string subject{in.text()}, headers{in.text()}, text{in.text()};
    std::string record(format::record_bytes + subject.size() + headers.size() + text.size(), '\0');
    format::encode_record(kind, {sequence, time, subject, headers, text}, record.data());
    body += record;
  }
  frame.body_bytes = static_cast<uint32_t>(body.size() + (in.byte() == 1 ? in.number() : 0));
  frame.durable = static_cast<uint32_t>(in.number());
  frame.salt = salt;
  frame.next = stream_seq{in.number()};
  frame.live = stream_seq{in.number()};
  std::string head(format::frame_bytes, '\0');
  format::encode_frame(frame, head.data());
  return head + body;
}

std::string segment_of(bytes_left& in, uint64_t number) {
  format::segment_header header;
  header.number = header.last_number = number;
  header.last_number += in.byte() == 1;
  header.first = stream_seq{in.number()};
  header.salt = in.byte();
  header.complete_bytes = in.number();
  std::string bytes(format::header_bytes, '\0');
  format::encode_header(header, bytes.data());
  for (uint8_t frames = in.byte() % 8; frames > 0; --frames)
    bytes += frame_of(in, header.salt);
  return bytes;
}

std::unique_ptr<stream_store> open(file_system& files, bool encrypts) {
  store_options options;
  if (encrypts) options.key = std::make_shared<data_key>("key", cipher_kind::chacha);
  options.directory = "s";
  options.random = [] { return uint64_t{42}; };
  auto opened = stream_store::open(files, options);
  return opened ? std::move(*opened) : nullptr;
}

void check_messages(const stream_store& store) {
  const store_state state = store.state();
  uint64_t seen = 0;
  for (stream_seq at = state.first; seen < state.messages; ++at, ++seen) {
    const search_result found = store.next(any_tail, at, 1);
    require(found.what == search_result::outcome::found);
    at = found.sequence;
    require(store.contains(at) && static_cast<bool>(store.read(at)));
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  const std::string_view all{reinterpret_cast<const char*>(data) + 1, size - 1};
  memory_file_system files;
  require(static_cast<bool>(files.make_directory("s")));
  if (data[0] % 2 == 0) {
    require(static_cast<bool>(replace_file(files, "s/1.seg", all)));
  } else {
    bytes_left in{all};
    for (uint64_t number = 1; number < 4 && !in.empty(); ++number)
      require(static_cast<bool>(
          replace_file(files, "s/" + std::to_string(number) + ".seg", segment_of(in, number))));
  }

  auto store = open(files, (data[0] & 128) != 0);
  if (!store) return 0;
  check_messages(*store);
  const store_state before = store->state();
  if (before.last > format::max_sequence - 10) return 0;
  const stream_seq added = store->append("a.b", "", "c", 1);
  const auto job = store->take_job();
  require(static_cast<bool>(job->run()));
  store->committed(*job);
  store.reset();

  store = open(files, (data[0] & 128) != 0);
  require(store != nullptr);
  require(store->contains(added));
  require(store->state().messages == before.messages + 1);
  require(store->state().bytes == before.bytes + 34);
  check_messages(*store);
  return 0;
}
