// `troupe access`: the account and the rights of a user or token, by a configuration file.
#pragma once

#include <string>

#include "config/subcommands.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// The text to print, or why the login fails. Waits for the keys of a token's issuer.
result<std::string> explain_access(const config::operator_command& command);

} // namespace troupe
