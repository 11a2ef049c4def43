#include <string>
#include <vector>

#include "actors/jetstream/migrate/moved_config.hpp"
#include "actors/jetstream/migrate/plan_core.hpp"
#include "actors/jetstream/migrate/position_core.hpp"
#include "actors/jetstream/migrate/traffic_core.hpp"
#include "actors/session/migration_border.hpp"
#include "test/catch.hpp"

namespace troupe::jetstream::migrate_test {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;
using numbers = std::vector<std::uint64_t>;

planned_stream planned(const std::string& account, const std::string& members) {
  const auto config = read_stream_config("{" + members + "}");
  REQUIRE(config);
  return {account, *config};
}

/// Each group as its names, and behind `!` its unsafe origins.
texts plan_of(const std::vector<planned_stream>& streams) {
  texts out;
  for (const move_group& group : plan_moves(streams)) {
    std::string& text = out.emplace_back();
    for (const std::size_t n : group.streams)
      text += streams[n].config.name;
    for (const std::string& origin : group.unsafe_origins)
      text += "!" + origin;
  }
  return out;
}

numbers pending_of(const found_position& found) {
  numbers out;
  for (const storage::pending_message& m : found.state.pending)
    out.push_back(value(m.stream));
  return out;
}

std::string ack_of(const char* consumer, int sequence) {
  return "$JS.ACK.S." + std::string(consumer) + ".1." + std::to_string(sequence) + ".1.1.0";
}

} // namespace

TEST_CASE("migration: copies move before their origins, or with them") {
  const auto origin = planned("A", R"("name":"O","subjects":["o.>"])");
  const auto queue = planned("A", R"("name":"Q","subjects":["q.>"],"retention":"workqueue")");
  CHECK(plan_of({origin, planned("A", R"("name":"M","mirror":{"name":"O"})"),
                 planned("A", R"("name":"X","sources":[{"name":"M"}])")})
        == texts{"X", "M", "O"});
  CHECK(plan_of({planned("A", R"("name":"M","mirror":{"name":"O"},"mirror_direct":true)"), origin})
        == texts{"OM"});
  CHECK(plan_of({origin, queue, planned("A", R"("name":"X","sources":[{"name":"O"},{"name":"Q"}])"),
                 planned("A", R"("name":"Y","mirror":{"name":"X"})")})
            .front()
        == "Y");
  CHECK(plan_of({queue, planned("A", R"("name":"X","sources":[{"name":"Q"}])")}) == texts{"QX"});
  CHECK(plan_of({queue, planned("B", R"("name":"X","sources":[{"name":"Q"}])")})
        == texts{"Q", "X"});
  CHECK(plan_of({origin, queue, planned("A", R"("name":"R","republish":{"dest":"o.$1.x"})")})
        == texts{"Q", "RO"});
  CHECK(plan_of({planned("A", R"("name":"X","sources":[{"name":"Y"}])"),
                 planned("A", R"("name":"Y","sources":[{"name":"X"}])")})
        == texts{"Y", "X"});
  const auto far = [](const std::string& name) {
    return planned("B", R"("name":"F","mirror":{"name":")" + name + R"(","external":{"api":"a"}})");
  };
  CHECK(plan_of({origin, far("O")}) == texts{"F", "O"});
  CHECK(plan_of({queue, far("Q")}) == texts{"F!Q", "Q"});
  CHECK(plan_of({far("Z")}) == texts{"F!Z"});
}

TEST_CASE("migration: a marked configuration gives the original back") {
  const stream_config original =
      planned("A",
              R"("name":"S","subjects":["a","b.>"],"storage":"file","no_ack":true,)"
              R"("max_msg_size":8,)"
              R"("allow_direct":true,"republish":{"src":">","dest":"r.>"},"metadata":{"k":"v"})")
          .config;
  CHECK(!is_marked_as_moved(original));
  CHECK(probed_config(original).subjects == texts{"a", "b.>", "$TROUPE.MOVED.S"});
  stream_config moved = moved_config(original);
  CHECK((moved.subjects == texts{"$TROUPE.MOVED.S"} && !moved.republish && !moved.allow_direct));
  CHECK(moved.max_msg_size == std::ssize(probe_headers));
  moved.metadata["_nats.ver"] = "2.15.3";
  CHECK(is_marked_as_moved(moved));
  CHECK(unmoved_config(moved) == original);
  CHECK(unmoved_config(probed_config(original)) == original);
  CHECK(to_text(paused_for_move) == "2200-01-01T00:00:00Z");
}

TEST_CASE("migration: the acks that were seen and the count give a consumer's position") {
  using enum ack_policy;
  moved_consumer consumer{"C", {}, 0, {{15, 20}, {10, 10}, 2}, {{14, 14}, {18, 20}}};
  const numbers kept{12, 14, 16, 18, 20};
  found_position found = find_position(consumer, explicit_acks, kept, 7);
  CHECK((pending_of(found) == numbers{12, 16} && found.surplus == 0));
  CHECK(value(found.state.ack_floor.stream) == 11);
  CHECK(value(found.state.delivered.stream) == 20);
  consumer.acked = {{14, 14}};
  CHECK(find_position(consumer, explicit_acks, kept, 7).surplus == 2);
  CHECK(pending_of(find_position(consumer, all, kept, 7)) == numbers{16, 18, 20});
  CHECK(pending_of(find_position(consumer, none, kept, 7)).empty());
  consumer = {"C", {}, 0, {{2, 20}, {0, 0}, 2}, {}}; // it began at 18
  found = find_position(consumer, explicit_acks, kept, 7);
  CHECK((pending_of(found) == numbers{18, 20} && found.surplus == 0));

  const consumer_summary with_gaps{{15, 20}, {10, 10}, 2};
  CHECK(!knows_all_acks(explicit_acks, with_gaps, {{30, 40}, {14, 19}, 3}));
  CHECK(knows_all_acks(explicit_acks, with_gaps, {{30, 40}, {15, 20}, 3}));
  CHECK(knows_all_acks(explicit_acks, {{15, 20}, {10, 10}, 5}, {{30, 40}, {10, 10}, 1}));
}

TEST_CASE("migration: a hold takes the traffic of its streams alone") {
  traffic_core core;
  core.watch(std::vector<moving_stream>{{"S", {"s.>", "$JS.>"}, {}}});
  CHECK(!core.is_held("s.a"));
  core.hold();
  for (const char* subject :
       {"s.a", "$JS.ACK.S.C.1.2.3.4.5", "$JS.ACK._.hash.S.C.1.2.3.4.5", "$JS.FC.S.C.x",
        "$JS.FC._.hash.S.C.x", "$JS.API.CONSUMER.MSG.NEXT.S.C", "$JS.API.DIRECT.GET.S.s.a",
        "$JS.API.STREAM.PURGE.S"})
    CHECK(core.is_held(subject));
  for (const char* subject : {"t.a", "$JS.ACK.T.S.1.2.3.4.5", "$JS.API.CONSUMER.MSG.NEXT.T.C",
                              "$JS.API.STREAM.INFO.S", "$JS.API.STREAM.PURGE.T", "$TROUPE.MOVED.S"})
    CHECK(!core.is_held(subject));
  core.end();
  CHECK(!core.is_held("s.a"));
}

TEST_CASE("migration: acks are noted within bounds, and a reset voids them") {
  traffic_core core;
  core.note({ack_of("C", 1), {}, {}}, {});
  core.watch(std::vector<moving_stream>{{"S", {}, {}}});
  for (const auto& [sequence, body] :
       {std::pair{4, "+ACK"}, {2, ""}, {3, "+TERM"}, {6, "+NXT"}, {7, "-NAK"}, {8, "+WPI"}})
    core.note({ack_of("C", sequence), {}, body}, {});
  core.note({ack_of("D", 1), {}, {}}, {});
  core.note({"$JS.API.CONSUMER.RESET.S.D", {}, {}}, {});
  REQUIRE(core.acks().size() == 2);
  CHECK(core.acks()[0].spans == std::vector<sequence_span>{{2, 4}, {6, 6}});
  CHECK((!core.acks()[0].is_void && core.acks()[1].is_void));
  for (int n = 0; n < static_cast<int>(traffic_core::most_ack_spans) + 10; ++n)
    core.note({ack_of("C", 10 + 2 * n), {}, {}}, {});
  CHECK(core.acks()[0].spans.size() == traffic_core::most_ack_spans - 1);
}

TEST_CASE("migration: the readers that still wait are woken once") {
  traffic_core core;
  const auto pull = [&](const char* stream, const char* reply, const char* body) {
    core.note({"$JS.API.CONSUMER.MSG.NEXT." + std::string(stream) + ".C", reply, body, 1}, 0s);
  };
  pull("S", "waits", "1");
  pull("S", "waits", R"({"batch":1,"expires":9000000000})");
  pull("S", "expired", R"({"batch":1,"expires":1000000000})");
  pull("S", "at.once", R"({"batch":1,"no_wait":true})");
  pull("T", "other", "1");
  core.note(
      {"$JS.API.CONSUMER.CREATE.S", "r", R"({"config":{"direct":true,"deliver_subject":"copy"}})"},
      0s);
  core.watch(std::vector<moving_stream>{{"S", {}, {}}});
  texts woken;
  for (const traffic_core::wake_up& one : core.wake_readers(5s))
    woken.push_back(one.subject + one.headers.substr(8, 4));
  CHECK(woken == texts{"copy 100", "waits 408"});
  CHECK(core.wake_readers(5s).empty());
}

TEST_CASE("migration: only the traffic of streams that have not moved leaves") {
  migration_border border;
  CHECK(!border.lets_out("A", "$JS.API.DIRECT.GET.OLD"));
  border.configure("SYS",
                   [](std::string_view, std::string_view stream) { return stream == "OLD"; });
  CHECK((border.lets_out("A", "orders") && border.lets_out("A", "$JS.API.DIRECT.GET.OLD")));
  CHECK(!border.lets_out("A", "$JS.ACK.S.C.1.2.3.4.5"));
  CHECK(!border.lets_out("A", "$JS.API.STREAM.INFO.OLD"));
  CHECK(border.lets_out("SYS", "$JS.API.STREAM.INFO.S"));
  CHECK(!border.lets_out("SYS", "$JS.API.SERVER.REMOVE"));
  border.mute("A", "pushed", "OLD");
  CHECK(border.lets_in("A", "pushed", "NATS/1.0 100 Idle Heartbeat\r\n\r\n"));
  border.mute("A", "pushed", "S");
  CHECK(!border.lets_in("A", "pushed", "NATS/1.0 100 Idle Heartbeat\r\n\r\n"));
  CHECK(border.lets_in("A", "pushed", "NATS/1.0\r\nA: b\r\n\r\n"));
  CHECK(border.lets_in("B", "pushed", "NATS/1.0 100 Idle Heartbeat\r\n\r\n"));
}

} // namespace troupe::jetstream::migrate_test
