// The member `migration` of /statusz, and its lines in `troupe status`. Pure.
#pragma once

#include <map>
#include <string>

#include "http/status/survey.hpp"
#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

/// Shows the run that is under way on this server or a peer, or else the latest one. Of a peer only
/// numbers pass. `peer_answers`: to STATUSZ, by server id.
void write_migration_status(json_writer& w, const survey& evidence,
                            const std::map<std::string, std::string>& peer_answers);

std::string migration_status_text(json_value migration);

} // namespace troupe::http
