// The flags as `--help` lists them, for pages and completions: that text is where they are
// described.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::config {

struct operator_command;

/// Stores a flag's value in a command. Returns what the flag expects if the text is not that.
using flag_setter = std::function<std::string(operator_command&, const std::string& text)>;

struct flag_help {
  std::string group;                  // "Server Options"
  std::vector<std::string> spellings; // "-p", "--port"
  std::string value;                  // "<port>", or nothing
  std::string doc;
  flag_setter set = nullptr; // only for the flags of subcommands.hpp
};

/// Every entry of `help`, which has the layout of help_text(): flags up to a fixed column, then
/// words.
std::vector<flag_help> list_flags(std::string_view help);

} // namespace troupe::config
