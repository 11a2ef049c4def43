#include "protocol/jetstream/cold_rules.hpp"

#include "protocol/jetstream/stream_rules.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

stream_config cold_stream_with(const std::string& members,
                               const std::string& metadata = R"("troupe.cold_after":"1h")") {
  const std::string name = members.contains("\"name\"") ? "" : R"("name":"S",)";
  auto config = read_stream_config("{" + name + members + R"("metadata":{)" + metadata + "}}");
  REQUIRE(config);
  return *config;
}

cold_rules cold_rules_with(const std::string& key, const std::string& value) {
  return cold_rules_of(cold_stream_with("", "\"troupe." + key + "\":\"" + value + "\""));
}

std::string cold_create_refusal(stream_config config, const stream_rules_context& context = {}) {
  const auto why = check_stream_create(std::string(config.name), config, context);
  return why ? why->description : "";
}

} // namespace

TEST_CASE("cold rules: durations and sizes", "[cold]") {
  const std::map<std::string, std::chrono::nanoseconds> spans{
      {"0s", 0s},     {"0", 0s},    {"90m", 90min}, {"7d", 168h},
      {"1d12h", 36h}, {"2w", 336h}, {"1y", 8760h}};
  for (const auto& [text, span] : spans)
    CHECK(cold_rules_with("cold_after", text).cold_after == span);
  const std::map<std::string, uint64_t> sizes{
      {"0", 0}, {"12B", 12}, {"3k", 3000}, {"10GB", 10ULL << 30}, {"2MiB", 2 << 20}};
  for (const auto& [text, size] : sizes)
    CHECK(cold_rules_with("local_bytes", text).local_bytes == size);
  for (const std::string text : {"", "7", "d", "-1h", "1d-1h", "1.5d", "101y", "99999999999999d"})
    CHECK(cold_create_refusal(cold_stream_with("", R"("troupe.cold_after":")" + text + "\""))
              .contains("must be a duration"));
  for (const std::string text :
       {"", "GB", "-1", "1.5GB", "1 GB", "1iB", "1GBs", "9000000PB", "9223372036854775808"})
    CHECK(cold_create_refusal(cold_stream_with("", R"("troupe.local_bytes":")" + text + "\""))
              .contains("must be a size"));
}

TEST_CASE("cold rules: what cannot be cold is refused by name", "[cold]") {
  const std::string objects = R"("allow_rollup_hdrs":true,"subjects":["$O.a.M.>","$O.a.C.>"],)";
  const std::map<std::string, std::string> cases{
      {R"("storage":"memory",)", "in memory"},
      {R"("retention":"workqueue",)", "work queue"},
      {R"("retention":"interest",)", "interest"},
      {R"("max_msgs_per_subject":5,)", "max_msgs_per_subject"},
      {R"("allow_rollup_hdrs":true,)", "allow_rollup_hdrs"},
      {R"("allow_msg_ttl":true,)", "allow_msg_ttl"},
      {R"("subject_delete_marker_ttl":1000000000,)", "subject_delete_marker_ttl"},
      {R"("allow_msg_schedules":true,)", "allow_msg_schedules"},
      {R"("allow_msg_counter":true,)", "allow_msg_counter"},
      {R"("name":"$MQTT_rmsgs",)", "MQTT"},
      {R"("name":"OBJ_b",)" + objects, "allow_rollup_hdrs"}};
  for (const auto& [members, why] : cases) {
    INFO(members);
    CHECK(cold_create_refusal(cold_stream_with(members)).contains(why));
    CHECK(cold_create_refusal(cold_stream_with(members, "")).empty());
    CHECK(check_cold_compatible(cold_stream_with(members, "")).value().description.contains(why));
    CHECK_FALSE(cold_rules_of(cold_stream_with(members)).cold_after);
  }
  CHECK(cold_create_refusal(cold_stream_with(R"("name":"OBJ_a",)" + objects)).empty());
}

TEST_CASE("cold rules: an update keeps a stream with the keys fit for them", "[cold]") {
  stream_config old = cold_stream_with("", R"("troupe.cold_after":"1h","troupe.pinned":"true")");
  REQUIRE_FALSE(check_stream_create("S", old, {}));
  const auto refusal_for = [&](stream_config next, std::string_view obstacle = {}) {
    stream_rules_context context;
    context.cold_obstacle = obstacle;
    const auto why = check_stream_update("S", next, &old, context);
    return why ? why->description : "";
  };
  const std::string removal = R"("troupe.cold_after":"")";
  CHECK(refusal_for(cold_stream_with(R"("allow_msg_ttl":true,)", "")).contains("allow_msg_ttl"));
  CHECK(refusal_for(cold_stream_with(R"("allow_msg_ttl":true,)", removal)).contains("_msg_ttl"));
  CHECK(refusal_for(cold_stream_with("", "")).empty());
  CHECK(refusal_for(cold_stream_with("", ""), "a share").ends_with("need a share"));
  CHECK(refusal_for(cold_stream_with("", removal), "a share").empty());
}

TEST_CASE("cold rules: a stream reserves the lesser of local_bytes and max_bytes", "[cold]") {
  const std::string local = R"("troupe.local_bytes":"100")";
  CHECK(reserved_bytes_of(cold_stream_with(R"("max_bytes":-1,)")) == -1);
  CHECK(reserved_bytes_of(cold_stream_with(R"("max_bytes":-1,)", local)) == 100);
  CHECK(reserved_bytes_of(cold_stream_with(R"("max_bytes":50,)", local)) == 50);
  stream_rules_context context;
  context.file.server_limit = 100;
  CHECK(cold_create_refusal(cold_stream_with(R"("max_bytes":500,)", local), context).empty());
  CHECK_FALSE(cold_create_refusal(cold_stream_with(R"("max_bytes":500,)"), context).empty());
}
