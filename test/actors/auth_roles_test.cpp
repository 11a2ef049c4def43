#include "actors/auth/role_core.hpp"
#include "config/load.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

role_core roles_in(const std::string& text) {
  const auto tree = config::parse("identity { roles { " + text + " } }", "t.conf", {});
  REQUIRE_FALSE(tree.failure);
  const auto loaded = config::load(tree.root);
  REQUIRE(loaded.to_string() == "");
  return role_core(loaded.options.identity.roles);
}

claim_lookup every_claim_is(const std::string& text) {
  return [text](std::string_view) { return std::optional<std::string>(text); };
}

role_rights_ptr rights_of_role(const std::string& role, const std::string& claim = "") {
  return *roles_in("r { " + role + " }").compile({"r"}, every_claim_is(claim));
}

} // namespace

TEST_CASE("roles: no wildcard covers a protected prefix", "[auth][roles]") {
  const auto r = rights_of_role("publish: '>', subscribe: ['>', '*.>', '$JS.EVENT.>']");
  for (const char* subject : {"$JS.API.INFO", "$KV.a.b", "$O.a.M.b", "_INBOX.a"}) {
    CHECK_FALSE(r->publishes(subject));
    CHECK_FALSE(r->subscribes(subject));
  }
  CHECK(r->publishes("a.>"));
  CHECK(r->subscribes(">"));
  CHECK(r->subscribes("$JS.EVENT.a"));
}

TEST_CASE("roles: a bucket's name may end in a star", "[auth][roles]") {
  const auto r = rights_of_role("buckets { 'app*' { read: 'r.*', write: 'w.>' } }");
  CHECK(r->publishes("$KV.app.w.1"));
  CHECK(r->publishes("$KV.app1.w.>"));
  for (const char* subject : {"$KV.ap.w.1", "$KV.*.w.1", "$KV.app1.r.1", "$O.app.w.1", "$KV.app"})
    CHECK_FALSE(r->publishes(subject));
  CHECK(r->reads("KV_app1", "$KV.app1.r.1"));
  for (const char* filter : {"$KV.app2.r.1", "$KV.*.r.1", "$KV.app1.r.>", ">", ""})
    CHECK_FALSE(r->reads("KV_app1", filter));
  CHECK_FALSE(r->sees("app1"));
  CHECK(r->read_text("KV_app1") == "$KV.app1.r.*");
  CHECK(r->read_text("KV_other") == "");
}

TEST_CASE("roles: rights that include others", "[auth][roles]") {
  const auto r = rights_of_role("buckets { all {read: '>'}, m {manage: true}, w {write: a} }, "
                                "objects { o {write: true} }, streams { KV_s {manage: true} }");
  CHECK(r->reads("KV_all", ">"));
  CHECK(r->publishes("$KV.m.a"));
  CHECK(r->sees("KV_w"));
  CHECK_FALSE(r->reads_some("KV_w"));
  CHECK(r->reads("OBJ_o", ">"));
  CHECK(r->publishes("$O.o.C.a"));
  CHECK_FALSE(r->manages("OBJ_o"));
  CHECK(r->uses_consumer("KV_s", "any"));
  CHECK_FALSE(r->publishes("$KV.s.a"));
}

TEST_CASE("roles: a claim never widens a grant", "[auth][roles]") {
  const std::string role = "subscribe: '{{claim(/a.b)}}.>', buckets { b {read: '{{namespace()}}'} }"
                           ", streams { '{{namespace()}}' {manage: true} }";
  const auto good = rights_of_role(role, "my-shop");
  CHECK(good->subscribes("my-shop.a"));
  CHECK(good->manages("my-shop"));
  CHECK(good->reads("KV_b", "$KV.b.my-shop"));
  const std::vector<std::string> claims{"",
                                        "*",
                                        ">",
                                        "a*",
                                        "*a",
                                        "a.b",
                                        "a b",
                                        "a\r\n",
                                        "a/b",
                                        "$SYS",
                                        "_INBOX",
                                        "{{namespace()}}",
                                        std::string(256, 'a')};
  for (const std::string& claim : claims) {
    INFO(claim);
    CHECK(role_rights{}.covers(*rights_of_role(role, claim)));
  }
  CHECK_FALSE(rights_of_role(role, "KV_secrets")->sees("KV_secrets"));
  CHECK(rights_of_role("publish: '_{{namespace()}}.>'", "INBOX")->publish.empty());
  CHECK(rights_of_role("publish: '_{{namespace()}}.>'", "R_")->publish.empty());
  const std::string by_prefix = "streams { '{{namespace()}}_*' {manage: true} }";
  CHECK(rights_of_role(by_prefix, "a")->manages("a_b"));
  for (const char* claim : {"KV", "OBJ", "a_b"})
    CHECK(rights_of_role(by_prefix, claim)->streams.empty());
}

TEST_CASE("roles: they add up, and equal ones are shared", "[auth][roles]") {
  const role_core roles = roles_in("a { monitor: true, streams { S {read: 'z.{{claim(/t)}}'} } }, "
                                   "b { streams { '*' {read: x} } }");
  const role_rights_ptr both = *roles.compile({"b", "a", "b"}, every_claim_is("1"));
  CHECK(both->read_text("S") == "x z.1");
  CHECK(both->monitors);
  for (int n = 2; n < 200; ++n) // past several sweeps
    CHECK(roles.compile({"a", "b"}, every_claim_is(std::to_string(n)))->get() != both.get());
  CHECK(roles.compile({"a", "b"}, every_claim_is("1"))->get() == both.get());
  CHECK_FALSE(roles.compile({"a", "b"}, every_claim_is("1"), false).value()->monitors);
  CHECK(roles.claims_of({"a", "b"}) == std::vector<std::string>{"/t"});
  CHECK_FALSE(roles.compile({"a", "c"}));
}

TEST_CASE("roles: a session stays only if it loses nothing", "[auth][roles]") {
  const std::map<std::string, std::string> wider{
      {"monitor: false", "monitor: true"},
      {"publish: '*.a'", "publish: '>'"},
      {"publish: '>'", "publish: ['>', '$SYS.>']"},
      {"subscribe: 'a.*'", "subscribe: 'a.>'"},
      {"streams { S {read: '>'} }", "streams { S {manage: true} }"},
      {"streams { 'ST*' {read: a} }", "streams { 'S*' {read: a} }"},
      {"streams { S {consumers: C} }", "streams { S {consumers: 'C*'} }"},
      {"buckets { 'ab*' {read: k} }", "buckets { '*' {read: k} }"},
      {"buckets { a {write: k} }", "buckets { 'a*' {write: k} }"},
      {"objects { o {read: true} }", "objects { o {write: true} }"}};
  for (const auto& [less, more] : wider) {
    INFO(less);
    CHECK(keeps_rights(rights_of_role(less), rights_of_role(more)));
    CHECK_FALSE(keeps_rights(rights_of_role(more), rights_of_role(less)));
    CHECK(keeps_rights(rights_of_role(more), nullptr));
    CHECK_FALSE(keeps_rights(nullptr, rights_of_role(more)));
  }
}
