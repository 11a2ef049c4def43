#include "actors/observe/refused_lines.hpp"

#include <atomic>
#include <chrono>
#include <string>
#include <utility>

#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe::observe {
namespace {

bool is_time_to_log_refusal() {
  using clock = std::chrono::steady_clock;
  static std::atomic<clock::time_point> next{};
  const clock::time_point now = clock::now();
  clock::time_point due = next.load();
  return now >= due && next.compare_exchange_strong(due, now + std::chrono::seconds(10));
}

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
  if (is_time_to_log_refusal())
    log::error("Account {}: a message or subscription is refused: {}. /statusz counts them",
               go_quote(account), event.detail);
  record_incident(std::move(event));
}

} // namespace troupe::observe
