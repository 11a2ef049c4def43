// A request that was read is written and read again without a difference, and so is what the rules
// make of it; what the strict reader takes, the other one takes as well.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/consumer_rules.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "protocol/jetstream/pull_request.hpp"
#include "protocol/jetstream/redrive_requests.hpp"
#include "protocol/jetstream/stream_requests.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/json/syntax.hpp"

namespace {

using namespace troupe;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

template <class Request>
bool check_request(std::string_view body) {
  Request request;
  if (read_request(body, unknown_fields::refused, request)) return false;
  Request again;
  require(!read_request(to_json(request), unknown_fields::refused, again));
  require(again == request);
  Request lenient;
  require(!read_request(body, unknown_fields::ignored, lenient));
  require(lenient == request);
  return true;
}

void check_stream(std::string_view body) {
  stream_config_request request;
  if (read_request(body, unknown_fields::refused, request)) return;
  stream_config config = request.config;
  stream_rules_context context;
  context.pedantic = request.pedantic;
  if (check_stream_create(config.name, config, context)) return;
  const result<stream_config> again = read_stream_config(to_json(config));
  require(again && *again == config);
  // What has been checked once passes again, as it is. Only a counter may have got the TTLs that it
  // cannot have.
  if (config.allow_msg_counter) return;
  require(!check_stream_config(config, context) && config == *again);
  require(is_same_stream(config, *again));
}

void check_consumer(std::string_view body) {
  create_consumer_request request;
  if (read_request(body, unknown_fields::refused, request)) return;
  create_consumer_request same;
  require(!read_request(to_json(request), unknown_fields::refused, same) && same == request);
  stream_config stream;
  stream.num_replicas = 1;
  consumer_config config = request.config;
  if (check_consumer_config(config, stream, {})) return;
  const result<consumer_config> again = read_consumer_config(to_json(config));
  require(again && *again == config);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view body{reinterpret_cast<const char*>(data), size};
  const json_extent found = find_json_value(body);
  require(found.begin <= found.end && found.end <= body.size());
  require((found.what == json_extent::kind::malformed) != found.fault.empty());
  check_stream(body);
  check_consumer(body);
  if (const auto asked = decode_redrive_request(body)) {
    const std::string written = encode_redrive(*asked);
    const auto again = decode_redrive_request(written);
    require(again && encode_redrive(*again) == written);
  }
  check_request<stream_info_request>(body);
  check_request<stream_list_request>(body);
  check_request<stream_purge_request>(body);
  check_request<message_get_request>(body);
  check_request<message_delete_request>(body);
  pull_request pull;
  if (const auto refusal = read_pull_request(body, pull))
    require(refusal->code == 400 && refusal->text.size() < 8'000);
  return 0;
}
