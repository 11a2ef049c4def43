// Bytes as hexadecimal text, for digests and ids. Pure.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Returns two lower-case digits for each byte.
std::string hex_text(std::string_view bytes);

} // namespace troupe
