// Keeps the directory of `troupe backup` usable for its owner when root makes a run.
//
// Root takes the owner's identity for the run, instead of changing the owner of the files
// afterwards. So a killed run leaves no file of root's, and a link that the owner has placed leads
// only to where the owner can write anyway.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe {

using backup_work = std::function<void(storage::file_system& files, const std::string& path)>;

/// Calls `work` with a path of `directory`. If root runs the process and another user owns the
/// directory, it first gives that user the runs that belong to root, and `work` runs as that user.
/// The owner of a missing directory is that of the nearest one above it. Where root stays root and
/// others may write, `files` follows no link. May change the working directory. The process must
/// have no other work meanwhile.
result<void> run_as_backup_owner(const std::string& directory, pid_t server,
                                 const backup_work& work);

} // namespace troupe
