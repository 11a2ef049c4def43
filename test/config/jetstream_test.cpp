// What the jetstream blocks of the server and of accounts give.
#include "test/catch.hpp"

#include "config/load.hpp"

using namespace troupe;
using namespace troupe::config;

namespace {

load_result loaded(const std::string& text) {
  const auto tree = parse(text, "t.conf", parse_environment{});
  REQUIRE_FALSE(tree.failure);
  return load(tree.root);
}

} // namespace

TEST_CASE("jetstream block: is durable, strict and bounded by the machine without a word",
          "[config]") {
  const auto out = loaded("jetstream: enabled\n");
  REQUIRE(out.ok());
  CHECK(out.notices.empty());
  CHECK(out.options.jetstream);
  CHECK(out.options.js == jetstream_options{});
  CHECK(out.options.js.sync_interval == 0s);
}

TEST_CASE("jetstream block: gives every option that is built", "[config]") {
  const auto out = loaded(R"(jetstream {
    store_dir: "/data", max_mem: 1G, max_file: "10G", domain: hub, sync_interval: "2m", strict: false
    max_buffered_msgs: 7, max_buffered_size: 8K, limits { duplicate_window: 1h, max_ack_pending: 5 }
  })");
  REQUIRE(out.ok());
  const jetstream_options& js = out.options.js;
  CHECK(out.options.store_dir == "/data");
  CHECK(js.max_memory == 1'000'000'000);
  CHECK(js.max_storage == int64_t{10} << 30);
  CHECK(js.domain == "hub");
  CHECK(js.sync_interval == 2min);
  CHECK_FALSE(js.strict);
  CHECK(js.max_buffered_msgs == 7);
  CHECK(js.max_buffered_size == 8'000);
  CHECK(js.duplicate_window == 1h);
  CHECK(js.max_ack_pending == 5);
  CHECK(loaded("jetstream { sync_interval: always }").options.js.sync_interval == 0s);
  CHECK_FALSE(loaded("jetstream { enabled: false }").options.jetstream);
}

TEST_CASE("jetstream block: an account has a share, or none", "[config]") {
  const auto out = loaded(R"(accounts {
    A { jetstream: enabled }
    B { jetstream: disabled }
    C { jetstream { max_mem: 5, max_file: 6, max_streams: 7, max_consumers: 8, max_bytes_required: true } }
    D { }
  })");
  REQUIRE(out.ok());
  const auto& accounts = out.options.accounts;
  REQUIRE(accounts.size() == 4);
  CHECK(accounts[0].jetstream == account_jetstream_options{});
  CHECK_FALSE(accounts[1].jetstream);
  REQUIRE(accounts[2].jetstream);
  CHECK(accounts[2].jetstream->max_memory == 5);
  CHECK(accounts[2].jetstream->max_storage == 6);
  CHECK(accounts[2].jetstream->max_streams == 7);
  CHECK(accounts[2].jetstream->max_consumers == 8);
  CHECK(accounts[2].jetstream->max_bytes_required);
  CHECK_FALSE(accounts[3].jetstream);
}

TEST_CASE("jetstream block: gives keys, queue limits and the limits of batches", "[config]") {
  const jetstream_options js = loaded(R"(jetstream {
    key: new, prev_key: old, cipher: AES, request_queue_limit: 9
    limits { batch { max_inflight_per_stream: 1, max_inflight_total: 2, max_msgs: 3, timeout: "4s" } }
  })")
                                   .options.js;
  CHECK(js.key == "new");
  CHECK(js.prev_key == "old");
  CHECK(js.cipher == store_cipher::aes);
  CHECK(js.request_queue_limit == 9);
  CHECK(js.info_queue_limit == 9);
  CHECK(js.batch == batch_options{1, 2, 3, 4s});
}
