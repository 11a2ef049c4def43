// Both ends of `troupe backup`, `troupe restore` and `troupe redrive`; the work is in
// jetstream/operator.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <string_view>

#include "config/subcommands.hpp"
#include "protocol/result.hpp"

namespace troupe {

class node;
namespace jetstream {
struct run_line;
} // namespace jetstream

inline constexpr std::string_view operator_bus_command = "lend its accounts";

/// Formats a result of a command as one line, without its line break.
std::string run_line_text(const jetstream::run_line& line, bool as_json);

bool is_stream_command(std::string_view name);
/// The exit code, or why it could not begin or go on.
result<int> run_stream_command(const config::operator_command& command,
                               const std::function<result<pid_t>()>& find_server);

/// In the server.
result<std::string> adopt_stream_command(const node& server, int fd);

} // namespace troupe
