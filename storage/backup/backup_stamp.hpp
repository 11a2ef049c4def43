// The file of a store that says when the last complete backup through its server began.
//
// Waits for the disk. Any thread reads; one writes.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "storage/files/file_system.hpp"

namespace troupe::storage {

inline constexpr const char* backup_stamp_name = "/last_backup";

/// Unix seconds. 0: none has succeeded, or the file is damaged. Nothing: none was tried.
inline std::optional<std::uint64_t> read_backup_stamp(file_system& files,
                                                      const std::string& store) {
  constexpr std::size_t most_digits = 11;
  const auto opened = files.open(store + backup_stamp_name);
  if (!opened) return std::nullopt;
  std::uint64_t seconds = 0;
  if (const auto text = read_part(**opened, 0, most_digits))
    std::from_chars(text->data(), text->data() + text->size(), seconds);
  return seconds;
}

inline result<void> write_backup_stamp(file_system& files, const std::string& store,
                                       std::uint64_t seconds) {
  return replace_file(files, store + backup_stamp_name, std::to_string(seconds) + "\n");
}

} // namespace troupe::storage
