#include "storage/import/go_format.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "protocol/compress/s2.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/line_word.hpp"
#include "storage/bytes.hpp"
#include "storage/import/highway_hash.hpp"

namespace troupe::storage {
namespace {

using format::byte_reader;

constexpr uint8_t go_magic = 22, go_index_magic = 11;
constexpr size_t go_sum_bytes = 8;
constexpr size_t max_go_block_bytes = 128 << 20;
constexpr uint32_t go_headers_bit = 1U << 31;
/// The two bits above mark erased messages and tombstones.
constexpr uint64_t go_sequence_mask = (uint64_t{1} << 62) - 1;

error go_damage() { return {errc::malformed, "the file is damaged or has an unknown version"}; }

stream_seq go_sequence(uint64_t field) { return stream_seq{field & go_sequence_mask}; }

uint64_t take_signed(byte_reader& in) { return format::at_distance(0, in.number()); }

void skip_numbers(byte_reader& in, int count) {
  for (; count > 0; --count)
    in.number();
}

/// 0 if the file is of another kind or too new.
int take_version(byte_reader& in, uint8_t magic, int highest) {
  const bool is_known = in.fixed<uint8_t>() == magic;
  const int version = in.fixed<uint8_t>();
  return is_known && version <= highest ? version : 0;
}

result<void> read_go_records(std::string_view bytes, const highway_key& key,
                             const go_record_visitor& visit) {
  std::string summed;
  for (byte_reader block{bytes}; !block.rest().empty();) {
    const size_t offset = bytes.size() - block.rest().size();
    const auto size = block.fixed<uint32_t>();
    byte_reader in{block.bytes(uint64_t{size & ~go_headers_bit} - sizeof size - go_sum_bytes)};
    const auto sum = block.fixed<uint64_t>();
    summed = in.rest().substr(0, 16);
    const auto sequence = in.fixed<uint64_t>();
    message_view record;
    record.sequence = go_sequence(sequence);
    record.time = in.fixed<int64_t>();
    record.subject = in.bytes(in.fixed<uint16_t>());
    if ((size & go_headers_bit) != 0) record.headers = in.bytes(in.fixed<uint32_t>());
    record.body = in.rest();
    summed.append(record.subject).append(record.headers).append(record.body);
    if (!block.ok() || !in.ok() || highway_hash(key, summed) != sum)
      return error{errc::malformed, "damaged from byte " + std::to_string(offset) + " on"};
    if (sequence > go_sequence_mask) visit({record.sequence, record.time, {}, {}, {}}, true);
    else if (sequence != 0) visit(record, false);
  }
  return {};
}

/// Nodes of a tree, each with its first sequence, a bitmap and its height.
void take_sequence_set(byte_reader& in, std::vector<sequence_range>& into) {
  const int version = take_version(in, go_magic, 2);
  if (version == 0) return in.fail();
  auto nodes = in.fixed<uint32_t>();
  in.fixed<uint32_t>(); // the number of sequences
  for (; nodes > 0 && in.ok(); --nodes) {
    const stream_seq base = go_sequence(in.fixed<uint64_t>());
    const std::string_view bits = in.bytes(version == 1 ? 512 : 256);
    for (size_t i = 0; i < 8 * bits.size(); ++i)
      if ((static_cast<uint8_t>(bits[i / 8]) >> (i % 8) & 1) != 0) extend_ranges(into, base + i);
    in.fixed<uint16_t>();
  }
}

void add_go_index(go_index& into, const go_index& more) {
  for (const auto& [number, first] : more.block_firsts)
    into.block_firsts[number] = std::max(into.block_firsts[number], first);
  into.removed.insert(into.removed.end(), more.removed.begin(), more.removed.end());
  if (more.last <= into.last) return;
  into.last = more.last;
  into.last_time = more.last_time;
}

} // namespace

result<void> read_go_block(std::string_view bytes, std::string_view stream, uint64_t number,
                           const go_record_visitor& visit) {
  const highway_key key = highway_key_of(std::string{stream} + "-" + std::to_string(number));
  if (!bytes.starts_with("cmp\x01")) return read_go_records(bytes, key, visit);
  byte_reader in{bytes.substr(4)};
  in.number(); // the plain size
  auto plain = read_s2(in.bytes(in.rest().size() - go_sum_bytes), max_go_block_bytes);
  // The size of a plain record can look like the mark.
  if (!plain || !in.ok()) return read_go_records(bytes, key, visit);
  return read_go_records(plain->append(in.rest()), key, visit); // the last sum is not compressed
}

result<void> read_go_stream_index(std::string_view bytes, std::string_view stream, go_index& into) {
  byte_reader whole{bytes};
  byte_reader in{whole.bytes(bytes.size() - go_sum_bytes)};
  if (highway_hash(highway_key_of(stream), in.rest()) != whole.fixed<uint64_t>())
    return go_damage();
  const int version = take_version(in, go_index_magic, 4);
  if (version == 0) return go_damage();
  go_index found;
  skip_numbers(in, 2); // messages, bytes
  found.removed.push_back({{}, value(go_sequence(in.number()))});
  in.number(); // first time
  found.last = go_sequence(in.number());
  found.last_time = static_cast<int64_t>(take_signed(in));
  for (uint64_t subjects = in.number(); subjects > 0 && in.ok(); --subjects)
    if (!in.sized().empty()) skip_numbers(in, in.number() > 1 || version >= 4 ? 2 : 1);
  for (uint64_t blocks = in.number(); blocks > 0 && in.ok(); --blocks) {
    const uint64_t number = in.number();
    in.number(); // bytes
    found.block_firsts[number] = go_sequence(in.number());
    skip_numbers(in, 3); // first time, last sequence and time
    const uint64_t removed = in.number();
    skip_numbers(in, std::min(version - 1, 2)); // messages with a TTL, with a schedule
    if (removed > 0) take_sequence_set(in, found.removed);
  }
  if (!in.ok()) return go_damage();
  add_go_index(into, found);
  return {};
}

result<void> read_go_block_index(std::string_view bytes, uint64_t number, go_index& into) {
  if (bytes.empty()) return {};
  byte_reader in{bytes};
  const int version = take_version(in, go_magic, 2);
  go_index found;
  const uint64_t messages = in.number();
  in.number(); // bytes
  const stream_seq first = found.block_firsts[number] = go_sequence(in.number());
  in.number(); // first time
  found.last = go_sequence(in.number());
  found.last_time = static_cast<int64_t>(take_signed(in));
  uint64_t removed = in.number();
  in.bytes(go_sum_bytes);
  // The file has no checksum of its own.
  if (version == 0 || (messages > 0 && messages + removed != found.last + 1 - first))
    return go_damage();
  if (version == 2 && removed > 0) take_sequence_set(in, found.removed);
  for (; version == 1 && removed > 0 && !in.rest().empty(); --removed)
    extend_ranges(found.removed, go_sequence(value(first) + in.number()));
  if (!in.ok()) return go_damage();
  add_go_index(into, found);
  return {};
}

result<go_meta> read_go_meta(std::string_view json) {
  json_reader reader;
  const auto document = reader.read(json);
  simdjson::dom::object fields;
  std::string_view created;
  if (!document || document->get(fields) || fields["Created"].get(created)) return go_damage();
  const auto time = parse_api_time(created);
  if (!time) return go_damage();
  go_meta meta{time->unix_ns(), {}};
  json_writer w{meta.config};
  w.begin_object();
  for (const auto field : fields) {
    if (field.key == "Created" || field.key == "Name") continue;
    w.key(field.key);
    w.raw(simdjson::minify(field.value));
  }
  w.end_object();
  return meta;
}

result<consumer_state> read_go_consumer_state(std::string_view bytes) {
  consumer_state state;
  if (bytes.empty()) return state;
  byte_reader in{bytes};
  if (take_version(in, go_magic, 2) != 2) return go_damage();
  for (consumer_position* position : {&state.ack_floor, &state.delivered}) {
    position->consumer = consumer_seq{in.number()};
    position->stream = stream_seq{in.number()};
    if (value(position->stream) > go_sequence_mask) return go_damage();
  }
  std::map<stream_seq, pending_message> pending;
  uint64_t count = in.number();
  const uint64_t base_seconds = count > 0 ? take_signed(in) : 0;
  for (; count > 0 && in.ok(); --count) {
    const stream_seq stream = state.ack_floor.stream + in.number();
    const consumer_seq consumer{value(state.ack_floor.consumer) + in.number()};
    const auto time = static_cast<int64_t>((base_seconds - take_signed(in)) * 1'000'000'000);
    if (stream > state.ack_floor.stream && stream <= state.delivered.stream)
      pending[stream] = {stream, consumer, time, 1};
  }
  for (count = in.number(); count > 0 && in.ok(); --count) {
    const stream_seq stream = state.ack_floor.stream + in.number();
    const uint64_t repeats = std::min<uint64_t>(in.number(), 1U << 31);
    if (stream == stream_seq{} || stream > state.delivered.stream) continue;
    // The file does not say when such a message was first delivered.
    const consumer_seq guess{value(state.ack_floor.consumer) + 1};
    const pending_message exhausted{stream, std::min(guess, state.delivered.consumer), 0, 0};
    pending.try_emplace(stream, exhausted).first->second.deliveries =
        static_cast<uint32_t>(repeats + 1);
  }
  if (!in.ok()) return go_damage();
  for (const auto& entry : pending)
    state.pending.push_back(entry.second);
  return state;
}

result<go_sources> read_go_sources(std::string_view bytes) {
  byte_reader in{bytes};
  if (in.fixed<uint8_t>() != 1) return go_damage();
  auto count = in.fixed<uint64_t>();
  go_sources found;
  found.last = std::max(go_sequence(in.fixed<uint64_t>()), stream_seq{1}) - 1;
  for (; count > 0 && in.ok(); --count) {
    source_position at;
    int blanks = 0;
    for (const char c : in.sized()) // blanks behind the second one are within functions
      if (c != ' ' || ++blanks <= 2) at.key += c;
    at.sequence = in.number();
    at.identity = in.sized();
    if (at.sequence > go_sequence_mask || !is_line_word(at.identity)) return go_damage();
    found.positions.push_back(std::move(at));
  }
  if (!in.ok()) return go_damage();
  return found;
}

} // namespace troupe::storage
