// Removes and moves the folder of a stream, so that a crash leaves the stream whole or not at all.
//
// The step that decides is the rename of the folder. If the system refuses that, it is the rename
// of the file `meta`. Waits for the disk; not for reactors.
#pragma once

#include <string>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"

namespace troupe::storage {

/// Deletes the folder. A call that has failed can be repeated.
result<void> remove_stream_folder(file_system& files, const std::string& path);

/// Returns whether the folder is what an interrupted removal has left.
bool is_remnant(file_system& files, const std::string& path);
result<void> remove_remnant(file_system& files, const std::string& path);

/// Moves a file or folder to a free name. The caller syncs the two parent folders. A crash may
/// leave files of a folder in both places, and then `from` has no `meta`.
result<void> move_stream_folder(file_system& files, const std::string& from, const std::string& to);

} // namespace troupe::storage
