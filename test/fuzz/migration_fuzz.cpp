// The answers of nats-server and the orders of other nodes during a migration, and the messages of
// clients that the guards read.
//
// No reader crashes. A stream's figures agree with each other, a marked configuration gives its
// original back, and a consumer's pending messages lie between its floor and its last delivery.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/plan_core.hpp"
#include "actors/jetstream/migrate/position_core.hpp"
#include "actors/jetstream/migrate/traffic_core.hpp"

using namespace troupe;
using namespace troupe::jetstream;

namespace {

void require(bool holds) {
  if (!holds) __builtin_trap();
}

void check_stream(const foreign_stream& stream) {
  require(stream.state.messages > 0 || stream.state.first == stream.state.last + 1);
  const stream_config original = unmoved_config(stream.config);
  require(unmoved_config(moved_config(original)).subjects == original.subjects);
  const std::vector<planned_stream> both{{"A", original}, {"B", original}};
  std::size_t planned = 0;
  for (const move_group& group : plan_moves(both))
    planned += group.streams.size();
  require(planned == 2);
}

void check_consumer(const moved_consumer& consumer, ack_policy policy) {
  const std::uint64_t last = consumer.summary.delivered.stream;
  std::vector<std::uint64_t> kept;
  if (last > 1) kept = {last - 1, last};
  const storage::consumer_state state = find_position(consumer, policy, kept, 1).state;
  for (const storage::pending_message& m : state.pending)
    require(m.stream > state.ack_floor.stream && m.stream <= state.delivered.stream
            && m.consumer > state.ack_floor.consumer && m.consumer <= state.delivered.consumer);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto stream = read_foreign_stream(bytes)) check_stream(*stream);
  const page_source one_page = [bytes](std::uint64_t offset) {
    return std::string(offset == 0 ? bytes : "");
  };
  if (const auto all = read_foreign_consumers(one_page))
    for (const foreign_consumer& one : *all)
      check_consumer({one.name, {}, 0, one.summary, {}}, one.config.ack);
  if (const auto message = read_foreign_message(bytes)) require(message->sequence > 0);
  static_cast<void>(all_listed_names(one_page));
  static_cast<void>(read_foreign_server(bytes));
  static_cast<void>(read_foreign_accounts(bytes));
  static_cast<void>(api_response(bytes).actual_last_sequence());
  if (const auto order = decode_fields<copy_order>(bytes))
    for (const moved_consumer& one : order->consumers)
      check_consumer(one, ack_policy::explicit_acks);

  traffic_core core;
  const auto order = decode_fields<desk_order>(bytes);
  const std::vector<moving_stream> one_stream{{"S", {"s.>"}, {}}};
  core.watch(order ? order->streams : one_stream);
  const std::string_view subject = bytes.substr(0, bytes.find(' '));
  core.note({subject, "inbox", bytes.substr(std::min(subject.size() + 1, size))}, {});
  for (const traffic_core::wake_up& one : core.wake_readers({}))
    require(is_valid_publish_subject(one.subject));
  core.hold();
  static_cast<void>(core.is_held(subject));
  return 0;
}
