// The key of an encrypted backup, from the text of its file. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe::storage {

inline constexpr std::size_t max_key_file_bytes = 4096;

/// The characters of base64 or hexadecimal digits, whatever the file's encoding, line breaks and
/// indentation are. Any other text is an error, so that no comment becomes a part of the key.
/// Errors quote nothing of the file.
result<std::string> read_backup_key(std::string_view file);

} // namespace troupe::storage
