#include <fcntl.h>
#include <unistd.h>

#include <fstream>

#include "actors/observe/audit_core.hpp"
#include "actors/observe/audit_log.hpp"
#include "actors/observe/incidents.hpp"
#include "config/options.hpp"
#include "test/catch.hpp"

using troupe::observe::refusal_counts;

TEST_CASE("audit: a user's text stays one bounded JSON string", "[audit]") {
  using troupe::observe::audit_members;
  const std::string expected = R"(,"name":"a\"\n","action":"login","result":"allowed")";
  CHECK(audit_members({.name = "a\"\n", .action = "login"}) == expected);
  CHECK(audit_members({.object = std::string(100'000, 'x')}).size() < 600);
}

TEST_CASE("audit: equal refusals from any port become a count", "[audit]") {
  refusal_counts counts;
  const refusal_counts::time_point now{};
  CHECK_FALSE(counts.absorbs({.address = "[::1]:1", .refusal = "no"}, now));
  CHECK_FALSE(counts.absorbs({.address = "::2", .refusal = "no"}, now));
  for (const char* address : {"[::1]:2", "::1"})
    CHECK(counts.absorbs({.address = address, .refusal = "no"}, now + std::chrono::seconds(9)));
  CHECK((counts.deadline() == now + refusal_counts::window));
  const std::vector<std::string> expected{
      R"(,"address":"::1","result":"refused","reason":"no","count":2)"};
  CHECK(counts.take() == expected);
  CHECK_FALSE(counts.deadline().has_value());
  CHECK_FALSE(counts.absorbs({.address = "::1", .refusal = "no"}, now));
}

TEST_CASE("audit: a flood of refusals is bounded, and each is counted", "[audit]") {
  refusal_counts counts;
  size_t told = 0;
  for (int n = 0; n < 5000; ++n)
    if (!counts.absorbs({.name = std::to_string(n), .refusal = "no"}, {})) ++told;
  CHECK(told == refusal_counts::most_lines);
  const std::vector<std::string> lines = counts.take();
  CHECK(lines.size() == refusal_counts::most_senders + 1);
  for (const std::string& one : lines)
    told += std::stoul(one.substr(one.rfind(':') + 1));
  CHECK(told == 5000);
}

TEST_CASE("audit: behind a stuck file each event is written or counted", "[audit]") {
  int ends[2];
  REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  std::ifstream file("/proc/self/fd/" + std::to_string(ends[0]));
  troupe::config::server_options options;
  options.identity.audit_file = "/proc/self/fd/" + std::to_string(ends[1]);
  const auto put_in_force = [&options] {
    const auto commit = troupe::observe::prepare_audit(options);
    REQUIRE(commit);
    (*commit)();
  };
  put_in_force();
  for (const int fd : ends)
    ::close(fd);
  constexpr size_t events = 10'000; // more than the queue and the batch that is being written
  const std::string text(500, 'x');
  for (size_t n = 0; n < events; ++n)
    troupe::observe::audit({text, text, text, text, "test"});
  options.identity.audit_file.clear();
  put_in_force(); // the file closes behind its last line
  size_t written = 0, dropped = 0;
  for (std::string one; std::getline(file, one);) {
    if (one.find(text) != one.npos) ++written;
    else if (one.find("audit.dropped") != one.npos)
      dropped += std::stoul(one.substr(one.rfind(':') + 1));
  }
  troupe::observe::stop_audit();
  troupe::observe::incident lost;
  lost.kind = troupe::observe::incident_kind::audit_lines_lost;
  CHECK(troupe::observe::recorded_incidents()[lost.kind].entries.size() == 1);
  troupe::observe::withdraw_incident(lost);
  CHECK(dropped > 0);
  CHECK(written + dropped == events);
}
