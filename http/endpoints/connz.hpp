// /connz: connections, filtered, sorted and paged. Pure.
#pragma once

#include "http/monitor_source.hpp"
#include "http/query.hpp"
#include "protocol/json/writer.hpp"

#include <string>
#include <vector>

namespace troupe::http {

/// Reads the parameters of a page; an error is the text of a 400.
result<connz_options> parse_connz(const query& params);

/// Refuses an unknown sort order and what contradicts itself; bounds offset and limit.
result<connz_options> check_connz(connz_options options);

/// What the source is to be asked for.
connections_request connz_request(const connz_options& options);

/// One connection, as an object.
void write_connection(json_writer& w, const observe::connection_snapshot& c, const connz_options& options,
                      observe::wall_time now);

void write_connection_members(json_writer& w, const observe::connection_snapshot& c,
                              const connz_options& options, observe::wall_time now);

/// Returns the connections that the options' filters admit, in their order, without paging.
std::vector<const observe::connection_snapshot*>
listed_connections(const connz_options& options, const observe::connections_snapshot& all,
                   observe::wall_time now);

std::string render_connz(const connz_options& options, const observe::connections_snapshot& all,
                         const std::string& server_id, observe::wall_time now);

} // namespace troupe::http
