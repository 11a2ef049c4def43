// Checks and prints a store. Reads every record and changes nothing. Waits for the disk.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "protocol/result.hpp"
#include "storage/data_key.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// The store that a tool works on, and where its lines go.
struct tool_context {
  file_system* files = nullptr;
  std::string store_dir;
  store_keys keys;
  std::function<void(std::string_view)> print;
  std::function<void(std::string_view)> problem; // the tool goes on, and fails in the end
};

/// A line for each stream, a problem for each damage.
result<void> check_store(const tool_context& tool);
/// A line of JSON for each stream, consumer and message; only of the streams with that name, unless
/// it is empty.
result<void> dump_store(const tool_context& tool, std::string_view stream);

} // namespace troupe::storage
