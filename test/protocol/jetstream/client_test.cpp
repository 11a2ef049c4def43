// The client's side of the API: answers, repetitions and pages.
#include <algorithm>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/client/api_pager.hpp"
#include "protocol/jetstream/client/api_query.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"

namespace troupe {
namespace {

std::string refused_with(api_errc code, std::string_view detail = {}) {
  return error_response(api_call::message_get, make_api_error(code, detail));
}

/// The descriptions of nats-server's recorded refusals that pass the test.
template <class Test>
std::set<std::string> recorded_refusals(Test passes) {
  std::ifstream file(test::data_path("test/protocol/jetstream/golden/api.records"));
  std::set<std::string> found;
  for (std::string line; std::getline(file, line);)
    if (const api_response answer(line); answer.refusal() && std::invoke(passes, answer))
      found.insert(answer.refusal()->description);
  return found;
}

/// With time for three pauses, and always the same answer.
int attempts_of(const api_query& query, const result<std::string>& answer) {
  int sent = 0, pauses = 0;
  const auto send = [&] {
    ++sent;
    return answer;
  };
  static_cast<void>(call_api(query, {send, [&] { return ++pauses <= 3; }}));
  return sent;
}

std::string names_page(const std::vector<std::string>& names, std::size_t offset) {
  std::string list;
  for (std::size_t at = offset; at < std::min(offset + 256, names.size()); ++at)
    list += (list.empty() ? "\"" : ",\"") + names[at] + '"';
  return R"({"total":)" + std::to_string(names.size()) + R"(,"streams":[)" + list + "]}";
}

TEST_CASE("api client: a value that is missing or of another type is empty") {
  const api_response answer(R"({"a":{"n":7,"t":"x","minus":-1,"list":[1,2]},"error":null})");
  CHECK(answer.is_ok());
  CHECK(answer.at("/a/n").number() == 7);
  CHECK(answer["a"]["list"].json() == "[1,2]");
  CHECK(answer["a"]["n"].text().empty());
  CHECK(answer["a"]["minus"].number() == 0);
  CHECK(answer["a"]["minus"].amount() == 0);
  CHECK(answer["a"]["t"]["b"].at("/c").items().empty());
  for (const char* text : {"", "[]", "{", "7"})
    CHECK(api_response(text).outcome().error().code == errc::malformed);
}

TEST_CASE("api client: the code decides, and a user's text does not") {
  const api_response missing(refused_with(api_errc::stream_not_found));
  CHECK(missing.refusal() == make_api_error(api_errc::stream_not_found));
  CHECK(missing.outcome().error().code == errc::not_found);
  CHECK(!api_response(refused_with(api_errc::stream_invalid_config, "being restored"))
             .is_transient());
  CHECK(!api_response(refused_with(api_errc::stream_snapshot, "no space")).is_transient());
  CHECK(!api_response(R"({"error":{"err_code":75544}})").is_transient()); // 10008 in 16 bits
}

TEST_CASE("api client: it reads the texts that nats-server has written") {
  using texts = std::set<std::string>;
  CHECK(recorded_refusals(&api_response::found_nothing_to_delete) == texts{"no message found"});
  CHECK(recorded_refusals(&api_response::lacks_session_stream)
            .contains("roll-ups require the purge permission"));
  CHECK(recorded_refusals(&api_response::lacks_sourcing)
            .contains("deliver policy can not be updated"));
  CHECK(recorded_refusals([](const api_response& one) { return one.actual_last_sequence() == 3U; })
        == texts{"wrong last sequence: 3"});
  CHECK(recorded_refusals(&api_response::is_transient).empty());
}

TEST_CASE("api client: it waits for the end of a transfer") {
  // test/wire/test_api_texts.py holds the server to these.
  CHECK(api_response(refused_with(api_errc::stream_snapshot, "too many snapshots")).is_transient());
  CHECK(api_response(refused_with(api_errc::stream_restore, "too many snapshots")).is_transient());
  CHECK(
      api_response(refused_with(api_errc::stream_offline_reason, "being restored")).is_transient());
}

TEST_CASE("api client: only a call that allows it is repeated after silence") {
  const api_query read = stream_info_query("S"), purge = stream_purge_query("S", "a");
  CHECK(attempts_of(read, error{errc::io_failed, "silence"}) == 2);
  CHECK(attempts_of(purge, error{errc::io_failed, "silence"}) == 1);
  CHECK(attempts_of(purge, error{errc::unavailable, "no responders"}) == 4);
  CHECK(attempts_of(purge, refused_with(api_errc::cluster_not_avail)) == 4);
  CHECK(attempts_of(read, refused_with(api_errc::stream_not_found)) == 1);
  CHECK(attempts_of(read, refused_with(api_errc::stream_offline)) == 1);
  CHECK(attempts_of(read, std::string("{}")) == 1);
}

TEST_CASE("api client: changes between two pages hide and double no name") {
  for (const int change : {0, -1, -31, -32, -33, -256, 1, 300}) {
    std::vector<std::string> names;
    for (int n = 2000; n < 2450; ++n)
      names.push_back(std::to_string(n));
    const std::vector<std::string> at_first = names;
    int pages = 0;
    const auto listed = all_listed_names([&](std::uint64_t offset) {
      if (++pages == 2) {
        names.erase(names.begin(), names.begin() + std::max(0, -change));
        for (int n = change; n > 0; --n)
          names.insert(names.begin(), std::to_string(1000 + n));
      }
      return names_page(names, offset);
    });
    REQUIRE(listed);
    CHECK(*listed == at_first);
  }
}

TEST_CASE("api client: a list without an end, or with a silent entry, is an error") {
  CHECK(!all_listed_names([](std::uint64_t offset) {
    return std::string(offset == 0 ? R"({"total":9,"streams":["a","b"]})" : "{}");
  }));
  CHECK(!all_listed_names([](std::uint64_t) { return std::string(R"({"missing":["C"]})"); }));
}

} // namespace
} // namespace troupe
