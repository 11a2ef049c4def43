#include "http/router.hpp"
#include "test/catch.hpp"
#include "test/http/fake_source.hpp"

using namespace troupe;
using namespace troupe::http;

namespace {

struct source_with_mqtt final : fake_source {
  std::vector<observe::mqtt_account> mqtt(const observe::mqtt_query& query) override {
    last_query = query;
    std::vector<observe::mqtt_account> all(2);
    all[0].name = "A";
    all[0].store = observe::mqtt_store_figures{5, 4, 3, 2, 1};
    all[0].sessions.push_back({"va\"lve", {}, false, 1, 7, 0, 1000, INT64_MAX});
    all[1].name = "B";
    all[1].connections = 9;
    return all;
  }
  bool shows(const std::string& target, std::string_view part) {
    pages from(*this, fixed_now);
    const std::string body = router(from, "").handle(target).body;
    UNSCOPED_INFO(body);
    return body.find(part) != std::string::npos;
  }

  observe::mqtt_query last_query;
};

} // namespace

TEST_CASE("mqttz: lists sessions, as many as its query allows", "[http]") {
  source_with_mqtt source;
  CHECK(source.shows("/", "/mqttz"));
  CHECK(source.shows("/mqttz", R"("client_id": "va\"lve")"));
  CHECK(source.last_query.limit == 100);
  CHECK(source.shows("/mqttz?acc=A&client_id=c&limit=4294967297",
                     R"("left": "1970-01-01T00:00:01Z")"));
  CHECK(source.last_query.account + source.last_query.client_id == "Ac");
  CHECK(source.last_query.limit == 10'000);
  CHECK(source.shows("/mqttz?limit=x", "Error decoding"));
}

TEST_CASE("metrics: MQTT has the figures of local stores, and asks no other", "[http]") {
  source_with_mqtt source;
  source.last_query.limit = 1;
  CHECK(source.shows("/metrics", "troupe_mqtt_connections{account=\"B\"} 9\n"));
  CHECK(source.shows("/metrics", "troupe_mqtt_sessions{account=\"A\"} 5\n"));
  CHECK(source.shows("/metrics", "troupe_mqtt_sessions_connected{account=\"A\"} 4\n"));
  CHECK(source.shows("/metrics", "troupe_mqtt_stored_messages{account=\"A\"} 1\n"));
  CHECK_FALSE(source.shows("/metrics", "troupe_mqtt_sessions{account=\"B\"}"));
  CHECK(source.last_query.limit == 0);
}
