// Bytes to requests, and the head of an answer.
#include "http/answer_head.hpp"
#include "http/function_names.hpp"
#include "http/request_reader.hpp"
#include "test/catch.hpp"
#include "test/http/read_requests.hpp"

#include <string>
#include <vector>

using namespace troupe::http;

TEST_CASE("request reader: the same however the bytes are cut", "[http]") {
  using list = std::vector<std::string>;
  const std::pair<std::string, list> cases[] = {
      {"GET /varz HTTP/1.1\r\nHost: x\r\n\r\nGET /connz?subs=1 HTTP/1.1\r\n\r\n",
       {"GET /varz ", "GET /connz?subs=1 "}},
      {"GET http://proxied:8222/varz?x=1 HTTP/1.1\r\nHost: a\r\n\r\n", {"GET /varz?x=1 "}},
      {"GET http://proxied HTTP/1.1\r\n\r\nGET http://proxied?a HTTP/1.1\r\n\r\n",
       {"GET / ", "GET /?a "}},
      {"\r\nPOST / HTTP/1.1\r\nContent-Length: 3\r\n\r\nabcHEAD / HTTP/1.0\r\n\r\n",
       {"POST / abc", "HEAD / ."}},
      {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\nGET / HTTP/1.1\r\nConnection: "
       "close\r\n\r\n",
       {"GET / ", "GET / ."}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\nab\r\n1\r\nc\r\n0\r\nT: "
       "v\r\n\r\nGET /a HTTP/1.1\r\n\r\n",
       {"POST / abc", "GET /a "}},
      {"POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n", {"POST / ."}},
      {"POST / HTTP/1.1\r\nContent-Length: 101\r\n\r\n", {"413"}},
      {"POST / HTTP/1.1\r\nContent-Length: 99999999999999999999999\r\n\r\n", {"400"}},
      {"POST / HTTP/1.1\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n", {"400"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffffffff\r\n", {"400"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n40\r\n" + std::string(64, 'a')
           + "\r\n40\r\n",
       {"413"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nabc\r\n", {"400"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n-1\r\n", {"400"}},
      {"GET /a HTTP/1.1\nHost: x\nFolded: a\n b\n\nGET /b HTTP/1.0\n\n", {"GET /a ", "GET /b ."}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", {"POST / "}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\n\n", {}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\n\n\r\n\r\n0\r\n\r\n",
       {"POST / \n\r\n"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;" + std::string(1200, 'a'), {"400"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nA: " + std::string(600, 'a')
           + "\r\nB: " + std::string(600, 'b') + "\r\n",
       {"400"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n", {"400"}},
      {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\n", {"400"}},
      {"POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", {"400"}},
      {"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", {"400"}},
      {"GET / HTTP/1.1\r\nProxy-Connection: close\r\n\r\n", {"GET / "}},
      {"GET / HTTP/1.0\r\nProxy-Connection: keep-alive\r\n\r\n", {"GET / ."}},
      {"PING\r\n", {"400"}},
      {"GET /" + std::string(1024, 'a'), {"431"}},
      {"GET * HTTP/1.1\r\n\r\n", {"400"}},
      {"GET / HTTP/2.0\r\n\r\n", {"400"}},
      {"\x16\x03\x01", {"400"}}, // TLS where none is spoken
  };
  for (auto& [text, expected] : cases)
    for (size_t step : {size_t{1}, size_t{3}, text.size()}) {
      CAPTURE(text, step);
      CHECK(troupe::test::read_requests(text, step) == expected);
    }
}

TEST_CASE("answer head: the connection's end is told by the version's rule", "[http]") {
  const response page{200, "text/plain", "four", false, true, {}};
  const auto now = std::chrono::sys_seconds{std::chrono::seconds{1795600446}};
  CHECK(answer_head(page, {false, true}, now)
        == "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nX-Content-Type-Options: nosniff\r\n"
           "Date: Wed, 25 Nov 2026 09:54:06 GMT\r\nContent-Length: 4\r\n\r\n");
  CHECK(answer_head(page, {false, false}, now).ends_with("Connection: close\r\n\r\n"));
  CHECK(answer_head(page, {true, true}, now).ends_with("Connection: keep-alive\r\n\r\n"));
  CHECK(answer_head(page, {true, false}, now).ends_with("Length: 4\r\n\r\n"));
}

TEST_CASE("function names: of the program and of its libraries", "[http][profile]") {
  const auto own = std::to_string(0) + "+zz++0x1";
  CHECK(name_addresses(own) == "num_symbols: 1\n");
  char text[32];
  std::snprintf(text, sizeof text, "%p", reinterpret_cast<void*>(&name_addresses));
  CHECK(name_addresses(text).find(std::string(text) + " troupe::http::name_addresses")
        != std::string::npos);
}
