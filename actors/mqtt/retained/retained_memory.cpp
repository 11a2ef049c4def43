#include "actors/mqtt/retained/retained_memory.hpp"

#include <algorithm>
#include <iterator>

#include "protocol/mqtt/message_headers.hpp"
#include "protocol/subject/level_skipper.hpp"
#include "protocol/subject/literal_prefix.hpp"

namespace troupe::mqtt {

retained_memory::table::iterator retained_memory::erase(table::iterator at) {
  bytes_ -= cost_of({at->first, at->second.headers, at->second.body});
  return records_.erase(at);
}

bool retained_memory::put(const message_parts& one) {
  const auto old = records_.find(one.subject);
  const size_t freed =
      old == records_.end() ? 0 : cost_of({old->first, old->second.headers, old->second.body});
  if (!one.body.empty() && bytes_ - freed + cost_of(one) > most_bytes) return false;
  if (old != records_.end()) erase(old);
  if (one.body.empty()) return true;
  const int64_t expires_ms = expiry_of(one.headers).value_or(INT64_MAX);
  records_.emplace(one.subject,
                   record{std::string(one.headers), std::string(one.body), expires_ms});
  bytes_ += cost_of(one);
  first_expiry_ms_ = std::min(first_expiry_ms_, expires_ms);
  return true;
}

std::string retained_memory::fill(page_writer& page, const page_request& asked,
                                  int64_t unix_ms) const {
  const std::string_view front = literal_prefix(asked.filter);
  const bool is_literal = front.size() == asked.filter.size();
  auto at = records_.lower_bound(std::max<std::string_view>(front, asked.from));
  level_skipper skipper{asked.filter};
  for (size_t looks = 0; at != records_.end() && at->first.starts_with(front);) {
    if (page.is_full() || looks >= page_writer::most_looks) return at->first;
    const level_skipper::verdict found = skipper.look_at(at->first);
    if (found == level_skipper::verdict::match)
      page.add({at->first, at->second.headers, at->second.body}, unix_ms);
    if (is_literal) break;
    const bool seeks = found == level_skipper::verdict::seek;
    at = seeks ? records_.lower_bound(skipper.target()) : std::next(at);
    looks += seeks ? level_skipper::steps_of_seek : 1;
  }
  return {};
}

void retained_memory::expire(int64_t unix_ms) {
  if (first_expiry_ms_ >= unix_ms) return;
  first_expiry_ms_ = INT64_MAX;
  for (auto at = records_.begin(); at != records_.end();) {
    if (at->second.expires_ms < unix_ms) at = erase(at);
    else first_expiry_ms_ = std::min(first_expiry_ms_, (at++)->second.expires_ms);
  }
}

} // namespace troupe::mqtt
