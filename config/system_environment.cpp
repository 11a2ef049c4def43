// The process's own files and environment, for the parser.
#include "config/parser.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <glob.h>

#include "config/read_file.hpp"

namespace troupe::config {

namespace {

result<std::string> read_whole_file(const std::string& path) {
  constexpr size_t max_bytes = size_t{256} << 20;
  const auto bytes = config::read_file(path, max_bytes);
  if (!bytes) return bytes.error();
  return std::string(*bytes);
}

/// As a shell would: no hidden files; folders are left out.
std::vector<std::string> find_by_pattern(const std::string& pattern) {
  std::vector<std::string> out;
  glob_t found{};
  if (::glob(pattern.c_str(), GLOB_NOSORT, nullptr, &found) == 0)
    for (size_t i = 0; i < found.gl_pathc; ++i) {
      std::error_code ec;
      if (!std::filesystem::is_directory(found.gl_pathv[i], ec))
        out.emplace_back(found.gl_pathv[i]);
    }
  ::globfree(&found);
  std::sort(out.begin(), out.end());
  return out;
}

std::optional<std::string> find_variable(const std::string& name) {
  if (auto text = std::getenv(name.c_str())) return std::string(text);
  return std::nullopt;
}

} // namespace

parse_environment system_environment() {
  parse_environment out{read_whole_file, find_variable};
  out.find_files = find_by_pattern;
  return out;
}

} // namespace troupe::config
