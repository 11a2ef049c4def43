// `Nats-Request-Info` on a leaf connection, whose two ends know one account by different names.
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The header block with `account` as the requester's; nothing if the block can stay as it is.
/// Afterwards the header stands there once at most, and names no other account: one that is no JSON
/// object is removed. With `only_from`, a header of any other account stays as it is.
std::optional<std::string> with_requester_account(std::string_view headers,
                                                  std::string_view account,
                                                  std::string_view only_from = {});

} // namespace troupe
