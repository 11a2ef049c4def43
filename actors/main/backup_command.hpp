// `troupe backup` and `troupe restore`: their key file and options, and what a backup tells its
// server for the metrics.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "config/subcommands.hpp"
#include "protocol/result.hpp"

namespace troupe {

class node;
namespace jetstream {
class api_client;
struct run_output;
} // namespace jetstream

inline constexpr std::string_view note_backup_command = "note the backup";

result<bool> run_backup_command(jetstream::api_client& server, pid_t pid,
                                const config::operator_command& command,
                                const jetstream::run_output& out);
/// nullptr: a dry run.
result<bool> run_restore_command(jetstream::api_client* server,
                                 const config::operator_command& command,
                                 const jetstream::run_output& out);

/// In the server, on the thread of the commands.
result<std::string> answer_backup_note(const node& server, const std::string& note);

} // namespace troupe
