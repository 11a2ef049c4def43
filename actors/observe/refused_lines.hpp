// The record of messages and subscriptions that would have broken a protocol line.
#pragma once

#include <string_view>

#include "protocol/line_word.hpp"

namespace troupe::observe {

/// Counts an incident, and logs it unless one was logged in the last 10 seconds. Any thread.
[[gnu::cold]] void record_refused_line(std::string_view account, const line_flaw& flaw);

} // namespace troupe::observe
