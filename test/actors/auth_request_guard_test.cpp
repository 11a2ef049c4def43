// The guard of roles: every call and every header against every right.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/auth/role_core.hpp"
#include "actors/auth/role_subjects.hpp"
#include "actors/auth/session_guard.hpp"
#include "protocol/jetstream/publish_headers.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "test/catch.hpp"

namespace troupe::guard_test {
namespace {

struct fake_guard_port final : guard_port {
  std::string objection;

  std::string_view account_name() const override { return "A"; }
  std::string_view scope_objection() const override { return objection; }
  size_t size_factor() const override { return 1; }
  std::vector<std::string> destinations_of(std::string_view subject) const override {
    return {std::string(subject == "alias" ? "$JS.API.STREAM.DELETE.S" : subject)};
  }
  bool is_imported_api(std::string_view subject) const override {
    return subject.starts_with("js.");
  }
  bool is_imported(std::string_view subject) const override { return is_imported_api(subject); }
};

user_rules user_with(std::vector<std::string> names) {
  std::map<std::string, config::role_options> all;
  all["wide"].publish = {">", "$JS.>", "x"};
  all["wide"].subscribe = {">"};
  all["eu"].publish = all["eu"].subscribe = {"s.eu.>"};
  all["part"].streams = {{.name = "S", .read = {"s.eu.>"}}};
  all["read"].streams = {{.name = "S", .read = {">"}}};
  all["named"].streams = {{.name = "S", .consumers = {"C"}}};
  all["manage"].streams = {{.name = "S", .manage = true}};
  all["other"].streams = {{.name = "T", .manage = true}};
  all["all"].streams = {{.name = "*", .manage = true}};
  all["key"].buckets = {{.name = "b", .write = {"mine.*"}}};
  all["bucket"].buckets = {{.name = "b", .manage = true}};
  all["files"].objects = {{.name = "o", .write = {">"}}};
  user_rules user;
  user.identity = "user:u";
  user.roles = *role_core(all).compile(std::move(names));
  return user;
}

/// `-`: refused, `s`: with a scope, `+`: as it is.
char outcome(const user_rules& user, const guarded_message& message) {
  const guard_verdict verdict = guard_message(user, fake_guard_port{}, message);
  if (!verdict.is_allowed()) return '-';
  return verdict.scope.empty() ? '+' : 's';
}

/// For: no right on streams, a part of S, all of S, its consumer C, that and the part, `manage`
/// on S, and `manage` on T. Each also has the role `base`.
std::string outcomes(const std::string& base, const guarded_message& message) {
  std::string out;
  for (const std::string kind : {"none", "part", "read", "named", "both", "manage", "other"}) {
    std::vector<std::string> names{base};
    if (kind == "both") names = {base, "named", "part"};
    else if (kind != "none") names.push_back(kind);
    out += outcome(user_with(names), message);
  }
  return out;
}

struct walked_call {
  std::string expected, subject, body{};
};

const walked_call walked_calls[] = {
    {"+++++++", "API.INFO"},
    {"sssssss", "API.STREAM.NAMES"},
    {"sssssss", "API.STREAM.LIST"},
    {"-+++++-", "API.STREAM.INFO.S"},
    {"-++-++-", "API.STREAM.INFO.S", R"({"subjects_filter":"s.eu.*"})"},
    {"--+--+-", "API.STREAM.INFO.S", R"({"subjects_filter":"s.*.x"})"},
    {"-----+-", "API.STREAM.CREATE.S", R"({"name":"S"})"},
    {"-----+-", "API.STREAM.UPDATE.S", R"({"name":"S"})"},
    {"-----+-", "API.STREAM.DELETE.S"},
    {"-----+-", "API.STREAM.PURGE.S", R"({"filter":"s.eu.x"})"},
    {"-----+-", "API.STREAM.SNAPSHOT.S", R"({"deliver_subject":"_INBOX.a"})"},
    {"-------", "API.STREAM.SNAPSHOT.S", R"({"deliver_subject":"$KV.b.k"})"},
    {"-----s-", "API.STREAM.RESTORE.S", R"({"config":{"name":"S"}})"},
    {"-----+-", "API.STREAM.PEER.REMOVE.S"},
    {"-----+-", "API.STREAM.PEER.EVACUATE.S"},
    {"-----+-", "API.STREAM.CANCEL_MOVE.S"},
    {"-----+-", "API.STREAM.LEADER.STEPDOWN.S"},
    {"-----+-", "API.STREAM.MSG.DELETE.S", R"({"seq":1})"},
    {"--+--+-", "API.STREAM.MSG.GET.S", R"({"seq":1})"},
    {"--+--+-", "API.STREAM.MSG.GET.S", R"({"seq":1,"multi_last":["s.eu.x"]})"},
    {"-++-++-", "API.STREAM.MSG.GET.S", R"({"seq":1,"next_by_subj":"s.eu.>"})"},
    {"--+--+-", "API.STREAM.MSG.GET.S", R"({"last_by_subj":"s.eu.x"}{"LAST_BY_SUBJ":"s.us"})"},
    {"-++-++-", "API.DIRECT.GET.S.s.eu.x"},
    {"--+--+-", "API.DIRECT.GET.S.s.>"},
    {"--+--+-", "API.DIRECT.GET.S", R"({"seq":1,"batch":9})"},
    {"-++-++-", "API.DIRECT.GET.S", R"({"multi_last":["s.eu.x"]})"},
    {"--+--+-", "API.DIRECT.GET.S", R"({"multi_last":["s.eu.x",""]})"},
    {"-ss-s+-", "API.CONSUMER.CREATE.S", R"({"config":{}})"},
    {"-ss-s+-", "API.CONSUMER.CREATE.S.E.s.eu.x", R"({"config":{}})"},
    {"-ss-s+-", "API.CONSUMER.CREATE.S.E", R"({"config":{"name":"C","filter_subject":"s.eu.x"}})"},
    {"--s--+-", "API.CONSUMER.CREATE.S.C", R"({"config":{"filter_subjects":["s.eu.x","s.us"]}})"},
    {"-----+-", "API.CONSUMER.CREATE.S.E", R"({"config":{"direct":true}})"},
    {"-----+-", "API.CONSUMER.CREATE.S.E", R"({"config":{"sourcing":true}})"},
    {"-------", "API.CONSUMER.CREATE.S.E", R"({"config":{"deliver_subject":"js.INFO"}})"},
    {"-------", "API.CONSUMER.CREATE.S.E", "{"},
    {"----++-", "API.CONSUMER.DURABLE.CREATE.S.C",
     R"({"config":{"durable_name":"C","filter_subject":"s.eu.x"}})"},
    {"----ss-", "API.CONSUMER.CREATE.S.C",
     R"({"config":{"durable_name":"C","filter_subject":"s.eu.x","deliver_subject":"x"}})"},
    {"-ssss+-", "API.CONSUMER.NAMES.S"},
    {"-ssss+-", "API.CONSUMER.LIST.S"},
    {"-ss+++-", "API.CONSUMER.INFO.S.C"},
    {"-ss+++-", "API.CONSUMER.MSG.NEXT.S.C"},
    {"-ss-s+-", "API.CONSUMER.MSG.NEXT.S.E"},
    {"-ss-++-", "API.CONSUMER.DELETE.S.C"},
    {"-ss--+-", "API.CONSUMER.PAUSE.S.C"},
    {"-ss--+-", "API.CONSUMER.UNPIN.S.C"},
    {"-ss--+-", "API.CONSUMER.RESET.S.C"},
    {"-----+-", "API.CONSUMER.LEADER.STEPDOWN.S.C"},
    {"-----+-", "API.CONSUMER.PEER.REMOVE.S.C"},
    {"-----+-", "API.CONSUMER.PEER.EVACUATE.S.C"},
    {"-------", "API.META.LEADER.STEPDOWN"},
    {"-------", "API.META.RESCUE"},
    {"-------", "API.SERVER.REMOVE"},
    {"-------", "API.SERVER.EVACUATE"},
    {"-------", "API.ACCOUNT.PURGE.A"},
    {"-------", "API.ACCOUNT.STREAM.MOVE.A.S"},
    {"-------", "API.ACCOUNT.STREAM.CANCEL_MOVE.A.S"},
    {"-------", "API.STREAM.REDRIVE.S"},
    {"-------", "API.STREAM.FUTURE.S"},
    {"-------", "hub.API.STREAM.INFO.S"},
    {"-------", "hub.API.$KV.b.k"},
    {"-------", "EVENT.ADVISORY.API"},
    {"-ss+++-", "ACK.S.C.1.1.1.1.0"},
    {"-ss+++-", "ACK._.HASH.S.C.1.1.1.1.0"},
    {"-------", "ACK.S.C.1"},
    {"-ss+++-", "FC.S.C.x"},
    {"-ss+++-", "FC._.HASH.S.C.x"},
    {"-------", "FC."},
    {"-----+-", "SNAPSHOT.ACK.S.x.1"},
    {"-----+-", "SNAPSHOT.RESTORE.S.x"},
};

} // namespace

TEST_CASE("guard: every call against every right", "[guard]") {
  std::set<api_call> walked;
  for (const walked_call& one : walked_calls) {
    const std::string subject = "$JS." + one.subject;
    CAPTURE(subject, one.body);
    CHECK(outcomes("wide", {subject, "_INBOX.a.1", {}, one.body}) == one.expected);
    CHECK(outcomes("eu", {subject, "s.us.x", {}, one.body}) == "-------");
    walked.insert(parse_api_subject(subject).call);
  }
  for (int number = 1; number < 256; ++number) {
    const auto call = static_cast<api_call>(number);
    const bool exists =
        call == api_call::stream_redrive || response_type(call) != response_type(api_call::unknown);
    CAPTURE(number);
    CHECK(walked.contains(call) == exists);
    CHECK(action_of(call).empty() != exists);
  }
}

TEST_CASE("guard: every header against every right", "[guard]") {
  // A new member stops the build here: give its header a rule and a row.
  [[maybe_unused]] const auto [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o] = publish_headers{};
  [[maybe_unused]] const auto [p, q, r, s, t, u, v, w] = schedule_headers{};
  const auto with = [](const std::string& line) {
    return outcomes("eu",
                    {"s.eu.x", {}, "NATS/1.0\r\nNats-Expected-Stream: S\r\n" + line + "\r\n\r\n"});
  };
  for (const std::string key :
       {"Msg-Id", "Expected-Last-Msg-Id", "Expected-Last-Sequence", "TTL", "Incr", "Rollup",
        "Expected-Last-Subject-Sequence", "Stream-Source", "Schedule", "Schedule-TTL",
        "Schedule-Rollup", "Schedule-Time-Zone", "Schedule-Next", "Batch-Id", "Batch-Sequence",
        "Batch-Commit", "Request-Info"})
    CHECK(with("Nats-" + key + ": sub") == "+++++++");
  for (const std::string key : {"Nats-Schedule-Target", "Nats-Scheduler", "Nmqtt-Response"}) {
    CHECK(with(key + ": s.eu.y") == "+++++++");
    CHECK(with(key + ": s.us.y") == "-------");
  }
  CHECK(with("Nats-Consumer-Stalled: $JS.FC.S.C.x") == "-------");
  CHECK(with("Nats-Rollup:  ALL") == "-----+-");
  CHECK(with("Nats-Expected-Stream: T\r\nNats-Rollup: all") == "-----+-");
  CHECK(with("Nats-Schedule-Source: s.eu.y") == "-++-++-");
  CHECK(with("Nats-Schedule-Source: s.us.y") == "--+--+-");
  CHECK(with("Nats-Expected-Last-Subject-Sequence-Subject: s.eu.*") == "+++++++");
  CHECK(with("Nats-Expected-Last-Subject-Sequence-Subject: s.us.y") == "--+--+-");
  CHECK(outcomes("eu", {"s.eu.x", {}, "NATS/1.0\r\nNats-Rollup: all\r\n\r\n"}) == "-------");
  CHECK(outcomes("eu", {"s.eu.x", {}, "Nats-Rollup: all\r\n\r\n"}) == "-------");
}

TEST_CASE("guard: a stream takes and sends only what its manager may", "[guard]") {
  const user_rules user = user_with({"other", "part", "eu"});
  const std::map<std::string, char> cases{
      {R"("subjects":["s.eu.t"])", '+'},
      {R"("subjects":[])", '-'},
      {R"("subjects":["s.eu.t","_INBOX.a.>"])", '-'},
      {R"("subjects":["$KV.b.>"])", '-'},
      {R"("sources":[{"name":"S"}])", '-'},
      {R"("sources":[{"name":"S","filter_subject":"s.eu.>"}])", 's'},
      {R"("sources":[{"name":"S","subject_transforms":[{"src":"s.eu.x"},{"dest":">"}]}])", '-'},
      {R"("sources":[{"name":"T","external":{"api":"$JS.hub.API"}}])", '-'},
      {R"("sources":[{"name":"S","consumer":{"name":"C","deliver_subject":"s.eu.d"}}])", '-'},
      {R"("mirror":{"name":"S"})", '-'},
      {R"("mirror":{"name":"S","subject_transforms":[{"src":"s.eu.x","dest":"s.us.x"}]})", '-'},
      {R"("subjects":["s.eu.t.*"],"republish":{"dest":"s.eu.{{split(1,-)}}"})", 's'},
      {R"("subjects":["s.eu.t.*"],"republish":{"src":">"})", '-'},
      {R"("subjects":["s.eu.t.*"],"republish":{"dest":"s.$1.x"})", '-'},
      {R"("subjects":["s.eu.t.*"],"republish":{"dest":"{{split(1,-)}}.eu.x"})", '-'}};
  for (const auto& one : cases) {
    const std::string text = R"({"name":"T",)" + one.first + "}";
    const std::string nested = R"({"config":)" + text + "}";
    CAPTURE(text);
    CHECK(outcome(user, {"$JS.API.STREAM.CREATE.T", {}, {}, text}) == one.second);
    // The catalog judges the subjects of an update.
    const bool keeps = one.second == '-' && text.find("republish") == text.npos
                       && one.first.starts_with(R"("subjects")");
    CHECK(outcome(user, {"$JS.API.STREAM.UPDATE.T", {}, {}, text}) == (keeps ? 's' : one.second));
    CHECK(outcome(user, {"$JS.API.STREAM.RESTORE.T", {}, {}, nested})
          == (one.second == '-' ? '-' : 's'));
  }
}

TEST_CASE("guard: stored messages are fetched into inboxes", "[guard]") {
  for (const char* subject :
       {"$JS.API.CONSUMER.MSG.NEXT.S.C", "$JS.API.DIRECT.GET.S.s.eu.x", "$JS.ACK.S.C.1.1.1.1.0"}) {
    CHECK(outcomes("wide", {subject, "x"}) == "-------");
    CHECK(outcomes("wide", {subject, "_INBOX_u.1"}) == outcomes("wide", {subject, "_INBOX.u.1"}));
  }
}

TEST_CASE("guard: a writer of a store changes only its own keys", "[guard]") {
  const user_rules key = user_with({"key"}), files = user_with({"files"});
  const std::string rollup = "NATS/1.0\r\nNats-Rollup: all\r\n\r\n";
  CHECK(outcome(key, {"$KV.b.mine.x"}) == '+');
  CHECK(outcome(key, {"$KV.b.mine.>"}) == '-');
  CHECK(outcome(key, {"$KV.b.mine.x", {}, rollup}) == '-');
  CHECK(outcome(user_with({"bucket"}), {"$KV.b.mine.x", {}, rollup}) == '+');
  CHECK(outcome(key, {"$JS.API.INFO", "$KV.b.mine.x"}) == '-');
  const auto purge = [&](const std::string& filter) {
    const std::string body = "{\"filter\":\"" + filter + "\"}";
    return outcome(files, {"$JS.API.STREAM.PURGE.OBJ_o", {}, {}, body});
  };
  CHECK(purge("$O.o.C.x") == '+');
  CHECK(purge("$O.o.C.*") == '-');
  CHECK(purge("") == '-');
}

TEST_CASE("guard: a wildcard covers no subject of the server", "[guard]") {
  const user_rules wide = user_with({"wide"});
  for (const std::string subject :
       {"$KV.b.k", "$O.o.C.x", "$SYS.REQ.ACCOUNT.PING.CONNZ", "$MQTT.rmsgs.x", "$JSC.R.x", "_R_.x",
        "_INBOX.a.1", "_TROUPE.a.1.chunks"}) {
    CAPTURE(subject);
    CHECK(outcome(wide, {subject}) == '-');
    CHECK_FALSE(wide.roles->subscribes(subject));
  }
  CHECK(outcome(wide, {"js.INFO"}) == '-');
  CHECK(outcome(wide, {"x", "alias"}) == '-');
  CHECK(outcome(wide, {"$SYS.REQ.USER.INFO", "_INBOX.a"}) == '+');
}

TEST_CASE("guard: a call that it cannot read or confine is refused", "[guard]") {
  const user_rules part = user_with({"part"});
  const std::string padded = std::string(max_request_bytes, ' ') + R"({"subjects_filter":">"})";
  CHECK(outcome(part, {"$JS.API.STREAM.INFO.S", {}, {}, padded}) == '-');
  fake_guard_port port;
  port.objection = "no scopes";
  CHECK(guard_message(part, port, {"$JS.API.CONSUMER.INFO.S.C"}).refusal == "no scopes");
}

TEST_CASE("guard: no role restores without a scope", "[guard]") {
  const std::string body = R"({"config":{"name":"S"}})";
  CHECK(outcome(user_with({"wide", "all"}), {"$JS.API.STREAM.RESTORE.S", {}, {}, body}) == 's');
}

TEST_CASE("guard: a delivery needs read, or the name of its consumer", "[guard]") {
  for (const char* ack : {"$JS.ACK.S.C.1.1.1.1.0", "$JS.ACK._.HASH.S.C.1.1.1.1.0"}) {
    for (const char* role : {"read", "named", "manage"})
      CHECK(may_get_delivery(*user_with({role}).roles, "s.us.x", ack));
    for (const char* role : {"wide", "part", "other"})
      CHECK_FALSE(may_get_delivery(*user_with({role}).roles, "s.us.x", ack));
    CHECK(may_get_delivery(*user_with({"part"}).roles, "s.eu.x", ack));
  }
}

TEST_CASE("guard: a session caches subjects, and no answers", "[guard]") {
  const user_rules user = user_with({"eu"});
  const fake_guard_port port{};
  session_guard session;
  const auto allows = [&](const guarded_message& message, bool is_answer = false) {
    return session.check(user, port, message, is_answer).is_allowed();
  };
  CHECK(allows({"_INBOX.b.1"}, true));
  CHECK_FALSE(allows({"_INBOX.b.1"}));
  CHECK(allows({"s.eu.x"}));
  CHECK_FALSE(allows({"s.eu.x", "s.us.x"}));
  CHECK_FALSE(allows({"s.eu.x", {}, "NATS/1.0\r\nNats-Rollup: all\r\n\r\n"}));
}

TEST_CASE("guard: a cached verdict is of one consumer, in one form of ack", "[guard]") {
  const user_rules user = user_with({"named"});
  const fake_guard_port port{};
  session_guard session;
  const auto allows = [&](std::string_view subject) {
    return session.check(user, port, {subject}, {}).is_allowed();
  };
  CHECK(allows("$JS.ACK.S.C.1.1.1.1.0"));
  CHECK_FALSE(allows("$JS.ACK.S.C.T.D.1.1.1.1.0"));
  CHECK_FALSE(allows("$JS.ACK.S.C2.1.1.1.1.0"));
  CHECK(allows("$JS.ACK.T.D.S.C.1.1.1.1.0"));
  CHECK_FALSE(allows("$JS.ACK.T.D.S.C.1.1.0"));
}

TEST_CASE("guard: no cached verdict outlives forget_verdicts", "[guard]") {
  const user_rules before = user_with({"eu", "named"}), after = user_with({"other"});
  const fake_guard_port port{};
  for (const char* subject : {"s.eu.x", "$JS.API.CONSUMER.MSG.NEXT.S.C", "$JS.ACK.S.C.1.1.1.1.0",
                              "$JS.ACK._.A.S.C.1.1.1.1.0"}) {
    CAPTURE(subject);
    session_guard session;
    CHECK(session.check(before, port, {subject}, {}).is_allowed());
    CHECK(session.check(after, port, {subject}, {}).is_allowed()); // from the cache
    session.forget_verdicts();
    CHECK_FALSE(session.check(after, port, {subject}, {}).is_allowed());
  }
}

TEST_CASE("guard: only headers that need no right are plain", "[guard]") {
  const std::string front = "NATS/1.0\r\nContent-Type: a\r\nNats-Msg-Id: Nats-Rollup: all\r\n";
  CHECK(are_plain_headers(""));
  CHECK(are_plain_headers(front + "Nats-Expected-Last-Subject-Sequence: 1\r\n\r\n"));
  CHECK_FALSE(are_plain_headers(front));
  for (const char* key : {"Nats-Rollup", "Nats-Schedule-Target", "Nats-Schedule-Source",
                          "Nats-Scheduler", "Nats-Expected-Last-Subject-Sequence-Subject",
                          "Nats-Consumer-Stalled", "Nmqtt-Response", "Nats-Of-A-Later-Release"})
    for (const char* gap : {"", "\r\n"}) {
      INFO(key);
      CHECK_FALSE(are_plain_headers(front + gap + key + ": all\r\n\r\n"));
    }
}

TEST_CASE("guard: a prepared ack serves only its own consumer", "[guard]") {
  session_guard session;
  CHECK(session.known_ack("$JS.ACK.S.X.1.1.1.1.0") == nullptr);
  const guard_verdict first =
      session.check(user_with({"part"}), fake_guard_port{}, {"$JS.ACK.S.X.1.1.1.1.0"}, {});
  const scoped_ack* const ack = session.known_ack("$JS.ACK.S.X.1.2.2.2.0");
  REQUIRE(ack != nullptr);
  CHECK(ack->payload == "NATS/1.0\r\nTroupe-Scope: " + first.scope + "\r\n\r\n?+ACK");
  CHECK(ack->header_bytes + 5 == std::ssize(ack->payload));
  for (const char* other : {"$JS.ACK.S.XY.1.1.1.1.0", "$JS.ACK.S.X.T.C.1.1.1.1.0", "$JS.ACK.S.X"})
    CHECK(session.known_ack(other) == nullptr);
  session.forget_verdicts();
  CHECK(session.known_ack("$JS.ACK.S.X.1.2.2.2.0") == nullptr);
}

} // namespace troupe::guard_test
