// `troupe backup` and `troupe restore`: their key file and options, and what a backup tells its
// server for the metrics. backup_watch.hpp has the reports for /statusz.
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
class api_client;
struct run_output;
} // namespace jetstream

inline constexpr std::string_view note_backup_command = "note the backup";

/// Opens the command's connection to the accounts of its server.
using server_connector = std::function<result<jetstream::api_client*>()>;

/// Makes a run and reports its result to the server, also if `connect` fails.
result<bool> run_backup_command(const server_connector& connect, pid_t pid,
                                const config::operator_command& command,
                                const jetstream::run_output& out);
/// Runs `troupe backup --list`.
result<bool> run_list_command(const config::operator_command& command,
                              const jetstream::run_output& out);
/// Runs `troupe backup --forget`.
result<bool> run_forget_command(pid_t pid, const config::operator_command& command,
                                const jetstream::run_output& out);
/// Restores a run. Without a server it verifies the run.
result<bool> run_restore_command(jetstream::api_client* server,
                                 const config::operator_command& command,
                                 const jetstream::run_output& out);

/// In the server, on the thread of the commands.
result<std::string> answer_backup_note(const node& server, const std::string& note);

} // namespace troupe
