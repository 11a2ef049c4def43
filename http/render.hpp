// Shapes that several pages share: times, spans, JSON documents. Pure.
#pragma once

#include "actors/observe/snapshots.hpp"
#include "actors/observe/units.hpp"
#include "protocol/json/writer.hpp"

#include <functional>
#include <string>
#include <vector>

namespace troupe::http {

using observe::format_bytes;
using observe::format_count;
using observe::format_span;
using observe::nanoseconds;
using observe::wall_time;

/// RFC 3339 in UTC with up to nine decimals, trailing zeros dropped, as Go writes time.Time.
std::string format_time(wall_time t);

/// "3d4h5m6s", as uptime and idle are shown.
std::string format_uptime(nanoseconds span);

/// A round trip as /connz shows it: whole microseconds below a millisecond.
std::string format_rtt(nanoseconds span);

/// The parameter `search`: whether one of the texts contains it, whatever the case of ASCII letters.
bool matches_search(std::string_view search, std::initializer_list<std::string_view> texts);

/// One indented object, its members written by `body`.
std::string document(const std::function<void(json_writer&)>& body);

/// The members of a subscription, in order, as an object.
void write_sub(json_writer& w, const observe::sub_snapshot& sub, bool with_account);

/// Whether a page lists subscriptions, and whether by their subjects alone.
struct subs_choice {
  bool subjects = false;
  bool detail = false;
};

/// The subscriptions of a connection, as the page's `subs` asks for them; nothing if there are none.
void write_subs(json_writer& w, const std::vector<observe::sub_snapshot>& subs, subs_choice wanted,
                bool with_account = false);

/// The members of /subsz's statistics, without braces.
void write_sublist_stats(json_writer& w, const observe::sublist_stats& stats);

} // namespace troupe::http
