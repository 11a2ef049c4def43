// Which `allow` entries open the JetStream API to an MQTT client.
#include <string>

#include "actors/session/api_access.hpp"
#include "test/actors/fixtures/still_reactors.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

std::shared_ptr<const permission_set> rules_allowing(const std::string& entry) {
  config::permissions lists;
  lists.publish.emplace().allow.push_back(entry);
  lists.subscribe = lists.publish;
  return permission_set::make(lists);
}

/// B imports the API of A as `js.>`, and C imports that as `far.js.>`.
config::server_options accounts_with_imported_api() {
  config::server_options options;
  const char* const names[] = {"A", "B", "C"};
  const char* const subjects[] = {"$JS.API.>", "js.>", "far.js.>"};
  for (size_t i = 0; i < 3; ++i) {
    config::account_options& one = options.accounts.emplace_back();
    one.name = names[i];
    config::export_options& offered = one.exports.emplace_back();
    offered.service = true;
    offered.subject = subjects[i];
    if (i == 0) continue;
    config::import_options& taken = one.imports.emplace_back();
    taken.service = true;
    taken.account = names[i - 1];
    taken.subject = subjects[i - 1];
    taken.to = subjects[i];
  }
  return options;
}

} // namespace

TEST_CASE("API access: a publish needs an entry that names the API", "[session][api]") {
  still_reactors f(1, accounts_with_imported_api());
  for (const char* name : {"A", "B", "C"})
    f.shard(0, name);
  f.turn_all();
  const auto passes = [&](const char* name, const char* entry, const char* subject) {
    return passes_api_publish_rule(f.shard(0, name), rules_allowing(entry).get(), subject);
  };
  for (const char* subject : {"$JS.API.INFO", "$JS.hub.API.INFO"}) {
    CHECK_FALSE(passes_api_publish_rule(f.shard(0, "A"), nullptr, subject));
    for (const char* entry : {">", "*.>", "$JS.API.STREAM.>"})
      CHECK_FALSE(passes("A", entry, subject));
    CHECK(passes("A", "$JS.>", subject));
  }
  for (const char* subject : {"js.INFO", "$JS.API", "$JSX.API.INFO", "$KV.b.k"})
    CHECK(passes("A", ">", subject));
  CHECK_FALSE(passes("B", ">", "js.INFO"));
  CHECK(passes("B", "js.>", "js.INFO"));
  CHECK_FALSE(passes("C", "far.>", "far.js.INFO"));
  CHECK(passes("C", "far.js.*", "far.js.INFO"));
}

TEST_CASE("API access: a filter needs an entry that covers it", "[session][api]") {
  for (const char* filter : {"$JS.>", "$JS.API.>", "$JS.*.INFO", "$JS.hub.>"}) {
    CHECK_FALSE(passes_api_subscribe_rule(nullptr, filter));
    CHECK_FALSE(passes_api_subscribe_rule(rules_allowing(">").get(), filter));
    CHECK_FALSE(passes_api_subscribe_rule(rules_allowing("$JS.API.INFO").get(), filter));
    CHECK(passes_api_subscribe_rule(rules_allowing("$JS.>").get(), filter));
  }
  for (const char* filter : {">", "a.b", "$JS.API", "$JS.EVENT.>"})
    CHECK(passes_api_subscribe_rule(nullptr, filter));
}
