// A stream whose actor fails, in a running node.
#include <filesystem>
#include <future>
#include <stdexcept>
#include <string>

#include "actors/routing/internal_client.hpp"
#include "protocol/rollback.hpp"
#include "test/actors/fixtures/live_node.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

/// Fails the actor that publishes to it.
struct throwing_subscriber final : routing::subscriber {
  bool deliver(routing::subscription&, const routing::message&) override {
    throw std::runtime_error("injected fault");
  }
  void expired(routing::subscription&) override {}
  client_id id() const override { return client_id{9998}; }

  void subscribe(live_node& n, const char* subject) {
    routing::shard_actor& shard = n.it.context().accounts->get(routing::global_account)->shard(0);
    const auto helper = routing::spawn_internal_client(shard.home(), "test", client_id{9999});
    const auto done = std::make_shared<std::promise<void>>();
    routing::run_on(helper.handle, [&, done](routing::internal_client& c) {
      shard.subscribe(this, subject, {}, "1");
      c.quit();
      done->set_value();
    });
    done->get_future().wait();
  }
};

} // namespace

TEST_CASE("stream supervisor: restarts a stream from storage five times, then it is offline",
          "[jetstream]") {
  config::server_options options;
  options.jetstream = true;
  options.store_dir = std::filesystem::temp_directory_path() / ("troupe-" + nuid().next());
  const rollback cleanup([&] { std::filesystem::remove_all(options.store_dir); });
  throwing_subscriber trap;
  live_node n(1, options);
  trap.subscribe(n, "trap");
  const auto client = n.client();
  client->send("SUB answer 1\r\n");
  const auto ask = [&](const std::string& subject, const std::string& body = {}) {
    client->send("PUB " + subject + " answer " + std::to_string(body.size()) + "\r\n" + body
                 + "\r\n");
    return client->next().value().payload;
  };
  const auto status = [&] {
    return (*n.it.streams({observe::jetstream_depth::statuses}))->accounts.at(0).statuses.at(0);
  };
  ask("$JS.API.STREAM.CREATE.S", R"({"name":"S"})");
  for (uint64_t failures = 1; failures <= 5; ++failures) {
    client->send("PUB S trap 0\r\n\r\n"); // stored; its PubAck throws
    REQUIRE(eventually([&] { return status().restarts == failures; }));
    CHECK_THAT(ask("$JS.API.STREAM.INFO.S"),
               ContainsSubstring(R"("messages":)" + std::to_string(failures)));
    CHECK_THAT(ask("$JS.API.INFO"),
               ContainsSubstring(R"("storage":)" + std::to_string(31 * failures) + ','));
  }
  client->send("PUB S trap 0\r\n\r\n");
  REQUIRE(eventually([&] { return !status().offline.empty(); }));
  CHECK_THAT(ask("$JS.API.STREAM.INFO.S"),
             ContainsSubstring("10194") && ContainsSubstring("injected fault"));
  CHECK(n.stop() == 0);
}
