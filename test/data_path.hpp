// Where the files lie that unit tests read.
#pragma once

#include <filesystem>
#include <string_view>

namespace troupe::test {

/// `name` is spelt from the top of the tree, as includes are.
std::filesystem::path data_path(std::string_view name);

} // namespace troupe::test
