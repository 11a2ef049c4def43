// The header by which a scoped CONSUMER.INFO asks only whether the leader would serve pulls and
// acks with that scope. The answer is a success or error 403.
#pragma once

#include <string_view>

namespace troupe {

inline constexpr std::string_view use_check_header = "Troupe-Use-Check";

} // namespace troupe
