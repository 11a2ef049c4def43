// The help of the commands, and suggestions for mistyped words. Pure.
#pragma once

#include <string>
#include <string_view>

#include "config/subcommands.hpp"

namespace troupe::config {

/// Returns the text of `troupe help <command>`, in lines of at most 80 columns.
std::string command_help(const subcommand& command);

/// Returns a line for each command, with its name and summary.
std::string command_list();

/// Each of these returns ". Did you mean `...`?" for a word that resembles a known one, and else
/// an empty text.
std::string suggest_command(std::string_view word);
std::string suggest_verb(const subcommand& command, std::string_view word);
std::string suggest_flag(const subcommand& command, std::string_view spelling);

} // namespace troupe::config
