// /stopz: whether this server may stop now, and the groups that a stop would harm. Pure.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "http/query.hpp"
#include "http/status/stop_rule.hpp"

namespace troupe::http {

/// The page counts all objections, and lists the first ones.
inline constexpr std::size_t max_listed_objections = 100;

struct stopz_options {
  std::set<stop_effect> accepted{};
};

struct stopz_page {
  std::string body;
  bool may_stop = false;
};

/// An error is the text of a 400.
result<stopz_options> parse_stopz(const query& params);
stopz_page render_stopz(const stopz_options& options, const stop_evidence& evidence);

} // namespace troupe::http
