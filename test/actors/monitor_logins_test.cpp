#include "actors/node/monitor_logins.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

/// Never decides about a password that begins with "slow".
struct counted_http_auth final : authenticator {
  auth_decision check(const login_request& request) const override {
    ++checks;
    if (request.who.pass == "right" && user) return auth_decision::accept(user, "ann");
    auth_decision out = auth_decision::refuse("wrong");
    if (request.who.pass.starts_with("slow")) out.what = auth_decision::outcome::asks;
    return out;
  }
  bool required() const override { return true; }
  bool wants_nonce() const override { return false; }
  bool admits_silent() const override { return false; }
  user_rules_ptr renewed(const user_rules&) const override { return user; }

  std::shared_ptr<user_rules> user = std::make_shared<user_rules>();
  mutable int checks = 0;
};

struct http_login_fixture {
  std::string attempt(const std::string& password, const std::string& host = "a") {
    login_request request;
    request.who.pass = password;
    request.host = host;
    heard = "waits";
    logins.log_in(request, [this](const result<monitor_user>& who) {
      heard = who ? who->name : who.error().context;
    });
    return heard;
  }

  std::shared_ptr<counted_http_auth> auth = std::make_shared<counted_http_auth>();
  int64_t now_s = 1000;
  std::string heard;
  monitor_logins logins{monitor_logins::parts{[this] { return auth; },
                                              [](const std::shared_ptr<const service_question>&,
                                                 const monitor_logins::verdict_listener&) {},
                                              [this] { return now_s; }}};
};

} // namespace

TEST_CASE("monitor login: a success is kept for its credentials and address", "[monitor_login]") {
  http_login_fixture f;
  CHECK(f.attempt("right") == "ann");
  f.now_s += monitor_logins::kept_s - 1;
  CHECK(f.attempt("right") == "ann");
  CHECK(f.auth->checks == 1);
  SECTION("another password") { CHECK(f.attempt("wrong") != "ann"); }
  SECTION("another address") { CHECK(f.attempt("right", "b") == "ann"); }
  SECTION("a minute later") {
    ++f.now_s;
    CHECK(f.attempt("right") == "ann");
  }
  SECTION("a reload") {
    f.auth = std::make_shared<counted_http_auth>(*f.auth);
    CHECK(f.attempt("right") == "ann");
  }
  SECTION("expiry") {
    f.auth->user->expires_at_s = f.now_s;
    CHECK(f.attempt("right") != "ann");
  }
  SECTION("a revocation") {
    f.auth->user = nullptr;
    CHECK(f.attempt("right") != "ann");
  }
  CHECK(f.auth->checks == 2);
}

TEST_CASE("monitor login: slow checks are shared and bounded", "[monitor_login]") {
  http_login_fixture f;
  for (size_t n = 0; n < monitor_logins::most_listeners; ++n)
    CHECK(f.attempt("slow") == "waits");
  CHECK(f.attempt("slow") == "Too many logins wait");
  CHECK(f.auth->checks == 1);
  for (size_t n = 1; n < monitor_logins::most_checks; ++n)
    CHECK(f.attempt("slow" + std::to_string(n)) == "waits");
  CHECK(f.attempt("slower") == "Too many logins wait");
  CHECK(f.attempt("right", "b") == "ann");
  f.now_s += monitor_logins::longest_check_s;
  CHECK(f.attempt("slower") == "waits");
}
