// Skips the ordinary bytes of a text, eight at a time. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace troupe {

/// The first place from `at` on with a byte below 0x20, above 0x7F, or among `Stops`; else the
/// size. `at` is at most the size.
template <char... Stops>
size_t end_of_ascii_run(std::string_view text, size_t at) {
  static constexpr uint64_t ones = 0x0101'0101'0101'0101;
  // A byte that is smaller than its subtrahend gets the high bit.
  const auto marks = [](uint64_t word) {
    return ((word | (word - ones * 0x20)) | ... | ((word ^ (ones * uint64_t{Stops})) - ones));
  };
  for (uint64_t word = 0; text.size() - at >= sizeof word; at += sizeof word) {
    std::memcpy(&word, text.data() + at, sizeof word);
    if ((marks(word) & (ones * 0x80)) != 0) break;
  }
  while (at < text.size() && (marks(static_cast<unsigned char>(text[at])) & 0x80) == 0)
    ++at;
  return at;
}

} // namespace troupe
