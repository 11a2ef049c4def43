// The pure parts of a consumer's actor.
#include <string>
#include <vector>

#include "actors/jetstream/consumer/read_turns.hpp"
#include "actors/jetstream/consumer/waiting_acks.hpp"
#include "actors/jetstream/consumer/worker_pacing.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace std::chrono_literals;

TEST_CASE("waiting acks: hold 4 MiB, and warn of the first, second, fourth ... that they drop") {
  waiting_acks acks;
  const auto add = [&acks](uint64_t seq) {
    const size_t quarter = size_t{1024} * 1024 - sizeof(waiting_acks::ack);
    return acks.add({{}, {}, std::string(quarter, 'x'), stream_seq{seq}, ack_path::near});
  };
  for (uint64_t seq = 1; seq <= 4; ++seq)
    CHECK(add(seq) == waiting_acks::verdict::waits);
  std::vector<uint64_t> warned;
  for (int n = 0; n < 9; ++n)
    if (add(5) == waiting_acks::verdict::dropped_warn) warned.push_back(acks.refused());
  CHECK(warned == std::vector<uint64_t>{1, 2, 4, 8});
  CHECK(!acks.has_one_for(stream_seq{5}));

  int64_t budget = INT64_MAX;
  const auto is_readable = [](const waiting_acks::ack& one) { return one.about != stream_seq{2}; };
  CHECK(acks.take_some(budget, is_readable).sequence == stream_seq{2});
  CHECK(add(5) == waiting_acks::verdict::waits);
  CHECK(add(6) == waiting_acks::verdict::dropped);
  budget = 1;
  CHECK(acks.take_some(budget, [](const auto&) { return true; }).what
        == delivery_step::outcome::more);
  CHECK(acks.size() == 3);
}

TEST_CASE("read turns: acks and deliveries share the disk") {
  using outcome = delivery_step::outcome;
  read_turns turns;
  const auto run = [&turns](outcome of_acks, outcome of_deliveries) {
    return value(turns
                     .run([=] { return delivery_step{of_acks, stream_seq{1}}; },
                          [=] { return delivery_step{of_deliveries, stream_seq{2}}; })
                     .sequence);
  };
  for (const uint64_t expected : {1U, 2U, 1U, 2U}) {
    CHECK(run(outcome::needs_read, outcome::needs_read) == expected);
    CHECK(run(outcome::needs_read, outcome::needs_read) == 0);
    turns.on_read();
  }
  CHECK(run(outcome::more, outcome::needs_read) == 1);
  CHECK(run(outcome::needs_read, outcome::damaged) == 2);
  CHECK(run(outcome::needs_read, outcome::waits) == 1);
}

TEST_CASE("worker pacing: workers are bounded, and only idle ones go to another connection") {
  worker_pacing workers;
  const worker_ptr asking = workers.worker_of(1, 0s);
  const size_t held = workers.worker_of(2, 0s)->number, idle = workers.worker_of(3, 0s)->number;
  workers.on_notice(held, {pace_order::hold}, 1 << 20, 0s);
  CHECK(workers.worker_of(4, 999ms)->number > idle);
  CHECK(workers.worker_of(5, 1s)->number == idle);
  CHECK(workers.worker_of(1, 1s) == asking);
  for (uint64_t connection = 6; connection < 1000; ++connection)
    REQUIRE(workers.worker_of(connection, 1s)->number > 0);
  CHECK(workers.size() == worker_pacing::most_workers + 1);
}
