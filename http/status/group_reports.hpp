// The evidence for /stopz: what each server reports of the groups that it leads.
//
// The question is a JSZ request with the option `troupe_groups`. With it a server leaves out the
// fields that nobody reads here, asks only the streams that it leads, and adds its own `trouble`.
//
// Pure.
#pragma once

#include <chrono>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/observe/lane_snapshot.hpp"
#include "http/status/reply_cache.hpp"
#include "http/status/stop_rule.hpp"

namespace troupe::http {

inline constexpr std::string_view led_groups_option = "troupe_groups";
inline constexpr std::string_view led_groups_question =
    R"({"troupe_groups":true,"accounts":true,"streams":true,"stream_leader_only":true,)"
    R"("limit":1000000})";

/// Returns why a server must not count towards a quorum, even before Raft finds it unfit or gone.
/// Empty for a server without such a reason.
std::string_view trouble_of_server(bool is_lame_duck,
                                   std::span<const observe::lane_snapshot> lanes);

/// Writes the answer to `led_groups_question`. `all` has the streams that the server leads.
std::string write_led_groups(const observe::jetstream_snapshot& all, std::string_view trouble);

/// Joins the server's own groups with the answers of the others. `all` has the streams that the
/// server leads, the statuses of all its streams, and the catalog. An answer that is older than
/// `max_age` counts as none.
stop_evidence gather_stop_evidence(const std::string& self, const observe::jetstream_snapshot& all,
                                   const std::vector<server_answer>& answers,
                                   std::chrono::nanoseconds max_age);

} // namespace troupe::http
