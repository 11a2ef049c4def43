// /stopz as text for a terminal: `troupe status --may-stop`.
//
// Pure. No text of the page can steer the terminal or begin a line.
#pragma once

#include <string>
#include <string_view>

#include "http/status/stop_rule.hpp"
#include "protocol/result.hpp"

namespace troupe::http {

struct stop_report {
  stop_verdict verdict = stop_verdict::wait;
  std::string text;
  std::string json; // one line
};

/// Errors: `malformed` if the page is no /stopz.
result<stop_report> report_stop(std::string_view stopz);

} // namespace troupe::http
