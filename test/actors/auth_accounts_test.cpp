// The accounts in use: changes that overtake a fetch.
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/auth/operator_accounts.hpp"
#include "protocol/auth/jwt.hpp"
#include "test/catch.hpp"
#include "test/protocol/jwt_vectors.hpp"

using namespace troupe;

namespace {

std::string account_issued_at(int64_t issued) {
  claims_data data;
  data.subject = test::go::pub_acc;
  return encode_jwt(data, R"({"type":"account","version":2})",
                    *nkey_pair::from_seed(test::go::seed_op), issued);
}

/// Runs `meanwhile` once, between reading its JWT and returning it.
struct overtaken_source final : account_source {
  result<std::string> fetch(const std::string& /*key*/) override {
    std::string read = jwt;
    if (const auto change = std::exchange(meanwhile, nullptr)) change();
    if (read.empty()) return error{errc::not_found, "account missing"};
    return read;
  }

  std::string jwt = account_issued_at(1);
  std::function<void()> meanwhile;
};

} // namespace

TEST_CASE("operator accounts: a fetch does not undo what overtook it", "[auth][operator]") {
  const std::string key = test::go::pub_acc;
  operator_trust trust;
  trust.keys = {test::go::pub_op};
  operator_environment env;
  env.now_s = [] { return int64_t{10}; };
  env.on_account = [](const auto&) {};
  env.on_changed = env.log_warning = [](const std::string&) {};
  const auto source = std::make_shared<overtaken_source>();
  operator_accounts accounts(trust, source, env);

  SECTION("a push") {
    source->meanwhile = [&] {
      source->jwt = account_issued_at(2);
      REQUIRE(accounts.update(key, source->jwt));
    };
    CHECK(accounts.fetch(key).value()->claims.data.issued_at == 2);
  }
  SECTION("a deletion") {
    source->meanwhile = [&] {
      source->jwt.clear();
      accounts.remove(key);
    };
    CHECK_FALSE(accounts.fetch(key));
  }
  SECTION("a reload that withdraws the issuer") {
    source->meanwhile = [&] { accounts.replace({}, nullptr, false); };
    CHECK_FALSE(accounts.fetch(key));
  }
}
