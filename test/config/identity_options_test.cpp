#include "config/load.hpp"
#include "config/open_rules.hpp"
#include "test/catch.hpp"

using namespace troupe::config;

namespace {

load_result load_identity_text(const std::string& text) {
  const auto tree = parse(text, "t.conf", parse_environment{});
  REQUIRE_FALSE(tree.failure);
  return load(tree.root);
}

/// Each case stands alone on line 2.
void check_identity_faults(const std::string& before, const std::string& after,
                           const std::map<std::string, std::string>& cases) {
  for (const auto& [text, why] : cases) {
    INFO(text);
    const load_result loaded = load_identity_text(before + "\n" + text + "\n" + after);
    const std::string said = loaded.to_string();
    INFO(said);
    CHECK(loaded.errors.size() == 1);
    CHECK(said.starts_with("t.conf:2:"));
    CHECK(said.find(why) != said.npos);
    CHECK(said.find("s3cret") == said.npos);
  }
}

} // namespace

TEST_CASE("identity: a fault in a role names its line", "[config][roles]") {
  check_identity_faults("identity { roles { r { publish: [a,", "] } } }",
                        {{"'a..b'", "not a valid subject"},
                         {"'a queue'", "not a valid subject"},
                         {"'*a.b'", "whole token"},
                         {"'*{{namespace()}}'", "whole token"},
                         {"'{{name()}}'", "a template is"},
                         {"'{{claim(team)}}'", "a template is"},
                         {"'{{claim(/a~2)}}'", "a template is"},
                         {"'{{namespace()}'", "a template is"},
                         {"'{{claim(/a)}}{{claim(/b)}}'", "separator"},
                         {"7", "cannot be a number: write a text"}});
  check_identity_faults("identity { roles { r {", "} } }",
                        {{"streams { 'A*B' {manage: true} }", "only at its end"},
                         {"streams { '{{namespace()}}*' {manage: true} }", "separator"},
                         {"streams { A {consumers: '>'} }", "only at its end"},
                         {"streams { A {write: a} }", "unknown field"},
                         {"buckets { 'a.b' {read: a} }", "only at its end"},
                         {"objects { a {read: logo} }", "as a whole"},
                         {"monitor: 'true'", "cannot be a text: write true or false"}});
  check_identity_faults("authorization { users: [{user: u", "}] }",
                        {{"roles: []", "at least one"}, {"roles: r", "unknown role \"r\""}});
}

TEST_CASE("identity: a fault in an issuer or in monitoring names its line", "[config][roles]") {
  const std::string issuer = "identity { roles { r {} }, issuers { i { audience: a, rules: [], "
                             "url: 'http://[::1]:7/a'";
  check_identity_faults(issuer, "} } }",
                        {{"url: 'http://id.example'", "needs https"},
                         {"url: 'http://127.0.0.1.example'", "needs https"},
                         {"url: 'http://localhost:s3cret@id.example'", "cannot have a user"},
                         {"url: id.example", "url has to be"},
                         {"audience: ''", "audience is empty"},
                         {"audience: []", "audience is empty"},
                         {"audience: [a, '']", "audience is empty"},
                         {"audience_claim: client_id", "no JSON pointer"},
                         {"refresh: 5m", "positive duration"},
                         {"rules: [{claims: {'/a': b}}]", "needs \"roles\""},
                         {"rules: [{claims: {'/a': b}, unrestricted: false}]", "needs \"roles\""},
                         {"rules: [{unrestricted: true, claims: {}}]", "match every token"},
                         {"rules: [{roles: s}]", "unknown role"},
                         {"rules: [{roles: r, account: A}]", "unknown account"},
                         {"rules: [{roles: r, claims: {team: a}}]", "no JSON pointer"},
                         {"rules: [{roles: r, service_account: ''}]", "namespace/name"}});
  check_identity_faults(issuer + " }", "} }",
                        {{"j {url: 'http://[::1]:7/a', audience: b, rules: []}", "same tokens"},
                         {"j {kubernetes: true, rules: []}", "needs \"audience\""}});
  check_identity_faults("identity {", "}",
                        {{"monitoring {open_to: '127.0.0.1'}", "no network"},
                         {"monitoring {issuer: i, client_id: c}", "unknown issuer"},
                         {"monitoring {client_id: c}", "or neither"},
                         {"monitoring {client_secret: s3cret}", "needs \"issuer\""},
                         {"audit {}", "needs \"file\""}});
  check_identity_faults(issuer + " } }, monitoring { issuer: i, client_id: c", "} }",
                        {{"scopes: ' '", "scopes is empty"},
                         {"client_secret: ''", "is empty"},
                         {"client_secret: [s3cret]", "cannot be a list: write a text"},
                         {"login_parameters {state: x}", "cannot have \"state\""},
                         {"login_parameters {client_secret: s3cret}", "cannot have"}});
  check_identity_faults(
      issuer + ", jwks_file: f } }", "}",
      {{"monitoring {issuer: i, client_id: c, client_secret: s3cret}", "discovery"}});
}

TEST_CASE("identity: an issuer closes the global account", "[config][roles]") {
  const load_result loaded = load_identity_text(R"(
    accounts { SYS { users: [{user: s, password: p}] } }, system_account: SYS
    identity { roles { r {} }, issuers { i { kubernetes: true, audience: a
      rules: [{claims: {'/verified': true}, roles: r}] } } })");
  REQUIRE(loaded.to_string() == "");
  CHECK(loaded.options.no_auth_user.empty());
  CHECK(connect_line_bound(loaded.options) == 64 * 1024);
  CHECK(loaded.options.identity.issuers.at("i").rules.at(0).claims.at("/verified") == "true");
}

TEST_CASE("identity: an unrestricted rule without conditions is open at any issuer",
          "[config][roles]") {
  const auto is_open = [](issuer_rule rule) {
    rule.unrestricted = rule.roles.empty();
    return find_open_rule("https://id.example", rule).has_value();
  };
  CHECK(is_open({}));
  CHECK(is_open({.service_account = "*/*"}));
  CHECK_FALSE(is_open({.service_account = "shop/*"}));
  CHECK_FALSE(is_open({.claims = {{"/groups", "sre"}}}));
  CHECK_FALSE(is_open({.roles = {"r"}}));
}

TEST_CASE("identity: a variable of that name stays a variable", "[config][roles]") {
  const load_result loaded = load_identity_text("identity: n1\nserver_name: $identity\n");
  CHECK(loaded.to_string() == "");
  CHECK(loaded.options.server_name == "n1");
}
