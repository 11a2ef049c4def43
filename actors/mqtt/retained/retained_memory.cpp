#include "actors/mqtt/retained/retained_memory.hpp"

#include <algorithm>

#include "protocol/mqtt/message_headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::mqtt {

namespace {

/// What all subjects that match begin with.
std::string_view literal_front_of(std::string_view filter) {
  for (size_t at = 0; at < filter.size();) {
    const size_t end = std::min(filter.find(token_separator, at), filter.size());
    const std::string_view token = filter.substr(at, end - at);
    if (token == any_token || token == any_tail) return filter.substr(0, at);
    at = end + 1;
  }
  return filter;
}

} // namespace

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
  const std::string_view front = literal_front_of(asked.filter);
  const bool is_literal = front.size() == asked.filter.size();
  auto at = records_.lower_bound(std::max<std::string_view>(front, asked.from));
  for (size_t looks = 0; at != records_.end() && at->first.starts_with(front); ++at, ++looks) {
    if (page.is_full() || looks == page_writer::most_looks) return at->first;
    if (matches_filter(at->first, asked.filter))
      page.add({at->first, at->second.headers, at->second.body}, unix_ms);
    if (is_literal) break;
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
