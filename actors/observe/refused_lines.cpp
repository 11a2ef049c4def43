#include "actors/observe/refused_lines.hpp"

#include <string>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/log_interval.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::observe {
namespace {

std::string refusal_reason(const line_flaw& flaw) {
  constexpr size_t shown_bytes = 100;
  const std::string text = go_quote(flaw.text.substr(0, shown_bytes));
  // Headers may hold secrets.
  if (flaw.part == "headers") return "the header block of a message on " + text + " is malformed";
  if (flaw.part == "length")
    return "the line for " + text + " is longer than 16 times max_control_line";
  return "the " + std::string(flaw.part) + " " + text + " has a blank or a line end";
}

} // namespace

void record_refused_line(std::string_view account, const line_flaw& flaw) {
  incident event;
  event.kind = incident_kind::line_refused;
  event.category = event.reason = flaw.part;
  event.account = account;
  event.detail = refusal_reason(flaw);
  static log_interval interval;
  if (interval.is_due())
    log::error("Account {}: a message or subscription is refused: {}. /statusz counts them",
               go_quote(account), event.detail);
  record_incident(std::move(event));
}

} // namespace troupe::observe
