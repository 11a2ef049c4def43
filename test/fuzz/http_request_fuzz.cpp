// The monitor reads the same requests from whole and from split input, and none beyond its limits.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "test/http/read_requests.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto whole = troupe::test::read_requests(text, size);
  for (const size_t step : {size_t{1}, 2 + size % 13})
    if (troupe::test::read_requests(text, step) != whole) __builtin_trap();
  for (const auto& request : whole)
    if (request.size() > 1024 + 100) __builtin_trap();
  return 0;
}
