// The occurrences of schedules, also where the clocks change.
#include "protocol/jetstream/schedule_pattern.hpp"

#include <string>

#include "protocol/jetstream/api_time.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

std::string next_of(std::string_view text, const std::string& after, const utc_offset& zone = {}) {
  const auto pattern = schedule_pattern::parse(text);
  if (!pattern) return "invalid";
  const int64_t time = parse_api_time(after + "Z")->unix_ns();
  const auto next = pattern->next(time, time, zone);
  return next ? to_text(api_time::at(*next)) : "none";
}

int64_t berlin_2026(int64_t s) { return s >= 1'774'746'000 && s < 1'792'890'000 ? 7200 : 3600; }

} // namespace

TEST_CASE("schedule pattern: fields, names and intervals") {
  const std::string thursday = "2026-01-01T10:20:30.6";
  CHECK(next_of("*/15 * * * * *", thursday) == "2026-01-01T10:20:45Z");
  CHECK(next_of("0 5/25 * * * *", thursday) == "2026-01-01T10:30:00Z");
  CHECK(next_of("0 0 9 ? Mar,dec MON-fri", thursday) == "2026-03-02T09:00:00Z");
  CHECK(next_of("0 0 0 13 * fri", thursday) == "2026-01-02T00:00:00Z"); // one of the two is enough
  CHECK(next_of("0 0 0 29 2 *", thursday) == "2028-02-29T00:00:00Z");
  CHECK(next_of("0 0 0 30 2 *", thursday) == "none");
  CHECK(next_of("@weekly", thursday) == "2026-01-04T00:00:00Z");
  CHECK(next_of("@every 1m", thursday) == "2026-01-01T10:21:31Z");
  CHECK(next_of("@every 2562047h", thursday).starts_with("2262-"));
  CHECK(next_of("@at 2000-01-01T01:00:00+01:00", thursday) == "2000-01-01T00:00:00Z");
  for (const char* bad :
       {"", "@at", "@every 999ms", "* * * * *", "* * * * * * *", "*/0 * * * * *", "5-1 * * * * *",
        "1-2-3 * * * * *", "* * * 0 * *", "* * * * * 7", ", * * * * *"})
    CHECK(next_of(bad, thursday) == "invalid");
}

TEST_CASE("schedule pattern: cron follows the local clock") {
  CHECK(next_of("0 30 2 * * *", "2026-03-28T12:00:00", berlin_2026) == "2026-03-30T00:30:00Z");
  CHECK(next_of("0 0 0 * * mon", "2026-03-28T12:00:00", berlin_2026) == "2026-03-29T22:00:00Z");
  CHECK(next_of("0 30 2 * * *", "2026-10-25T00:30:00", berlin_2026) == "2026-10-25T01:30:00Z");
  CHECK(next_of("@hourly", "2026-01-01T00:00:00", [](int64_t) { return 20'700; })
        == "2026-01-01T00:15:00Z");
}
