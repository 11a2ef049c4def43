#include <array>

#include "actors/raft/piece_queue.hpp"
#include "actors/raft/reassembly.hpp"
#include "actors/raft/send_window.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

using channel_list = std::vector<std::size_t>;

bool push_bytes(piece_queue& queue, std::size_t size) {
  const std::string body(size, 'x');
  return queue.push({}, meta_group, std::array{std::string_view(body)});
}

/// A channel that gets the pieces of a queue.
struct piece_channel {
  /// Returns the messages that arrive. The piece with the number `lost` does not.
  std::vector<std::string> carry(piece_queue& queue, std::size_t lost = SIZE_MAX) {
    std::vector<std::string> messages;
    for (std::size_t number = 0; !queue.empty(); queue.pop(), ++number) {
      const piece_queue::piece& next = queue.front();
      position += next.bytes.size();
      if (number == lost) continue;
      const std::string_view piece(next.bytes.data() + envelope_bytes,
                                   next.bytes.size() - envelope_bytes);
      const auto outcome = end.on_piece(
          {.position = position, .group = next.group, .total = next.total, .offset = next.offset},
          piece);
      if (outcome == reassembly::outcome::whole) messages.emplace_back(piece);
      if (outcome == reassembly::outcome::joined) messages.push_back(end.take_message());
    }
    return messages;
  }

  std::atomic<std::uint64_t> reserved{0};
  reassembly end{reserved};
  std::uint64_t position = 0;
};

} // namespace

TEST_CASE("raft pieces: a message of any size and parts arrives whole", "[raft]") {
  buffer_pool pool;
  piece_queue queue(pool);
  piece_channel channel;
  std::string all(3 * most_piece_bytes, '\0');
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i] = static_cast<char>(i % 251);
  std::vector<std::string> sent;
  for (const std::size_t size :
       {std::size_t{0}, std::size_t{1}, most_piece_bytes, most_piece_bytes + 1, all.size()}) {
    const std::string_view body = sent.emplace_back(all.substr(0, size));
    const std::string_view none;
    CHECK(
        queue.push({}, meta_group,
                   std::array{none, body.substr(0, size / 3), none, body.substr(size / 3), none}));
  }
  CHECK((channel.carry(queue) == sent));
  CHECK(channel.reserved == 0);
}

TEST_CASE("raft pieces: a lost piece costs its message and no other", "[raft]") {
  buffer_pool pool;
  for (std::size_t lost = 0; lost < 3; ++lost) {
    piece_queue queue(pool);
    piece_channel channel;
    push_bytes(queue, 2 * most_piece_bytes + 1);
    push_bytes(queue, 2 * most_piece_bytes + 2);
    const std::vector<std::string> arrived = channel.carry(queue, lost);
    REQUIRE(arrived.size() == 1);
    CHECK(arrived[0].size() == 2 * most_piece_bytes + 2);
  }
}

TEST_CASE("raft pieces: the start of one message and the end of a like one are not joined",
          "[raft]") {
  piece_channel channel;
  channel.end.on_piece({.position = 65, .total = 2}, "a");
  CHECK(channel.end.on_piece({.position = 260, .total = 2, .offset = 1}, "d")
        == reassembly::outcome::nothing);
}

TEST_CASE("raft pieces: unfinished messages are bounded in bytes and in time", "[raft]") {
  std::atomic<std::uint64_t> reserved{reassembly::most_bytes - 10};
  reassembly first(reserved), second(reserved);
  CHECK(first.on_piece({.total = 6}, "a") == reassembly::outcome::nothing);
  CHECK(second.on_piece({.total = 6}, "a") == reassembly::outcome::too_much);
  for (std::uint32_t tick = 0; tick <= reassembly::patience_ticks; ++tick)
    first.on_tick();
  CHECK(reserved == reassembly::most_bytes - 10);
}

TEST_CASE("raft pieces: an ack is due after 128 KiB and for a probe", "[raft]") {
  piece_channel channel;
  channel.end.on_piece({.position = 100}, "");
  CHECK(!channel.end.take_ack());
  channel.end.on_probe(200);
  CHECK(channel.end.take_ack() == 200U);
  CHECK(!channel.end.take_ack());
  channel.end.on_piece({.position = 200 + reassembly::bytes_between_acks}, "");
  CHECK(channel.end.take_ack());
}

TEST_CASE("raft pieces: a queue holds its bound and one large message", "[raft]") {
  buffer_pool pool;
  piece_queue queue(pool);
  CHECK(push_bytes(queue, 2 * piece_queue::most_bytes));
  CHECK(!push_bytes(queue, 2 * piece_queue::most_bytes));
  std::size_t taken = 0;
  while (push_bytes(queue, 16384 - envelope_bytes))
    ++taken;
  CHECK(taken == piece_queue::most_bytes / 16384);
  CHECK(pool.allocated_bytes() < 4 * piece_queue::most_bytes);
  queue.clear();
  CHECK(push_bytes(queue, 2 * piece_queue::most_bytes));
}

TEST_CASE("raft pieces: groups take turns, and each keeps its order", "[raft]") {
  buffer_pool pool;
  const std::string large(900'000, 'l'), middle(100'000, 'm');
  piece_queue queue(pool);
  const auto push = [&](std::uint64_t group, std::string_view body) {
    CHECK(queue.push({}, group_id{group}, std::array{body}, 16384));
  };
  push(1, large);
  push(1, "behind");
  push(2, middle);
  push(3, "beat");
  CHECK(
      (piece_channel().carry(queue) == std::vector<std::string>{"beat", middle, large, "behind"}));
  push(1, large);
  queue.pop();
  push(3, "beat");
  CHECK(queue.front().group == group_id{3});
}

TEST_CASE("raft pieces: groups wait for a backlog in their order, but small messages pass",
          "[raft]") {
  buffer_pool pool;
  piece_queue queue(pool);
  CHECK(queue.admits(meta_group, most_message_bytes));
  push_bytes(queue, piece_queue::backlog_bytes);
  CHECK(!queue.admits(meta_group, 100));
  CHECK(!queue.admits(group_id{9}, 100'000));
  CHECK(!queue.admits(group_id{8}, 100'000));
  CHECK(queue.admits(group_id{7}, 100));
  CHECK(queue.take_admitted().empty());
  queue.pop();
  CHECK(queue.take_admitted() == std::vector{group_id{9}});
  queue.clear();
  CHECK(queue.take_admitted() == std::vector{meta_group, group_id{8}});
}

TEST_CASE("raft window: the ports share it, and each keeps a part", "[raft]") {
  route_budget total;
  send_window busy(total, 2, 2), other(total, 2, 2);
  for (send_window* window : {&busy, &other})
    while (window->has_room())
      window->on_sent(1, 1024, {});
  CHECK(busy.position(1) == route_budget::first_bytes);
  CHECK(other.position(1) == (route_budget::first_bytes / 3 / 2 / 1024 + 1) * 1024);
  CHECK(!busy.on_ack(0, 1, {}));
  CHECK(!busy.on_ack(2, 0, {}));
  CHECK(busy.on_ack(1, busy.position(1), {}));
  CHECK(busy.on_ack(1, 1024, {}));
  CHECK(total.under_way() == other.position(1));
  CHECK(other.has_room());
}

TEST_CASE("raft window: probes ask for the acks that do not come", "[raft]") {
  route_budget total;
  send_window window(total, 1, 3);
  CHECK(window.on_sent(2, 50, {}));
  CHECK(!window.on_sent(2, 50, {}));
  CHECK(window.on_tick().empty());
  CHECK(window.on_blocked() == channel_list{2});
  CHECK(window.on_blocked().empty());
  CHECK(window.on_tick() == channel_list{2});
  CHECK(window.on_peer_back() == channel_list{2});
  window.on_ack(2, 100, {});
  CHECK(window.on_tick().empty());
  CHECK(window.on_peer_back().empty());
}

} // namespace troupe::raft
