#include "config/log_options.hpp"

#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

#include <algorithm>
#include <string>

namespace troupe::config {

namespace {

constexpr std::array<std::string_view, 6> level_names = {"trace", "debug", "info",
                                                         "warn",  "error", "fatal"};

troupe::error bad_override(std::string text) {
  return {errc::malformed, "log_level_override: " + std::move(text)};
}

} // namespace

result<log_level_overrides> parse_log_level_override(std::string_view text) {
  log_level_overrides out;
  while (!trim_blanks(text).empty()) {
    auto end = std::min(text.find(','), text.size());
    auto part = trim_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    auto equals = part.find('=');
    if (equals == part.npos)
      return bad_override("\"" + std::string(part) + "\" is not of the form subsystem=level");
    auto name = trim_blanks(part.substr(0, equals));
    auto level = trim_blanks(part.substr(equals + 1));
    if (std::find(log_subsystems.begin(), log_subsystems.end(), name) == log_subsystems.end())
      return bad_override("unknown subsystem \"" + std::string(name) + "\", known are "
                 + joined(log_subsystems, ", "));
    auto found = std::find(level_names.begin(), level_names.end(), level);
    if (found == level_names.end())
      return bad_override("unknown level \"" + std::string(level) + "\" of " + std::string(name)
                 + ", known are " + joined(level_names, ", "));
    out.emplace_back(subsystem_index(name), static_cast<log_level>(found - level_names.begin()));
  }
  return out;
}

result<bool> parse_log_format(std::string_view text) {
  if (text.empty() || text == "text") return false;
  if (text == "json") return true;
  return troupe::error{errc::malformed,
                       "log_format must be 'text' or 'json', not '" + std::string(text) + "'"};
}

} // namespace troupe::config
