// On any files of nats-server: the copy opens undamaged and with the same messages, and a
// consumer's pending messages are sorted and were delivered. The first byte chooses the file;
// records and index.db get right checksums.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/bytes.hpp"
#include "storage/files/memory_file_system.hpp"
#include "storage/import/copy_origin.hpp"
#include "storage/import/go_assignments.hpp"
#include "storage/import/go_consumer_replay.hpp"
#include "storage/import/go_format.hpp"
#include "storage/import/go_stream.hpp"
#include "storage/import/go_stream_log.hpp"
#include "storage/import/highway_hash.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

std::string block_of(std::string_view fields) {
  std::string block;
  for (format::byte_reader in{fields}; !in.rest().empty();) {
    std::string head;
    format::put_fixed(head, in.number());
    format::put_fixed(head, in.number());
    const std::string texts{in.sized()};
    format::put_fixed(block, static_cast<uint32_t>(30 + texts.size()));
    format::put_fixed(block.append(head), static_cast<uint16_t>(texts.size() / 2));
    format::put_fixed(block.append(texts), highway_hash(highway_key_of("S-1"), head + texts));
  }
  return block;
}

void check_copy(const std::string& name, const std::string& bytes) {
  memory_file_system files;
  require(files.make_directory("go/msgs") && files.make_directory("s")
          && replace_file(files, "go/msgs/1.blk", block_of("\1\1\2ab\2\2\2cd\5\3\2ab"))
          && replace_file(files, "go/msgs/" + name, bytes));
  store_options options;
  options.directory = "s";
  const auto copy = stream_store::open(files, options);
  require(copy && copy_go_messages(files, "go", "S", **copy));
  const auto again = stream_store::open(files, options);
  require(again && (*again)->recovery().notes.empty());
  const store_state a = (*copy)->state(), b = (*again)->state();
  require(a.messages == b.messages && a.bytes == b.bytes && a.first == b.first && a.last == b.last
          && a.subjects == b.subjects);
}

void check_consumer(const result<consumer_state>& state) {
  if (!state) return;
  stream_seq before{};
  for (const pending_message& message : state->pending) {
    require(before < message.stream && message.stream <= state->delivered.stream
            && message.deliveries > 0);
    before = message.stream;
  }
}

/// A record that is applied again changes no stream's presence.
void check_assignments(std::string_view bytes) {
  go_assignments all;
  const auto apply = [&](go_op op, std::string_view data) {
    return op == go_op::snapshot || apply_go_meta_entry(op, data, all); // that may take 1 GiB
  };
  if (!read_go_log_record(bytes, apply)) return;
  const size_t streams = all.size();
  require(read_go_log_record(bytes, apply) && all.size() == streams);
}

/// A stream that is empty and has used up all sequences lacks no message of its log.
void check_logs(std::string_view bytes) {
  consumer_config config;
  config.ack = bytes.size() % 2 == 0 ? ack_policy::explicit_acks : ack_policy::all;
  go_consumer_replay consumer{config, {}};
  go_stream_log stream;
  read_go_log_record(bytes, [&](go_op op, std::string_view data) {
    stream.add_entry(op, data);
    return consumer.apply(op, data);
  });
  check_consumer(consumer.state());
  require(!stream.missing(stream_seq{UINT64_MAX}, 0).starts_with("the "));
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  std::string bytes{reinterpret_cast<const char*>(data) + 1, size - 1};
  const int kind = data[0] % 6;
  if (const auto sources = read_go_sources(bytes))
    for (const source_position& at : sources->positions)
      require(at.sequence <= INT64_MAX / 2
              && at.identity.find_first_of(" \n") == std::string::npos);
  check_assignments(bytes);
  check_logs(bytes);
  if (const auto origin = decode_origin(bytes))
    require(decode_origin(encode_origin(*origin)) == origin);
  if (kind == 3) format::put_fixed(bytes, highway_hash(highway_key_of("S"), bytes));
  if (kind < 2) check_copy("1.blk", kind == 0 ? bytes : block_of(bytes));
  else if (kind < 4) check_copy(kind == 2 ? "1.idx" : "index.db", bytes);
  else if (kind == 4) check_consumer(read_go_consumer_state(bytes));
  else if (const auto meta = read_go_meta(bytes)) require(!read_go_meta(meta->config));
  return 0;
}
