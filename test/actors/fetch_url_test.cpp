#include "actors/fetch/http_url.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <mutex>
#include <stop_token>
#include <thread>

#include "actors/fetch/http_fetch.hpp"

#include "test/catch.hpp"

using namespace troupe;

TEST_CASE("fetch: URLs", "[fetch]") {
  auto url = parse_http_url("http://ca.example/ocsp/?a=b");
  REQUIRE(url);
  CHECK(url->host == "ca.example");
  CHECK(url->port == "80");
  CHECK(url->target == "/ocsp/?a=b");
  CHECK_FALSE(url->tls);
  url = parse_http_url("https://[::1]:8443");
  REQUIRE(url);
  CHECK(url->host == "::1");
  CHECK(url->port == "8443");
  CHECK(url->target == "/");
  CHECK(url->tls);
  CHECK(parse_http_url("https://a?x")->target == "/?x");
  CHECK(parse_http_url("https://a?x")->login.empty());
  url = parse_http_url("http://us%40er:p:w@d@a:1/x@y");
  REQUIRE(url);
  CHECK(url->login == "us@er:p:w@d");
  CHECK(url->host == "a");
  CHECK(url->target == "/x@y");
  CHECK(parse_http_url("http://key@a")->login == "key:");
  for (auto text : {"", "a", "ftp://a", "http://", "http:///x", "http://:80", "http://a:0", "http://a:65536",
                    "http://a:x", "http://a b", "http://a/\r\nX: y", "http://u:p@/", "http://[::1", "http://[::1]x",
                    "http://a#b", "http://a/#b"}) {
    INFO(text);
    CHECK_FALSE(parse_http_url(text));
  }
  CHECK_FALSE(parse_http_url("http://a/" + std::string(9000, 'a')));
}

TEST_CASE("fetch: a redirect's URL may be spelt in any case, and names no other kind of server", "[fetch]") {
  CHECK(parse_http_url("HTTPS://a")->tls);
  for (auto text : {"file:///etc/passwd", "https://a\"b", "http://a'b", "http://a,b", "http://[::1]x:80"}) CHECK_FALSE(parse_http_url(text));
}

TEST_CASE("fetch: logs show no password", "[fetch]") {
  CHECK(redacted_url("http://u:secret@a/x") == "http://u:xxxxx@a/x");
  CHECK(redacted_url("http://u:s@ecret@a") == "http://u:xxxxx@a");
  CHECK(redacted_url("http://token@a/") == "http://xxxxx@a/");
  CHECK(redacted_url("u:secret@a/") == "u:xxxxx@a/");
  for (auto text : {"http://u:sec/ret@a", "http://u:secret?@a/x"}) CHECK(redacted_url(text).find("sec") == std::string::npos);
  for (auto text : {"", "http://a:80/x", "http://a/u:p@x", "http://[::1]/a@b", "nonsense"}) CHECK(redacted_url(text) == text);
  for (auto text : {"ftp://u:secret@a", "http://u:secret/@a", "http://u:secret#@a"})
    CHECK(parse_http_url(text).error().context.find("secret") == std::string::npos);
}

TEST_CASE("fetch: what fails says which request and why", "[fetch]") {
  const int closed = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // bound, but nobody listens
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof at;
  REQUIRE(::bind(closed, reinterpret_cast<sockaddr*>(&at), size) == 0);
  REQUIRE(::getsockname(closed, reinterpret_cast<sockaddr*>(&at), &size) == 0);
  const std::string where = "127.0.0.1:" + std::to_string(ntohs(at.sin_port));
  std::stop_source stop;
  http_question q;
  q.url = "http://name:secret@" + where + "/x";
  auto answer = http_fetch(q, stop.get_token());
  REQUIRE_FALSE(answer);
  CHECK(answer.error().context == "Get \"http://name:xxxxx@" + where + "/x\": dial tcp " + where + ": connect: connection refused");
  stop.request_stop();
  answer = http_fetch(q, stop.get_token());
  REQUIRE_FALSE(answer);
  CHECK(answer.error().context.ends_with(": the node is stopping"));
  ::close(closed);
}
