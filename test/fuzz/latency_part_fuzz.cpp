// Whatever another server says of a responder, the merged event is JSON and keeps its total time.
#include <cstddef>
#include <cstdint>

#include "actors/routing/latency_core.hpp"
#include "protocol/json/reader.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace troupe::routing;
  const auto part = read_responder_latency({reinterpret_cast<const char*>(data), size});
  if (!part) return 0;
  constexpr std::chrono::milliseconds total{1};
  service_latency own;
  own.took = total;
  merge_latency(own, *part);
  troupe::json_reader reader;
  if (own.took.count() < 0 || own.system.count() < 0 || own.took + own.system != total
      || !reader.read(latency_event(own, "id", 0)))
    __builtin_trap();
  return 0;
}
