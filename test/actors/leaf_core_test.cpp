// Two ends of a leaf connection, and the dials of a remote, under invented times.
#include <set>

#include "actors/leaf/remote_core.hpp"
#include "protocol/peer/pace_signal.hpp"
#include "test/actors/leaf_end.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

struct leaf_pair {
  explicit leaf_pair(const leaf::leaf_settings& both = {}) : hub(false, both), spoke(true, both) {}
  void settle() {
    while (!hub.sent.empty() || !spoke.sent.empty()) {
      spoke.receive(std::exchange(hub.sent, {}));
      hub.receive(std::exchange(spoke.sent, {}));
    }
  }
  leaf::leaf_end hub, spoke;
};

/// When an end that hears nothing more closes the connection.
leaf::nanos end_of_silence(leaf::leaf_end& end) {
  for (int i = 0; i < 100 && !end.closed; ++i)
    end.core.on_deadline(end.now = end.core.deadline());
  return end.now;
}

leaf::remote_core remote_at(const std::vector<std::string>& texts, bool shuffles, uint32_t seed) {
  std::vector<leaf_url> urls;
  urls.reserve(texts.size());
  for (const std::string& text : texts)
    urls.push_back(read_leaf_url(text, 7422).value());
  return {urls, shuffles, seed};
}

} // namespace

TEST_CASE("leaf: the MQTT store of a domain is asked on its own side of a border", "[leaf]") {
  leaf::leaf_permissions permissions;
  CHECK(permissions.may_send("$MQTT.store._.0", {}));
  permissions.set_border({.api = true, .own_api = {}, .own_store = "$MQTT.store.own."});
  CHECK_FALSE(permissions.may_send("$MQTT.store._.0", {}));
  CHECK_FALSE(permissions.may_send("$MQTT.store.own.0", {}));
  CHECK(permissions.may_send("$MQTT.store.other.0", {}));
  CHECK(permissions.may_send("$MQTT.node.1", {}));
}

TEST_CASE("leaf core: each wait has its limit", "[leaf]") {
  leaf_pair p;
  SECTION("for CONNECT and for the first INFO") {
    CHECK(end_of_silence(p.hub) == 2s);
    CHECK(p.hub.closed == closed_reason::authentication_timeout);
    CHECK(end_of_silence(p.spoke) == 1s);
  }
  SECTION("for PONGs") {
    p.settle();
    CHECK(end_of_silence(p.hub) == 1s + 4min);
    CHECK(p.hub.sent == "PING\r\nPING\r\n-ERR 'Stale Connection'\r\n");
  }
  SECTION("of the user and of the account") {
    p.settle();
    p.hub.core.bound({.user_expires = 90s});
    p.spoke.core.bound({.account_expires = 30s});
    CHECK(end_of_silence(p.hub) == 90s);
    CHECK(p.hub.sent.ends_with("'User Authentication Expired'\r\n"));
    CHECK(end_of_silence(p.spoke) == 30s);
  }
}

TEST_CASE("leaf core: s2_auto follows the round trip", "[leaf]") {
  leaf_pair p;
  p.settle();
  CHECK(p.hub.compression == compression_mode::s2_uncompressed);
  p.hub.core.on_deadline(1s);
  p.hub.now = 1070ms;
  p.settle();
  CHECK(p.hub.compression == compression_mode::s2_better);
}

TEST_CASE("leaf core: a fault of the configuration delays the next dial", "[leaf]") {
  leaf::leaf_settings settings;
  settings.min_version = "2.10.0";
  leaf_pair p(settings);
  leaf::nanos penalty = 30s;
  SECTION("the same cluster") { p.hub.info.cluster = p.spoke.info.cluster = "one"; }
  SECTION("an old version") {
    p.spoke.info.version = "2.9.25";
    penalty = 5s;
  }
  SECTION("a loop, whichever end sees it") {
    p.settle();
    (GENERATE(true, false) ? p.hub : p.spoke).receive("LS+ $LDS.own\r\n");
  }
  p.settle();
  CHECK(p.hub.closed);
  CHECK(p.spoke.core.penalty() == penalty);
}

TEST_CASE("leaf core: both ends agree on the subjects that cross", "[leaf]") {
  leaf::leaf_settings settings;
  settings.deny_imports = {"a.{{account-hash()}}", "b.{{account-hash-leaf-remote()}}"};
  leaf_pair p(settings);
  p.hub.terms.user.emplace().subscribe = {{"a.*", "b.*", "work q"}, {"a.no"}};
  p.settle();
  const leaf::leaf_permissions &hub = p.hub.core.permissions(), &spoke = p.spoke.core.permissions();
  for (const std::string& subject : std::vector<std::string>{
           "a." + account_hash("EDGE"), "b." + account_hash("HUB"), "a.no", "c"}) {
    CHECK_FALSE(hub.may_send(subject, {}));
    CHECK_FALSE(hub.may_send("_GR_.cluste.server." + subject, {}));
    CHECK_FALSE(spoke.may_announce(subject));
  }
  CHECK(hub.may_send("_GR_.cluste.server.a." + account_hash("HUB"), {}));
  CHECK(hub.may_send("work", "q"));
  CHECK_FALSE(hub.may_send("work", {}));
  for (const char* filter : {">", "*.x", "work", "$LDS.x"})
    CHECK(spoke.may_announce(filter));
}

TEST_CASE("leaf core: wider permissions keep denies and open requests", "[leaf]") {
  leaf::leaf_settings settings;
  settings.deny_imports = {"b.no"};
  leaf_pair p(settings);
  const bool is_troupe = GENERATE(true, false);
  p.hub.info.go = troupe_runtime;
  if (is_troupe) p.spoke.info.go = troupe_runtime;
  p.hub.sent = p.hub.core.greeting();
  config::permissions& user = p.hub.terms.user.emplace();
  user.subscribe = {{"a"}, {}};
  user.responses.emplace();
  p.settle();
  p.hub.core.permissions().on_request("inbox", {});
  user.subscribe->allow.emplace_back("b.*");
  p.hub.core.widen(user);
  p.settle();
  CHECK(p.hub.core.permissions().may_send("b.x", {}));
  CHECK(p.spoke.core.permissions().may_announce("b.x") == is_troupe);
  for (const char* subject : {"b.no", "c"}) {
    CHECK_FALSE(p.hub.core.permissions().may_send(subject, {}));
    CHECK_FALSE(p.spoke.core.permissions().may_announce(subject));
  }
  p.hub.receive("LMSG inbox 0\r\n\r\n");
  CHECK(p.hub.delivered == std::vector<std::string>{"inbox"});
}

TEST_CASE("leaf permissions: which changes take nothing away", "[leaf]") {
  using lists = config::subject_permission;
  const auto is_wider = [](const lists& before, const lists& now) {
    return leaf::takes_nothing_away(config::permissions{{}, before, {}},
                                    config::permissions{{}, now, {}});
  };
  CHECK(is_wider({{"a.x"}, {}}, {{"a.*", "b"}, {}}));
  CHECK(is_wider({{"a"}, {"n.>"}}, {{}, {"n.x"}}));
  CHECK(is_wider({{"a"}, {}}, {{"a", "b.*", "w q"}, {"b.x"}}));
  CHECK_FALSE(is_wider({{"a.*"}, {}}, {{"a.x", "b"}, {}}));
  CHECK_FALSE(is_wider({{}, {}}, {{"a"}, {}}));
  CHECK_FALSE(is_wider({{"a.*"}, {}}, {{"a.*"}, {"a.x"}}));
  CHECK_FALSE(is_wider({{}, {"a q"}}, {{}, {"a"}}));
  CHECK_FALSE(is_wider({{"a"}, {}}, {{"a", "a q"}, {}}));
  const config::permissions responds{{}, {}, config::response_permission{}};
  CHECK_FALSE(leaf::takes_nothing_away({}, responds));
  CHECK_FALSE(leaf::takes_nothing_away(responds, config::permissions{lists{{"a"}, {}}, {}, {}}));
  CHECK(leaf::takes_nothing_away(responds, {}));
}

TEST_CASE("leaf remote: pauses grow to four intervals, and an admission resets them", "[leaf]") {
  leaf::remote_core remote = remote_at({"a"}, true, 1);
  for (int attempt = 1; attempt < 40; ++attempt) {
    remote.begin_dial();
    CHECK(remote.deadline() == leaf::nanos::max());
    remote.on_ended(1s, {}, {});
    CHECK(remote.deadline() / 1s == (attempt < 8 ? 1 : attempt < 16 ? 2 : 4));
  }
  remote.on_admitted();
  remote.on_ended(1s, 30s, 100s);
  CHECK(remote.deadline() / 1s == 131);
  CHECK(remote.losses() == 1);
}

TEST_CASE("leaf remote: a thousand servers spread over the URLs and over a second", "[leaf]") {
  std::multiset<std::string> first;
  std::multiset<int64_t> tenths;
  for (uint32_t i = 1; i <= 1000; ++i) {
    leaf::remote_core remote = remote_at({"a", "b"}, true, i * 2654435761U);
    first.insert(remote.begin_dial().address);
    remote.on_ended(1s, {}, {});
    tenths.insert(remote.deadline() / 100ms);
  }
  CHECK(std::min(first.count("a:7422"), first.count("b:7422")) > 400);
  for (int64_t tenth = 10; tenth < 20; ++tenth)
    CHECK(tenths.count(tenth) > 60);
}

TEST_CASE("leaf remote: a hub adds addresses and nothing else", "[leaf]") {
  leaf::remote_core remote = remote_at({"wss://me:pw@hub:1"}, false, 1);
  remote.begin_dial();
  remote.discover({"gone:1"});
  remote.discover({"hub:1", "x\r\nHost: y:1", "x:99999", "ws://you@[::1]"});
  CHECK(remote.begin_dial() == leaf_url{{"[::1]:7422", "me", "pw"}, "wss", {}});
  CHECK(remote.certificate_names() == std::vector<std::string>{"hub", "::1"});
  CHECK(remote.begin_dial().address == "hub:1");
}
