#include "actors/jetstream/manager/stream_registry.hpp"

#include <string>
#include <vector>

#include "test/catch.hpp"

namespace troupe::jetstream {
namespace {

stream_config numbered_subjects(const std::string& name, int count, const std::string& head,
                                const std::string& tail = {}) {
  stream_config config;
  config.name = name;
  config.storage = storage_type::file;
  for (int n = 0; n < count; ++n)
    config.subjects.push_back((head + std::to_string(n)).append(tail));
  return config;
}

int code_of_create(const stream_registry& registry, stream_config config) {
  bool exists = false;
  const auto why = registry.check_create(config.name, config, false, {}, exists);
  return why ? why->err_code : 0;
}

} // namespace

TEST_CASE("stream registry: wildcards and literals are compared, whichever came first") {
  std::vector both{numbered_subjects("KINDS", 500, "dev.*.kind"),
                   numbered_subjects("DEVICES", 4000, "dev.", ".t")};
  const std::size_t first = GENERATE(0U, 1U);
  stream_registry registry;
  registry.put(both[first]);
  stream_config& second = both[1 - first];
  CHECK(code_of_create(registry, second) == 0);
  second.subjects.emplace_back(first == 0 ? "dev.x.kind7" : "dev.*.t");
  CHECK(code_of_create(registry, second) == 10065);
  registry.erase(both[first].name);
  CHECK(registry.names(">").empty());
}

TEST_CASE("stream registry: a stored stream beyond the limits stays, and does not grow") {
  stream_registry registry;
  stream_config large = numbered_subjects("LARGE", 4097, "a.");
  CHECK(code_of_create(registry, large) == 10052);
  CHECK_FALSE(registry.check_restore("LARGE", large, {}));
  registry.put(large);
  registry.put(numbered_subjects("HUGE", 29'000, "b."));
  CHECK_FALSE(registry.check_update("LARGE", large, false, {}));
  large.subjects.emplace_back("more");
  CHECK(registry.check_update("LARGE", large, false, {}));
  CHECK(code_of_create(registry, numbered_subjects("C", 8, "c.")) == 0);
  CHECK(code_of_create(registry, numbered_subjects("C", 9, "c.")) == 10052);
  registry.erase("HUGE");
  CHECK(code_of_create(registry, numbered_subjects("C", 9, "c.")) == 0);
}

TEST_CASE("stream registry: the size factor raises the limits, and a refusal names it") {
  stream_registry registry;
  registry.put(numbered_subjects("HUGE", 33'000, "b."));
  stream_config large = numbered_subjects("LARGE", 8192, "a.");
  stream_registry::rules by;
  by.server.size_factor = 2;
  bool exists = false;
  CHECK_FALSE(registry.check_create("LARGE", large, false, by, exists));
  large.subjects.emplace_back("more");
  const auto why = registry.check_create("LARGE", large, false, by, exists);
  REQUIRE(why);
  CHECK(why->description.find("request_size_factor") != std::string::npos);
}

TEST_CASE("stream registry: an update may keep subjects that overlap already") {
  stream_registry registry;
  stream_config config = numbered_subjects("A", 2, "a.");
  registry.put(config);
  registry.put(numbered_subjects("B", 3, "a."));
  CHECK_FALSE(registry.check_update("A", config, false, {}));
  config.subjects.emplace_back("a.2");
  CHECK(registry.check_update("A", config, false, {}));
}

} // namespace troupe::jetstream
