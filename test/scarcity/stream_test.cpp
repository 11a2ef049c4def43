// The hot paths of a stream allocate for many messages at once, or not at all.
#include <string>

#include "actors/jetstream/requests/request_queue.hpp"
#include "test/actors/stream_fixture.hpp"
#include "test/catch.hpp"
#include "test/scarcity/failing_memory.hpp"

using namespace troupe::jetstream;
using troupe::jetstream::test::stream_fixture;
using troupe::test::survives;

namespace {

constexpr std::string_view long_key = "$KV.bucket.a-key-that-fits-no-small-string";
constexpr std::string_view long_inbox = "_INBOX.0123456789012345678901.1";

} // namespace

TEST_CASE("scarcity: publishes and key-value puts share their allocations") {
  const int history = GENERATE(-1, 1);
  const std::string headers = stream_fixture::block(GENERATE("", "Nats-Expected-Stream: S"));
  stream_fixture f([history](troupe::stream_config& c) { c.max_msgs_per_subject = history; });
  CHECK(survives(200, [&] {
    for (int i = 0; i < 10'000; ++i)
      f.intake->publish({long_key, long_inbox, headers, "value"}, f.now, f.out);
  }));
  CHECK(value(f.core->store().totals().last) == 10'000);
}

TEST_CASE("scarcity: a direct get needs no memory") {
  struct sink final : answer_sink {
    void answer(std::string_view, std::string_view body, troupe::stream_seq) override {
      values += body == "value" ? 1 : 0;
    }
    int values = 0;
  } out;
  stream_fixture f;
  f.publish(std::string(long_key), {}, "value");
  request_queue queue;
  const auto get = [&] {
    stream_request& request = queue.emplace_back();
    request.call = troupe::api_call::direct_get;
    request.reply = long_inbox;
    request.key = long_key;
    serve(request, *f.core, f.facts, f.now, out);
    queue.pop_front();
  };
  get();
  CHECK(survives(0, get));
  CHECK(out.values == 2);
}
