// The default bound of sessions: the room that the store has left.
#include <algorithm>
#include <array>

#include "actors/mqtt/store/store_limits.hpp"
#include "test/actors/fixtures/mqtt_store.hpp"
#include "test/catch.hpp"

namespace troupe::mqtt::room_test {
namespace {

using namespace std::chrono_literals;

/// A store of 1,000 kilobytes, whose reserve is 62.
struct bounded_store {
  bounded_store() {
    s.limit_bytes = 1'000'000;
    s.share_bytes = 250'000;
    s.greet();
  }

  void absent(const std::string& id, const std::string& subject) {
    s.open(++members, id, subject);
    s.leave(members);
  }
  void stuck(const std::string& id, const std::string& subject) {
    s.open(++members, id, subject);
    s.submit(feed_op{member_id{members}, {.level = feed_level::nothing}});
  }
  void publish(std::string_view subject, int kilobytes) {
    for (; kilobytes > 0; --kilobytes)
      s.publish(subject, std::string(935, 'x'));
  }
  /// Returns the kilobytes that were published until the next report of that kind.
  int publish_until(std::string_view subject, std::string_view report) {
    const auto before = reports(report);
    int kilobytes = 0;
    for (; kilobytes < 1100 && reports(report) == before; ++kilobytes)
      publish(subject, 1);
    return kilobytes;
  }
  std::ptrdiff_t reports(std::string_view what) const {
    return std::ranges::count(s.reports, what);
  }
  bool has_session(const std::string& id) {
    s.submit(troupe::test::mqtt_store::request(++members, id));
    return s.attached.was_present;
  }
  /// Keeps the channel alive meanwhile.
  void pass(std::chrono::seconds time) {
    for (; time > 0s; time -= 1s) {
      s.pass(1s);
      s.submit_bytes({});
    }
  }

  troupe::test::mqtt_store s;
  uint64_t members = 0;
};

} // namespace

TEST_CASE_METHOD(bounded_store, "mqtt room: a session is named early, and ends in a shortage",
                 "[mqtt]") {
  const int others = GENERATE(0, 600);
  s.other_bytes = static_cast<uint64_t>(others) * 1000;
  if (GENERATE(false, true)) stuck("large", "t");
  else absent("large", "t");
  absent("small", "u");
  publish("u", 10);
  const int until_named = publish_until("t", "share");
  CHECK(until_named == Approx(others == 0 ? 250 : 65).margin(20));
  CHECK(others + until_named + publish_until("t", "ended") == Approx(935).margin(12));
  pass(70s);
  CHECK(reports("ended") == 1);
  CHECK(s.figures().messages == 10);
}

TEST_CASE_METHOD(bounded_store, "mqtt room: a session keeps its messages while there is room",
                 "[mqtt]") {
  absent("a", "t");
  publish("t", 900);
  pass(100s);
  s.restart();
  s.greet();
  pass(100s);
  CHECK(s.figures().messages == 900);
}

TEST_CASE_METHOD(bounded_store, "mqtt room: a sudden shortage is announced for a minute",
                 "[mqtt]") {
  absent("a", "t");
  absent("tiny", "u");
  publish("t", 100);
  publish("u", 20);
  pass(10s);
  CHECK(reports("share") == 0);
  s.other_bytes = 1'000'000;
  pass(59s);
  CHECK(reports("share") > 0);
  CHECK(reports("ended") == 0);
  const bool makes_room = GENERATE(false, true);
  if (makes_room) s.other_bytes = 0;
  pass(200s);
  CHECK(has_session("a") == makes_room);
  CHECK(has_session("tiny")); // its end would not help
}

TEST_CASE_METHOD(bounded_store, "mqtt room: only the largest session ends", "[mqtt]") {
  absent("largest", "t");
  absent("large", "u");
  stuck("connected", "v");
  publish("u", 200);
  publish("v", 400);
  if (GENERATE(false, true)) publish_until("t", "ended");
  else { // the disk shows the freed room late
    publish("t", 300);
    s.unreleased_bytes = 1'000'000;
    pass(30s);
    s.unreleased_bytes = 0;
  }
  pass(100s);
  CHECK(s.figures().messages == 600);
  CHECK_FALSE(has_session("largest"));
}

TEST_CASE_METHOD(bounded_store, "mqtt room: sessions that share their messages all end", "[mqtt]") {
  for (const char* id : {"a", "b", "c"})
    absent(id, "t");
  publish_until("t", "ended");
  publish("t", 5);
  CHECK(s.figures().sessions == 0);
}

TEST_CASE("mqtt room: the tightest limit counts, and a large disk keeps little free", "[mqtt]") {
  constexpr int64_t mib = 1 << 20, gib = 1 << 30;
  store_room room(mib);
  CHECK_FALSE(room.is_short());
  room.add_limit("disk", 1000 * gib, 900 * gib);
  CHECK_FALSE(room.is_large(gib - 1));
  CHECK(room.is_large(gib));
  room.add_limit("disk", 1000 * gib, 257 * mib);
  CHECK_FALSE(room.is_short());
  room.add_limit("account", 8 * mib, 2 * mib);
  room.add_limit("stream", INT64_MAX, INT64_MAX);
  CHECK_FALSE(room.is_short());
  room.add_limit("account", 8 * mib, mib - 1); // the largest message would not fit
  CHECK(room.is_short());
  CHECK(room.name() == "account");
}

TEST_CASE("mqtt room: memory allows one record for each 512 bytes", "[mqtt]") {
  const auto room_with = [](int64_t records) {
    return store_limits{.bytes = 100 * records, .records = records, .memory_bytes = 512 * 1600}
        .room(1000);
  };
  CHECK_FALSE(room_with(0).is_short());
  CHECK_FALSE(room_with(1500).is_short());
  CHECK(room_with(1501).is_short());
  CHECK(room_with(1501).name() == "the server's memory");
}

TEST_CASE("mqtt room: a disk is short before it is full", "[mqtt]") {
  store_limits limits{.bytes = 1000, .server = {.used = 150'000}, .volume_room = 10'000};
  CHECK_FALSE(limits.room(1000).is_short());
  limits.volume_room = 9000;
  CHECK(limits.room(1000).is_short());
  CHECK(limits.room(1000).name() == "the disk");
}

TEST_CASE("mqtt room: a full disk ends no small session", "[mqtt]") {
  constexpr int64_t mib = 1 << 20;
  store_limits limits{.bytes = 10 * mib, .is_disk_full = true};
  CHECK(limits.room(mib).is_short());
  CHECK(limits.room(mib).name() == "a full disk or replica");
  CHECK(limits.room(mib).min_large_bytes() == 8 * mib);
  limits.bytes = 400 * mib;
  CHECK(limits.room(mib).min_large_bytes() == 100 * mib);
}

TEST_CASE("mqtt room: the follower with the least room counts", "[mqtt]") {
  const std::array followers{store_limits::follower{200'000, 0},
                             store_limits::follower{320'000, 250'000}};
  store_limits limits{.bytes = 50'000, .server = {1'000'000, 50'000}, .followers = followers};
  CHECK_FALSE(limits.room(1000).is_short());
  ++limits.bytes;
  CHECK(limits.room(1000).is_short());
  CHECK(limits.room(1000).name() == "a follower's limit");
}

TEST_CASE("mqtt room: a follower's full disk ends only a session that is large there", "[mqtt]") {
  constexpr int64_t mib = 1 << 20;
  const auto [limit, large] = GENERATE(table<int64_t, int64_t>({{3200, 100}, {-1, 1024}}));
  const std::array followers{store_limits::follower{.limit = limit * mib, .is_full = true}};
  store_limits limits{.bytes = large * mib - 1, .followers = followers};
  CHECK_FALSE(limits.room(mib).is_short());
  ++limits.bytes;
  CHECK(limits.room(mib).is_short());
  CHECK(limits.room(mib).min_large_bytes() == large * mib);
}

TEST_CASE("mqtt room: no session ends for a follower that it leaves without room", "[mqtt]") {
  const int64_t limit = GENERATE(0, 320'000);
  const std::array followers{store_limits::follower{limit, limit, true}};
  CHECK_FALSE(store_limits{.bytes = 50'000, .followers = followers}.room(1000).is_short());
}

TEST_CASE("mqtt room: a large follower's shortage hides none of the store's own", "[mqtt]") {
  const std::array followers{store_limits::follower{3'200'000, 3'090'000}};
  store_limits limits{.bytes = 50'000, .max_bytes = 100'000, .followers = followers};
  CHECK(limits.room(1000).name() == "the stream's max_bytes");
  limits.bytes = limits.max_bytes;
  CHECK(limits.room(1000).name() == "the stream's max_bytes");
}

} // namespace troupe::mqtt::room_test
