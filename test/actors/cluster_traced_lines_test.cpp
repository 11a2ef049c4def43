// The log's lines about a link's protocol, and the signs of life in a backlog.
#include <string>
#include <vector>

#include "actors/links/backlog_watch.hpp"
#include "actors/links/traced_lines.hpp"
#include "test/catch.hpp"

using namespace troupe;

TEST_CASE("traced lines: a payload is never taken for lines", "[cluster]") {
  using texts = std::vector<std::string>;
  const std::string in =
      "RS+ A x\r\nrmsg A x 6\r\nPING\r\n\r\nLMSG o A x 12 14\r\nNATS/1.0\r\n\r\nhi\r\nPING\n";
  CHECK(links::traced_lines("<", in, {})
        == texts{"< [RS+ A x]", "< [rmsg A x 6]", R"(< MSG_PAYLOAD: ["PING\r\n"])",
                 "< [LMSG o A x 12 14]", R"(< MSG_PAYLOAD: ["NATS/1.0\r\n\r\nhi"])", "< [PING]"});
  CHECK(links::traced_lines("<", "RMSG A x 12 12\r\nNATS/1.0\r\n\r\n\r\n", {.headers_only = true})
            .size()
        == 1);
}

TEST_CASE("traced lines: no secret shows, however the line is cut or spelt", "[cluster]") {
  const std::string seed = "SU" + std::string(56, 'A');
  const std::vector<std::string> inputs{R"(connect {"user":"u","Pass":"secret"})",
                                        R"(CONNECT{"user":"secret","auth_token":"secret"})",
                                        R"(CONNECT {"user":"secret")",
                                        "LMSG x 17\r\neyJsecret.abc.def", "LMSG x 58\r\n" + seed};
  for (const std::string& in : inputs) {
    const std::string shown =
        links::traced_lines("<", in + "\r\n", {.max_payload_bytes = 12}).back();
    CAPTURE(shown);
    CHECK(shown.find("[REDACTED]") != std::string::npos);
    CHECK(shown.find("secret") == std::string::npos);
  }
}

TEST_CASE("backlog watch: only progress within an old backlog is a sign of life", "[cluster]") {
  links::backlog_watch watch;
  CHECK_FALSE(watch.is_moving(100, 6));
  CHECK_FALSE(watch.is_moving(112, 1000)); // the kernel of a frozen server takes PINGs too
  CHECK(watch.is_moving(500, 612));
  CHECK_FALSE(watch.is_moving(500, 618));
}
