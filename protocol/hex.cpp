#include "protocol/hex.hpp"

#include <format>

namespace troupe {

std::string hex_text(std::string_view bytes) {
  std::string out;
  for (const char c : bytes)
    out += std::format("{:02x}", static_cast<unsigned char>(c));
  return out;
}

} // namespace troupe
