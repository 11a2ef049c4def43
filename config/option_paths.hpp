// Where an option stands in a file, as a person types it: "accounts.NAME.jetstream.max_memory".
//
// The table's own names of blocks, such as "account_jetstream", are no keys of a file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/option_table.hpp"

namespace troupe::config {

/// One path for each option that holds the block, in the table's order. NAME stands for any key,
/// and N for each map of a list. None for the top.
std::vector<std::string> block_paths(std::string_view block);

/// The row's name behind each path of its block.
std::vector<std::string> option_paths(const option_row& row);
/// The first of them.
std::string option_path(const option_row& row);

} // namespace troupe::config
