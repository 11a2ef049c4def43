// An input as a row of steps: a byte for the kind, one for the size, and so many bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::test {

template <class F>
void for_each_step(const uint8_t* data, size_t size, F&& take) {
  for (std::string_view in{reinterpret_cast<const char*>(data), size}; in.size() >= 2;) {
    const std::string_view bytes = in.substr(2, static_cast<uint8_t>(in[1]));
    take(static_cast<uint8_t>(in[0]), bytes);
    in.remove_prefix(2 + bytes.size());
  }
}

} // namespace troupe::test
