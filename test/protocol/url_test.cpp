// The parts of a URL in each syntax, and URLs as messages show them.
#include "protocol/url.hpp"

#include <optional>
#include <string>
#include <string_view>

#include "protocol/peer/leaf_url.hpp"
#include "protocol/service_url.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

/// Returns "scheme|user|password|host|rest", with "-" for a part that is missing.
std::string listed_url_parts(std::string_view text, url_syntax syntax = {}) {
  const url_parts parts = split_url(text, syntax);
  std::string out;
  for (const std::string_view part :
       {parts.scheme.value_or("-"), parts.login ? parts.user : "-", parts.password.value_or("-"),
        parts.authority ? parts.host : "-"})
    out.append(part).append("|");
  return out.append(parts.rest);
}

} // namespace

TEST_CASE("url: a text is split at its delimiters", "[url]") {
  CHECK(listed_url_parts("NATS://u:p@h:1/a?b#c") == "NATS|u|p|h:1|/a?b#c");
  CHECK(listed_url_parts("u:p@[::1]:1") == "-|u|p|[::1]:1|");
  CHECK(listed_url_parts("nats://token@h") == "nats|token|-|h|");
  CHECK(listed_url_parts("nats://:@h") == "nats|||h|");
  CHECK(listed_url_parts("://h") == "|-|-|h|");
  CHECK(listed_url_parts("unix:///dev/log") == "unix|-|-||/dev/log");
  CHECK(listed_url_parts("//h") == "-|-|-||//h");
  CHECK(listed_url_parts("") == "-|-|-||");
  const url_parts parts = split_url("ws://u:p@h/a/b?c/d#e?f");
  CHECK(*parts.authority == "u:p@h");
  CHECK(*parts.login == "u:p");
  CHECK(parts.path == "/a/b");
  CHECK(parts.fragment == "e?f");
}

TEST_CASE("url: a password may hold a colon or an at sign, and a raw one a slash", "[url]") {
  CHECK(listed_url_parts("nats://u:a:b@c@h") == "nats|u|a:b@c|h|");
  CHECK(listed_url_parts("http://u:a/b@h/x") == "http|-|-|u:a|/b@h/x");
  CHECK(listed_url_parts("nats://u:a/b?c#d@e:f@h/x", {.has_raw_login = true})
        == "nats|u|a/b?c#d@e:f|h|/x");
  CHECK(*read_leaf_url("WS://u:a/b@c:d@h/x/?y", 7422)
        == leaf_url{{"h:7422", "u", "a/b@c:d"}, "ws", "/x"});
  CHECK(*read_leaf_url("nats://u:a://b@h", 7422) == leaf_url{{"h:7422", "u", "a://b"}, "nats", ""});
  CHECK(*read_leaf_url("nats://u://b@h", 7422) == leaf_url{{"h:7422", "u", "//b"}, "nats", ""});
  CHECK(*read_leaf_url("u:a://b@h:1", 7422) == leaf_url{{"h:1", "u", "a://b"}, "", ""});
}

TEST_CASE("url: a strict one needs a valid scheme and two slashes", "[url]") {
  constexpr url_syntax strict{.is_strict = true};
  CHECK(listed_url_parts("a+1://u:p@h/x", strict) == "a+1|u|p|h|/x");
  CHECK(listed_url_parts("h:4222", strict) == "h|-|-|-|4222");
  CHECK(listed_url_parts("1a://h", strict) == "-|-|-|-|1a://h");
  CHECK(listed_url_parts("//h/x", strict) == "-|-|-|h|/x");
  CHECK(listed_url_parts("///x", strict) == "-|-|-|-|///x");
  CHECK(listed_url_parts("a:///x", strict) == "a|-|-||/x");
}

TEST_CASE("url: the target of a request has no fragment", "[url]") {
  const url_parts parts = split_url("http://a#b/c#d?e", {.has_fragment = false});
  CHECK(parts.host == "a#b");
  CHECK(parts.path == "/c#d");
  CHECK(parts.fragment.empty());
}

TEST_CASE("url: a message shows no password", "[url]") {
  for (const std::string password : {"secret", "", "se:cret", "se@cret", "se/cret", "se?cret",
                                     "se#cret", "s:e/c@ret", "se://cret"}) {
    INFO(password);
    CHECK(redacted_url("nats://u:" + password + "@h:1/x") == "nats://u:xxxxx@h:1/x");
    CHECK(shown_url("nats://u:" + password + "@h:1/x", 7422) == "nats://u:xxxxx@h:1/x");
    CHECK(shown_url("u:" + password + "@h:1", 7422) == "u:xxxxx@h:1");
  }
  for (const std::string password : {"12/34", "se@cr/et"}) // also a host with a path
    CHECK(shown_url("nats://u:" + password + "@h", 7422) == "nats://u:xxxxx@h:7422");
  CHECK(shown_url("https://h:80/a@b", 0) == "https://h:80/a@b");
  CHECK(redacted_url("nats://token@h") == "nats://xxxxx@h");
  CHECK(redacted_url("nats://user@h", {.is_strict = true}) == "nats://user@h");
  CHECK(shown_url("//u:secret@h", 0) == "//u:xxxxx@h");
  CHECK(redacted_url("http://h:80/a@b") == "http://h:80/a@b");
}
