// Who may be a route, by login or by certificate, and what a server's certificate may be called.
#include "actors/links/route_identity.hpp"
#include "actors/links/tls_advice.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::links;

namespace {

bool by_certificate(const login_rules& rules, const config::tls_options& tls,
                    const std::string& dns_name) {
  certificate_identity shown;
  shown.dns_names = {dns_name};
  return may_be_route(rules, &tls, peer_connect{}, &shown);
}

login_rules with_routes(std::vector<std::string> addresses) {
  login_rules rules;
  for (std::string& address : addresses)
    rules.routes.push_back({std::move(address), {}, {}});
  return rules;
}

} // namespace

TEST_CASE("route identity: a certificate names a server of the configured routes", "[cluster]") {
  const login_rules rules = with_routes({"10.0.0.1:1", "A.west.example:1"});
  config::tls_options tls;
  tls.verify_and_check_known_urls = true;
  CHECK(by_certificate(rules, tls, "a.WEST.example"));
  CHECK(by_certificate(rules, tls, "*.west.example"));
  for (const char* other :
       {"west.example", "b.west.example", "*.example", "*", "", "*a.west.example"})
    CHECK_FALSE(by_certificate(rules, tls, other));
  CHECK_FALSE(may_be_route(rules, &tls, peer_connect{}, nullptr));
}

TEST_CASE("route identity: a certificate stands for the cluster's user alone", "[cluster]") {
  login_rules rules;
  config::tls_options tls;
  tls.verify_and_map = true;
  CHECK_FALSE(by_certificate(rules, tls, ""));
  rules.user = "east";
  rules.pass = "secret";
  CHECK(by_certificate(rules, tls, "east"));
  CHECK_FALSE(by_certificate(rules, tls, "west"));
  // What CONNECT says does not count.
  certificate_identity shown;
  peer_connect who;
  who.user = "east";
  who.pass = "secret";
  CHECK_FALSE(may_be_route(rules, &tls, who, &shown));
  tls.verify_and_map = false;
  CHECK(may_be_route(rules, &tls, who, &shown));
  who.pass = "other";
  CHECK_FALSE(may_be_route(rules, &tls, who, &shown));
}

TEST_CASE("route identity: only addresses may have certificates of other names", "[cluster]") {
  const login_rules rules = with_routes({"a.example:1", "10.0.0.1:1", "[::1]:1", "b.example:2"});
  using names = std::vector<std::string>;
  CHECK(names_of_server(rules.routes, "c.example:1") == names{"c.example"});
  CHECK(names_of_server(rules.routes, "[fe80::2]:1") == names{"fe80::2", "a.example", "b.example"});
}

TEST_CASE("tls advice: what the other side complains of is not taken for this side's",
          "[cluster]") {
  CHECK(links::tls_advice("remote error: tls: unknown certificate authority")
            .starts_with("the ca_file of the other"));
  CHECK(links::tls_advice("x509: certificate signed by unknown authority")
            .starts_with("name the authority"));
  CHECK(links::tls_advice("something else").empty());
}
