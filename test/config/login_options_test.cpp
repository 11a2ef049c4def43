// max_connect_line, allowed_algorithms and ocsp.allowed_clockskew; advice and warnings about
// logins.
#include "config/doubts.hpp"
#include "config/load.hpp"
#include "protocol/auth/ml_dsa.hpp"
#include "protocol/auth/nkey.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::config;

namespace {

load_result load_login_options(const std::string& text) {
  parse_environment env;
  env.read_file = [&](const std::string&) { return result<std::string>(text + "\n"); };
  return load_file("t.conf", env);
}

} // namespace

TEST_CASE("max_connect_line: the default follows max_control_line and the logins", "[config]") {
  const std::string trusted =
      "trusted_keys: " + nkey_pair::generate(nkey_role::operator_).public_key();
  const std::string callout = "authorization { auth_callout { auth_users: [u], issuer: "
                              + nkey_pair::generate(nkey_role::account).public_key() + " } }";
  for (const auto& [text, bound] :
       std::vector<std::pair<std::string, int>>{{"max_connect_line: 0", 4096},
                                                {"max_control_line: 5000", 5000},
                                                {"allowed_algorithms: ed25519", 4096},
                                                {"allowed_algorithms: [ed25519, ML-DSA-87]", 65536},
                                                {trusted, 65536},
                                                {callout, 65536},
                                                {trusted + ", max_control_line: 4095", 4095},
                                                {trusted + ", max_control_line: 70000", 70000},
                                                {trusted + ", max_connect_line: 100", 100}}) {
    INFO(text);
    const load_result loaded = load_login_options(text);
    CHECK(loaded.ok());
    CHECK(connect_line_bound(loaded.options) == bound);
  }
}

TEST_CASE("login options: a mistake is told with its remedy", "[config]") {
  for (const auto& [text, said] : std::vector<std::pair<std::string, std::string>>{
           {"max_connect_line: -1", "max_connect_line value cannot be negative"},
           {"max_connect_line: 3GB", "max_connect_line value is too big"},
           {"allowed_algorithms: []", "allowed_algorithms cannot be empty"},
           {"allowed_algorithms: [ed25519, ml-dsa-44]", "unsupported algorithm \"ml-dsa-44\""},
           {"allowed_algorithms: [ed25519, X-Wing]", "unsupported algorithm \"X-Wing\""},
           {"ocsp { allowed_clockskew: 301 }", "5m1s is not between 0 and 5m0s"},
           {"ocsp { allowed_clockskew: \"-1s\" }", "-1s is not between 0 and 5m0s"},
           {"ocsp { allowed_clockskew: 1.5 }", "unsupported type float64"},
           {"server_name: a b", "needs quotes, but a server name cannot contain spaces"},
           {"log_file: my file", "(a text with blanks in it needs quotes)"},
           {"cluster { name: a b }", "(a text with blanks in it needs quotes)"},
           {"port: 1 host: a", "got 'h' instead.'\n"}}) {
    const std::string all = load_login_options(text).to_string();
    INFO(all);
    CHECK(all.find(said) != std::string::npos);
  }
}

TEST_CASE("login options: ML-DSA alone needs an OpenSSL that has it", "[config]") {
  const load_result loaded = load_login_options("allowed_algorithms: ML-DSA-65");
  CHECK(loaded.ok() == has_ml_dsa());
  if (!has_ml_dsa())
    CHECK(loaded.to_string().find("add \"ed25519-nkey\" to the list") != std::string::npos);
}

TEST_CASE("login options: what works otherwise than it reads is warned of", "[config]") {
  const auto doubts = find_doubtful_options(
      load_login_options("authorization { token: t0ken, permissions { publish: a } }").options);
  REQUIRE(doubts.size() == 1);
  CHECK(doubts[0].text.starts_with(
      "the permissions in authorization hold for clients with its token"));
  const load_result routes =
      load_login_options("cluster { authorization { proxy_required: true } }");
  REQUIRE(routes.notices.size() == 1);
  CHECK(routes.notices[0].text == "\"proxy_required\" has no effect on routes");
}

TEST_CASE("login options: a seed in the place of a public key is not shown", "[config]") {
  const std::string seed = nkey_pair::generate(nkey_role::account).seed();
  for (const std::string& text :
       {"trusted_keys: [" + seed + "]", "accounts { A { nkey: " + seed + " } }",
        "authorization { auth_callout { auth_users: [u], issuer: " + seed + " } }"}) {
    const std::string all = load_login_options(text).to_string();
    INFO(all);
    CHECK(all.find(seed) == std::string::npos);
    CHECK(all.find("write its public key") != std::string::npos);
  }
}
