// A block of S2 read as its description says it, byte by byte: what the decoder is compared with.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// `block`: with its size in front. Nothing if it is damaged or would be longer than `most`.
inline std::optional<std::string> naive_s2_block(std::string_view block,
                                                 size_t most = size_t{1} << 22) {
  size_t at = 0;
  bool short_of_input = false;
  const auto number = [&](size_t bytes) {
    size_t n = 0;
    for (size_t i = 0; i < bytes; ++i) {
      if (at == block.size()) short_of_input = true;
      else n |= size_t{static_cast<uint8_t>(block[at++])} << (8 * i);
    }
    return n;
  };
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    const size_t group = number(1);
    size |= (group & 127) << shift;
    if (short_of_input || shift > 21 || size > most) return std::nullopt;
    if (group < 128) break;
  }
  std::string out;
  for (size_t distance = 0; at < block.size();) {
    const size_t tag = number(1);
    size_t length = (tag >> 2) + 1;
    if ((tag & 3) == 0) {
      if (length > 60) length = number(length - 60) + 1;
      if (short_of_input || length > block.size() - at) return std::nullopt;
      out += block.substr(at, length);
      at += length;
    } else {
      size_t said = 0;
      if ((tag & 3) == 1) {
        length = (tag >> 2 & 7) + 4;
        said = (tag >> 5) * 256 + number(1);
        if (said == 0 && length == 9) length = 8 + number(1);
        else if (said == 0 && length == 10) length = 260 + number(2);
        else if (said == 0 && length == 11) length = 65540 + number(3);
        if (said != 0) distance = said;
      } else {
        distance = number((tag & 3) == 2 ? 2 : 4);
      }
      if (short_of_input || distance == 0 || distance > out.size()) return std::nullopt;
      if (out.size() + length > size) return std::nullopt;
      out.resize(out.size() + length);
      for (char* to = out.data() + out.size() - length; length > 0; --length, ++to)
        *to = *(to - distance);
    }
    if (out.size() > size) return std::nullopt;
  }
  if (out.size() != size) return std::nullopt;
  return out;
}

} // namespace troupe
