// Characters that get into a file unseen, or that look like plain ones: no-break spaces of a web
// page, quotes of a word processor, letters of another encoding. As part of a name or password they
// lock out everybody who types the plain ones.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::config {

/// Which of them count. In a text for people quotes and dashes are as they should be.
enum class odd : uint8_t { invisible, typographic_too };

/// Names the first one in `text`, with its code, as "a no-break space (U+00A0)"; nothing: there is
/// none.
std::optional<std::string> find_odd_character(std::string_view text, odd which);

} // namespace troupe::config
