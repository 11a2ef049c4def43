// The routing cores of `actors/links`, with links that record their lines.
#include <deque>
#include <string>
#include <vector>

#include "actors/links/delivery_core.hpp"
#include "actors/links/forecast_core.hpp"
#include "actors/links/offer_core.hpp"
#include "actors/links/standby_core.hpp"
#include "protocol/peer/offer_group.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::links;
using namespace std::chrono_literals;

namespace {

using lines = std::vector<std::string>;

struct recording_link final : server_link {
  member* self = nullptr;
  lines sent;
  bool awaits_pong = false;

  void probe() override { awaits_pong = true; }
  bool is_probing() const override { return awaits_pong; }
  void send(std::string_view bytes) override {
    sent.emplace_back(bytes.substr(0, bytes.size() - crlf.size()));
  }
  bool send_message(const peer_message& /*line*/, std::string_view /*payload*/, buffer* /*owner*/,
                    const routing::message& /*source*/) override {
    return true;
  }
  void notify_publisher(uint64_t /*number*/, const pace_notice& /*notice*/) override {}
  void pause_for_link(reactor_index /*target*/) override {}
  void set_silent(bool is_silent) { is_silent_ = is_silent; }
  lines take() { return std::exchange(sent, {}); }
};

struct routing_bench {
  interest_core interest{"A", 1};
  delivery_core delivery{interest, "A", 1};
  interest_source clients;
  std::deque<recording_link> links;
  nanos now = 1h;

  recording_link& connect(link_kind kind, const std::string& name,
                          const std::function<void(link_role&)>& more = {}) {
    recording_link& link = links.emplace_back();
    auto& role = const_cast<link_role&>(link.role()); // NOLINT(*-const-cast): there is no directory
    role.kind = kind;
    (kind == link_kind::route ? role.server_id : role.cluster) = name;
    if (is_leaf_connection(kind)) role.account = "A";
    if (more) more(role);
    link.self = &interest.join(role);
    interest.attach(*link.self, &link);
    return link;
  }
  void tell(recording_link& link, std::string_view subject, int32_t weight = 1,
            std::string_view queue = {}) {
    peer_op op;
    op.kind = weight == 0 ? peer_op_kind::unsubscribe : peer_op_kind::subscribe;
    op.subject = subject;
    op.queue = queue;
    op.weight = weight;
    interest.change(*link.self, link, op, now);
  }
  size_t targets(std::string_view subject, bool from_leaf = false) {
    return delivery
        .plan(subject, {.receivers = everybody, .all_queues = true, .from_leaf = from_leaf})
        .size();
  }
};

std::string group_in(const std::string& line) {
  const size_t at = line.find(offer_group_prefix);
  REQUIRE(at != std::string::npos);
  return line.substr(at, line.find(' ', at) - at);
}

} // namespace

TEST_CASE_METHOD(routing_bench, "links: an isolated leaf node gets no message of another") {
  recording_link& leaf = connect(link_kind::leaf, "l", [](link_role& r) { r.is_isolated = true; });
  tell(leaf, "plain");
  tell(leaf, "work", 1, "q");
  for (const char* subject : {"plain", "work"}) {
    CHECK(targets(subject) == 1);
    CHECK(targets(subject, true) == 0);
    CHECK(targets(subject) == 1);
  }
}

TEST_CASE_METHOD(routing_bench, "links: a silent server gets only what no other member can take") {
  const std::string_view group = GENERATE(as<std::string_view>{}, "q", "_sys_.api");
  recording_link& far = connect(link_kind::outbound_gateway, "east");
  recording_link& peer = connect(link_kind::route, "b");
  const auto chosen = [&] {
    const auto plan = delivery.plan("work", {.receivers = other_servers, .queues = {&group, 1}});
    REQUIRE(plan.size() == 1);
    return plan[0].server;
  };
  tell(far, "work", 1, group);
  tell(peer, "work", 1000, group);
  tell(peer, "plain");
  CHECK(chosen() == peer.self);
  peer.set_silent(true);
  interest.on_links_changed();
  CHECK(chosen() == far.self);
  CHECK(targets("plain") == 1);
  tell(far, "work", 0, group);
  CHECK(chosen() == peer.self);
  interest.set(clients, "work", group, 1, now); // its shard has drawn the other servers
  CHECK(chosen() == nullptr);
}

TEST_CASE_METHOD(routing_bench, "links: a loop subject that comes around is not passed on") {
  recording_link& old = connect(link_kind::hub, "a");
  tell(old, "$LDS.a");
  recording_link& added = connect(link_kind::leaf, "c");
  CHECK(added.take() == lines{"LS+ $LDS.a"});
  tell(added, "$LDS.a");
  CHECK(old.take().empty());

  // A subject that is younger than both connections has to get back to its owner.
  tell(added, "$LDS.c");
  tell(old, "$LDS.c");
  CHECK(old.take() == lines{"LS+ $LDS.c"});
  CHECK(added.take() == lines{"LS+ $LDS.c"});

  // A second uplink of a leaf cluster keeps the subject when the first one ends.
  tell(old, "$LDS.c", 0);
  tell(connect(link_kind::leaf, "c"), "$LDS.c");
  tell(added, "$LDS.c", 0);
  CHECK(old.take().empty());
}

TEST_CASE_METHOD(routing_bench, "links: a hub on trial hears only this server's loop subject") {
  interest_source own{.kind = source_kind::offer};
  recording_link& hub = connect(link_kind::hub, "a");
  hub.self->trial_ends = now + 1s;
  interest.set(own, "$LDS.own", {}, 1, now);
  recording_link& leaf = connect(link_kind::leaf, "b");
  tell(leaf, "$LDS.b");
  tell(leaf, "x");
  CHECK(interest.end_trials(now) == now + 1s);
  CHECK(hub.take() == lines{"LS+ $LDS.own", "LS+ x"});
  CHECK(interest.end_trials(now + 1s) == nanos::max());
  CHECK(hub.take() == lines{"LS+ $LDS.b"});
}

TEST_CASE_METHOD(routing_bench, "links: an old peer knows the origin while there is only one") {
  recording_link& peer =
      connect(link_kind::route, "p", [](link_role& r) { r.understands = leaf_support::announced; });
  recording_link &first = connect(link_kind::leaf, "edge"),
                 &second = connect(link_kind::leaf, "edge");
  tell(first, "bar");
  tell(second, "bar");
  CHECK(peer.take() == lines{"LS+ edge A bar"});
  interest.set(clients, "bar", {}, 1, now);
  CHECK(peer.take() == lines{"RS+ A bar ", "RS- A bar", "RS+ A bar", "RS- A bar ", "RS+ A bar"});
  tell(second, "bar", 0);
  CHECK(peer.take().empty());
  interest.set(clients, "bar", {}, 0, now);
  CHECK(peer.take().back() == "LS+ edge A bar");
  tell(first, "bar", 0);
  CHECK(peer.take() == lines{"LS- A bar"});

  tell(first, "work", 2, "q");
  tell(first, "work", 3, "q");
  CHECK(peer.take() == lines{"LS+ edge A work q 2", "LS+ edge A work q 3"});
  tell(connect(link_kind::leaf, "other"), "work", 1, "q");
  CHECK(peer.take().back() == "RS+ A work q 4");
}

TEST_CASE_METHOD(routing_bench, "links: routes and leaf nodes count as subscriptions") {
  recording_link& peer = connect(link_kind::route, "p");
  tell(peer, "x");
  tell(peer, "x", 5, "q");
  tell(connect(link_kind::leaf, "l"), "x");
  tell(connect(link_kind::outbound_gateway, "g"), "x");
  interest.set(clients, "x", {}, 1, now);
  CHECK(interest.remote_claims() == 3);
  interest.leave(*peer.self);
  interest.sweep(SIZE_MAX);
  CHECK(interest.remote_claims() == 1);
}

TEST_CASE_METHOD(routing_bench, "offers: a server with peers asks its hub as one of a group") {
  offer_core offers(interest, "A", "self");
  recording_link &hub = connect(link_kind::hub, "core"), &leaf = connect(link_kind::leaf, "below");
  offers.set_subjects({"charge"}, {}, now);
  CHECK(hub.take() == lines{"LS+ charge"});
  CHECK(offers.scope_of({}, now) == offer_scope::server);

  recording_link& peer = connect(link_kind::route, "peer");
  offers.follow_peers(now);
  const std::string group = group_in(hub.sent.at(0));
  const std::vector<std::string_view> named{"q", group}, foreign{"$SYS..OFFER.other"};
  const std::string witness = group_in(hub.sent.at(1));
  CHECK(hub.take() == lines{"LS+ charge " + group + " 1", "LS+ charge " + witness + " 1"});
  CHECK(leaf.take() == lines{"LS+ charge"});
  CHECK(peer.take().empty());
  CHECK(offers.scope_of({}, now) == offer_scope::server); // it was on its way
  now += offer_core::handover_time;
  offers.on_deadline(now);
  now += 1h;
  offers.on_deadline(now);
  CHECK(offers.scope_of({}, now) == offer_scope::server); // the uplink has a backlog
  hub.awaits_pong = false;
  now = offers.deadline();
  offers.on_deadline(now);
  CHECK(hub.take() == lines{"LS- charge " + witness, "LS- charge"});
  CHECK(offers.scope_of({}, now) == offer_scope::none);
  CHECK(offers.scope_of(foreign, now) == offer_scope::none);
  CHECK(offers.scope_of(named, now) == offer_scope::cluster);

  SECTION("its peer names the same group, another site or account does not") {
    const auto group_of = [](const char* account, const char* self, const char* other) {
      routing_bench there;
      offer_core theirs(there.interest, account, self);
      there.connect(link_kind::route, other);
      theirs.follow_peers(there.now);
      theirs.set_subjects({"charge"}, {}, there.now);
      return group_in(there.connect(link_kind::hub, "core").take().at(0));
    };
    CHECK(group_of("A", "peer", "self") == group);
    CHECK(group_of("B", "peer", "self") != group);
    CHECK(group_of("A", "one", "two") != group);
  }
  SECTION("the source of a mapping is plain interest as well") {
    offers.set_subjects({}, {"charge"}, now);
    CHECK(hub.take() == lines{"LS+ charge"});
    offers.set_subjects({"charge"}, {}, now);
    CHECK(hub.take() == lines{"LS- charge"});
  }
  SECTION("a hub with rules for groups is asked plainly") {
    CHECK(connect(link_kind::hub, "strict", [](link_role& r) { r.limits_groups = true; }).take()
          == lines{"LS+ charge"});
  }
  SECTION("alone again, it asks plainly") {
    interest.leave(*peer.self);
    offers.follow_peers(now);
    CHECK(hub.take() == lines{"LS+ charge", "LS- charge " + group});
    CHECK(offers.scope_of(named, now) == offer_scope::cluster);
  }
}

TEST_CASE_METHOD(routing_bench, "offers: a server that was alone claims no copy for others") {
  offer_core offers(interest, "A", "self");
  recording_link& hub = connect(link_kind::hub, "core");
  offers.set_subjects({}, {"mapped.>"}, now);
  connect(link_kind::route, "peer");
  offers.follow_peers(now);
  const std::string group = group_in(hub.sent.at(1)), witness = group_in(hub.sent.at(2));
  using names = std::vector<std::string_view>;
  CHECK(offers.scope_of(names{"q"}, now) == offer_scope::server);
  CHECK(offers.scope_of(names{witness}, now) == offer_scope::none);
  CHECK(offers.scope_of(names{witness, group}, now) == offer_scope::cluster);
}

TEST_CASE_METHOD(routing_bench, "forecasts: a gateway is expected to want what it creates") {
  forecast_core forecasts(interest);
  recording_link& gateway = connect(link_kind::outbound_gateway, "east");
  const std::string pull = "$JS.API.CONSUMER.MSG.NEXT.S.C";
  forecasts.on_request(*gateway.self, "$JS.API.CONSUMER.INFO.S.C", "", now);
  CHECK(targets(pull) == 0);
  forecasts.on_request(*gateway.self, "$JS.API.CONSUMER.CREATE.S.C.x", "", now);
  CHECK(targets(pull) == 1);
  CHECK(targets("$JS.ACK.S.C.1.1.1.1.0") == 1);
  CHECK(targets("$JS.API.CONSUMER.MSG.NEXT.S.D") == 0);

  SECTION("until it says so itself") {
    tell(gateway, pull);
    forecasts.on_announced(pull, now);
    CHECK(targets(pull) == 1);
    tell(gateway, pull, 0);
    CHECK(targets(pull) == 0);
  }
  SECTION("for a while after the last request") {
    forecasts.on_request(*gateway.self, "$JS.API.CONSUMER.DURABLE.CREATE.S.C", "", now + 1s);
    forecasts.on_deadline(now + forecast_core::patience);
    CHECK(targets(pull) == 1);
    forecasts.on_deadline(forecasts.deadline());
    CHECK(targets(pull) == 0);
  }
  SECTION("while it is there") {
    forecasts.forget(*gateway.self);
    CHECK(targets(pull) == 0);
    CHECK(forecasts.deadline() == nanos::max());
  }
  SECTION("within a bound") {
    for (size_t i = 0; i < forecast_core::max_filters / 2; ++i)
      forecasts.on_request(*gateway.self, "$JS.API.CONSUMER.CREATE.S" + std::to_string(i), "", now);
    CHECK(targets(pull) == 0);
  }
  SECTION("the subjects and gets of a stream too") {
    forecasts.on_request(*gateway.self, "$JS.API.STREAM.CREATE.T",
                         R"({"name":"T","subjects":["t.*","a b"],"allow_direct":true})", now);
    CHECK(targets("t.1") == 1);
    CHECK(targets("$JS.API.DIRECT.GET.T.t.1") == 1);
    CHECK(targets("a b") == 0);
  }
}

TEST_CASE_METHOD(routing_bench,
                 "handover: the nearest reactor, else the server that announced last") {
  const std::vector<std::string_view> named{"_sys_.S"};
  const auto taker = [&] {
    const auto plan = delivery.plan("s.1", {.receivers = everybody, .queues = named});
    REQUIRE(plan.size() == 1);
    return plan[0];
  };
  recording_link &a = connect(link_kind::route, "a"), &b = connect(link_kind::route, "b"),
                 &c = connect(link_kind::route, "c");
  tell(a, "s.*", 100, named[0]);
  tell(b, "s.1", 1, named[0]);
  tell(c, "s.*", 1, named[0]);
  tell(connect(link_kind::outbound_gateway, "g"), "s.*", 1, named[0]);
  CHECK(taker().server == c.self);
  tell(a, "s.*", 99, named[0]);
  tell(c, "s.*", 0, named[0]);
  CHECK(taker().server == b.self);
  tell(a, "s.*", 100, named[0]);
  CHECK(taker().server == a.self);

  interest_source second{.reactor = 2}, first{.reactor = 1};
  interest.set(first, "s.*", named[0], 1, now);
  interest.set(second, "s.*", named[0], 1, now);
  tell(c, "s.*", 1, named[0]);
  CHECK(taker().server == nullptr);
  CHECK(taker().reactor == 1);
}

TEST_CASE_METHOD(routing_bench, "handover: the plan is made once, for the groups that are named") {
  const std::vector<std::string_view> named{"_sys_.S"};
  tell(connect(link_kind::route, "a"), "s", 1, named[0]);
  for (int i = 0; i < 1000; ++i)
    REQUIRE(delivery.plan("s", {.receivers = everybody, .queues = named}).size() == 1);
  CHECK(delivery.plans_made() == 1);
  CHECK(delivery.plan("s", {.receivers = everybody}).empty());
  CHECK(delivery.plan("s", {.receivers = everybody, .all_handover_groups = true}).size() == 1);

  // From a route it is passed on only if the sender has named the group.
  const source_kinds here = receivers_behind(link_kind::route, "s");
  CHECK(delivery.plan("s", {.receivers = here, .all_handover_groups = true}).empty());
  CHECK(delivery.plan("s", {.receivers = here, .all_queues = true, .all_handover_groups = true})
            .empty());
  const auto passed = delivery.plan("s", {.receivers = here, .queues = named});
  REQUIRE(passed.size() == 1);
  CHECK(passed[0].hops == 1);
}

TEST_CASE_METHOD(routing_bench,
                 "handover: a forecast stands for the group until that is announced") {
  forecast_core forecasts(interest);
  const auto troupe = [](link_role& r) { r.is_troupe = true; };
  recording_link &asked = connect(link_kind::outbound_gateway, "a", troupe),
                 &other = connect(link_kind::outbound_gateway, "b", troupe);
  forecasts.on_request(*asked.self, "$JS.API.STREAM.CREATE.T", R"({"name":"T"})", now);
  const auto groups = [&] {
    lines all;
    for (const delivery_target& to :
         delivery.plan("T", {.receivers = everybody, .all_queues = true}))
      all.insert(all.end(), to.queues.begin(), to.queues.end());
    return all;
  };
  CHECK(groups() == lines{"_sys_.*"});
  tell(other, "*", 1, "_sys_.T");
  CHECK(groups() == lines{"_sys_.T"});
}

TEST_CASE_METHOD(routing_bench,
                 "links: a publish group's interest outlasts its leader for a while") {
  standby_core standby(interest);
  recording_link &peer = connect(link_kind::route, "p"), &other = connect(link_kind::route, "o");
  recording_link& gateway = connect(link_kind::inbound_gateway, "g");
  tell(peer, "$NRG.T.P.1", 1, "_sys_.p.1");
  gateway.take();
  for (const int32_t weight : {1, 0}) {
    tell(peer, "s", weight, "_sys_.p.1");
    standby.advance(now);
  }
  CHECK(gateway.take() == lines{"RS+ A s _sys_.p.1 1"});
  CHECK(other.take().empty());
  CHECK(targets("s") == 0);
  SECTION("until its time is up") { now += standby_core::lasts_for; }
  SECTION("unless the stream ends") { tell(peer, "s", 1, "_sys_.e.1"); }
  SECTION("or moves to another cluster") {
    tell(connect(link_kind::outbound_gateway, "g"), "s", 1, "_sys_.p.1");
  }
  gateway.take();
  standby.advance(now);
  CHECK(gateway.take() == lines{"RS- A s _sys_.p.1"});
  CHECK(standby.deadline() == nanos::max());
}

TEST_CASE_METHOD(routing_bench, "links: only a stream that takes stamps from here has a standby") {
  standby_core standby(interest);
  recording_link& from = connect(GENERATE(link_kind::route, link_kind::outbound_gateway), "f");
  const bool takes_stamps = GENERATE(false, true);
  if (takes_stamps) tell(from, "$NRG.T.P.1", 1, "_sys_.p.1");
  for (const int32_t weight : {1, 0}) {
    tell(from, "s", weight, "_sys_.p.1");
    standby.advance(now);
  }
  CHECK(interest.match("s").empty() != takes_stamps);
  CHECK(from.take().empty());
  standby.advance(now + standby_core::lasts_for);
  CHECK(interest.match("s").empty());
}

TEST_CASE_METHOD(routing_bench, "links: a declined shared message follows the live markers") {
  const auto as_troupe = [](link_role& r) { r.is_troupe = true; };
  recording_link& peer = connect(link_kind::route, "p", as_troupe);
  recording_link& edge = connect(link_kind::leaf, "l", as_troupe);
  const std::string_view group = "$share/g/a", marker = "$MQTT.live.$share/g/a";
  const auto picked = [&](uint8_t hops) {
    const auto to =
        delivery.plan("a", {.receivers = other_servers, .queues = {&group, 1}, .hops = hops});
    REQUIRE(to.size() == 1);
    CHECK(to[0].queues.at(0) == group);
    return to[0].server;
  };
  tell(peer, "a", 1, group);
  tell(edge, "a", 1, group);
  interest.set(clients, "a", group, 1, now);
  interest.set(clients, "$MQTT.live.a", marker, 1, now);
  CHECK(picked(1) == peer.self); // not back to the live member that has declined
  tell(edge, "$MQTT.live.a", 1, marker);
  CHECK(picked(0) == peer.self);
  CHECK(picked(1) == edge.self);
  CHECK(picked(5) == peer.self);
}
