// The results of `troupe backup`: as problems, as a member of /statusz, and for a terminal. Pure.
#pragma once

#include <string>
#include <vector>

#include "http/status/problem_history.hpp"
#include "http/status/statusz.hpp"
#include "protocol/json/value.hpp"

namespace troupe::http {

/// Adds a finding for each directory and choice of streams whose latest run has failed.
void find_backup_problems(const survey& node, std::vector<finding>& found);

/// Writes the member `backup`, unless no server has seen a run. One server saves its whole cluster,
/// so the peers that have answered count too. Only numbers are taken from their answers.
void write_backup_status(json_writer& w, const statusz_view& view);

/// Returns the clause of the headline that names the other servers with a failed run, or nothing.
std::string peer_backups_text(json_value status);

/// Returns the lines of `troupe status` for that member of the page.
std::string backup_status_text(json_value status);

} // namespace troupe::http
