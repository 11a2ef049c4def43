// Lets a restored stream go on at a later sequence than its archive. Pure, and safe on any bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe::storage {

/// `documents` are all that stands before an archive's first message. In the result the stream's
/// last sequence is at least `last`.
result<std::string> raise_archive_end(std::string_view documents, std::uint64_t last);

} // namespace troupe::storage
