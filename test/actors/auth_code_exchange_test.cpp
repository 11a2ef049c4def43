// Redeeming an authorization code: the cases in which no provider is asked.
#include "actors/auth/code_exchange.hpp"
#include "test/catch.hpp"

namespace troupe {

TEST_CASE("code exchange: the client's secret goes to no endpoint of another issuer",
          "[monitor_login]") {
  config::issuer_options issuer;
  issuer.url = "https://new.invalid";
  config::monitoring_options client;
  client.client_secret = "secret";
  const issuer_endpoints before_reload{{}, "no-url", "https://old.invalid"};
  const auto tokens = redeem_code(issuer, before_reload, client, {"code", "verifier", "uri"}, {});
  REQUIRE_FALSE(tokens);
  CHECK(tokens.error().code == errc::unavailable);
  CHECK(tokens.error().context == "the server knows no token endpoint of the issuer");
}

} // namespace troupe
