// Queues under other logins, changed filters and the bound of a session.
#include <algorithm>
#include <map>
#include <random>

#include "protocol/mqtt/topic.hpp"
#include "test/actors/fixtures/mqtt_store.hpp"
#include "test/catch.hpp"

namespace troupe::mqtt::queues_test {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

struct queues {
  queues() { s.greet(); }

  member_id come(std::string id, std::string user = "owner", uint64_t rights = 0) {
    attach_op login = troupe::test::mqtt_store::request(++members, std::move(id));
    login.user = std::move(user);
    login.feed.rights = rights;
    login.is_bound = is_bound;
    s.submit(login);
    return login.member;
  }
  void leave(member_id who) { s.submit(detach_op{who}); }
  reason subscribe(member_id who, std::string subject, uint8_t qos = 1, std::string queue = {}) {
    return s.submit(filter_op{who, {std::move(subject), std::move(queue), {.qos = qos}}});
  }
  /// Answers all deliveries, and returns their bodies.
  texts take(member_id who, std::optional<denial> denied = {}) {
    texts all;
    while (!s.deliveries.empty())
      for (const auto& one : std::exchange(s.deliveries, {})) {
        all.push_back(one.body);
        outcome = s.submit(ack_op{who, one.serial, false, denied});
      }
    return all;
  }
  void fail_over() {
    s.pass(50ms);
    s.restart();
    s.greet();
  }
  void queue_two(uint64_t rights = 0) {
    const member_id owner = come("a", "owner", rights);
    subscribe(owner, "t");
    leave(owner);
    s.publish("t", "1");
    s.publish("t", "2");
  }
  bool has_reported(std::string_view what) const { return std::ranges::count(s.reports, what) > 0; }

  troupe::test::mqtt_store s;
  uint64_t members = 0;
  reason outcome{};
  bool is_bound = false;
};

} // namespace

TEST_CASE_METHOD(queues, "mqtt queues: other rights delete nothing", "[mqtt]") {
  const std::string user = GENERATE("guest", "owner");
  const bool is_subscribed = GENERATE(false, true);
  queue_two();
  for (int visit = 0; visit < 2; ++visit) {
    const member_id visitor = come("a", user, 7);
    CHECK(take(visitor, denial{7, is_subscribed}).size() == (visit == 0 ? 2 : 0));
    CHECK_FALSE(is_failure(outcome));
    s.submit(detach_op{visitor, false, user == "guest" ? 0 : never_expires});
    fail_over();
  }
  s.publish("t", "3");
  CHECK(take(come("a")) == texts{"1", "2", "3"});
  s.pass(50ms);
  CHECK(s.records(record_kind::message) + s.records(record_kind::withheld) == 0);
}

TEST_CASE_METHOD(queues, "mqtt queues: the owner's own deny leaves nothing behind", "[mqtt]") {
  queue_two(7);
  CHECK(take(come("a", "owner", 7), denial{7, true}).size() == 2);
  CHECK(s.figures().messages == 0);
}

TEST_CASE_METHOD(queues, "mqtt queues: a bound session refuses another user", "[mqtt]") {
  queue_two();
  is_bound = true;
  come("a", "guest");
  CHECK(s.attached.code == reason::not_authorized);
  CHECK(take(come("a")) == texts{"1", "2"});
}

TEST_CASE_METHOD(queues, "mqtt queues: a job waits for a member that may read it", "[mqtt]") {
  const member_id staff = come("staff"), guest = come("guest", "guest", 7);
  for (const member_id who : {staff, guest})
    subscribe(who, "t", 1, "$share/g/t");
  leave(staff);
  s.publish("t", "job");
  s.publish("t", "live", with_live_groups(plain_block(1), texts{"$share/g/t"}));
  CHECK(take(guest, denial{7, true}) == texts{"job"});
  fail_over();
  CHECK(take(come("staff")) == texts{"job"});
  CHECK(s.figures().messages == 0);
}

TEST_CASE("mqtt queues: any change of QoS keeps each queued message, in order", "[mqtt]") {
  const texts filters{"a.*", "*.x", "a.x", "b.y", "b.>"}, subjects{"a.x", "a.y", "b.x", "b.y"};
  for (unsigned seed = 1; seed <= 40; ++seed) {
    INFO("seed " << seed);
    std::mt19937 random(seed);
    queues q;
    const member_id who = q.come("a");
    for (unsigned n = 0; n < seed % 2 * 62; ++n)
      q.subscribe(who, "idle." + std::to_string(n));
    const auto feed = [&](feed_level level) { q.s.submit(feed_op{who, {3, 999, level, 0}, true}); };
    std::map<std::string, uint8_t> qos;
    for (int round = 0; round < 4; ++round) {
      feed(feed_level::nothing);
      texts due;
      for (int n = 0; n < 40; ++n) {
        const std::string &filter = filters[random() % 5], &subject = subjects[random() % 4];
        q.subscribe(who, filter, qos[filter] = random() % 2 == 0 ? 0 : 1);
        q.s.publish(subject, std::to_string(n));
        if (std::ranges::any_of(qos, [&](const auto& one) {
              return one.second > 0 && filter_matches(one.first, subject);
            }))
          due.push_back(std::to_string(n));
        if (random() % 30 == 0) q.fail_over();
      }
      feed(feed_level::all);
      REQUIRE(q.take(who) == due);
      REQUIRE(q.s.figures().messages == 0);
    }
    q.s.submit(detach_op{who, false, 0});
    q.s.pass(50ms);
    REQUIRE(q.s.stream->totals().messages == q.s.records(record_kind::channel));
  }
}

TEST_CASE_METHOD(queues, "mqtt queues: a session ends at its share, counted once", "[mqtt]") {
  s.share_bytes = 100'000;
  const member_id who = come("a");
  for (const char* filter : {"t", "*", ">"})
    subscribe(who, filter);
  const bool stays = GENERATE(false, true);
  if (stays) s.submit(feed_op{who, {.level = feed_level::nothing}});
  else leave(who);
  int published = 0;
  for (; published < 300 && s.figures().sessions == 1; ++published) {
    if (published == 40 || published == 60) CHECK(has_reported("share") == (published == 60));
    s.publish("t", std::string(920, 'x'));
  }
  CHECK(published == Approx(stays ? 200 : 100).margin(12));
  CHECK(has_reported("ended"));
  CHECK(s.figures().messages == 0);
}

TEST_CASE_METHOD(queues, "mqtt queues: a disconnect does not end a large session", "[mqtt]") {
  s.share_bytes = 100'000;
  const member_id who = come("a");
  const bool is_shared = GENERATE(false, true);
  subscribe(who, "t", 1, is_shared ? "$share/g/t" : "");
  s.submit(feed_op{who, {.level = feed_level::nothing}});
  const auto publish = [&](int count) {
    for (int n = 0; n < count; ++n)
      s.publish("t", std::string(920, 'x'));
    s.pass(6s);
    return s.figures().sessions;
  };
  CHECK(publish(130) == 1);
  CHECK(has_reported("share"));
  leave(who);
  CHECK(publish(10) == 1);
  CHECK(publish(is_shared ? 110 : 30) == 0);
}

TEST_CASE_METHOD(queues, "mqtt queues: a start does not end a session beyond its share", "[mqtt]") {
  queue_two();
  s.share_bytes = 10;
  s.restart();
  s.greet();
  s.pass(20s);
  CHECK(take(come("a")) == texts{"1", "2"});
}

} // namespace troupe::mqtt::queues_test
