#include "config/option_paths.hpp"

namespace troupe::config {

std::vector<std::string> block_paths(std::string_view block) {
  std::vector<std::string> out;
  if (block.empty()) return out;
  for (const auto rows : {top_level_options(), block_options()})
    for (const option_row& row : rows) {
      const bool by_name = row.nested.starts_with('*');
      if (row.nested.substr(by_name ? 1 : 0) != block || row.state == support::refused) continue;
      const char* const each = by_name ? ".NAME" : row.type == option_type::list ? ".N" : "";
      out.push_back(option_path(row) + each);
    }
  return out;
}

std::vector<std::string> option_paths(const option_row& row) {
  std::vector<std::string> out = block_paths(row.block);
  for (std::string& path : out)
    path.append(".").append(row.name());
  if (out.empty()) out.emplace_back(row.name());
  return out;
}

std::string option_path(const option_row& row) { return option_paths(row).front(); }

} // namespace troupe::config
