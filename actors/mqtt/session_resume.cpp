#include "actors/mqtt/session_resume.hpp"

#include <algorithm>
#include <utility>

namespace troupe::mqtt {

/// Members of a group come last, in a full slice, so that they draw no job before the CONNACK.
/// A stored member gets jobs of QoS 0 live too.
session_resume::session_resume(attach_outcome answer) : outcome_(std::move(answer)) {
  std::vector<stored_filter>& all = outcome_.filters;
  const auto members = std::stable_partition(
      all.begin(), all.end(), [](const stored_filter& filter) { return filter.queue.empty(); });
  std::stable_partition(members, all.end(),
                        [](const stored_filter& filter) { return filter.options.qos > 0; });
}

bool session_resume::restore_slice(subscription_set& into, session_port& port) {
  const size_t count = outcome_.filters.size();
  while (restored_ < count) {
    const stored_filter filter = std::move(outcome_.filters[restored_++]);
    if (!into.restore(filter)) port.note_loss(loss::subscription, filter.subject);
    if ((count - restored_) % filters_per_slice == 0) break;
  }
  return restored_ == count;
}

void session_resume::hold(const stored_delivery& what) {
  if (what.how.is_repeat && !held_.empty() && what.how.serial <= held_.back().how.serial) return;
  const message_parts& message = what.message;
  held_.push_back({what.how, std::string(what.how.queue), std::string(message.subject),
                   std::string(message.headers), std::string(message.body)});
}

std::vector<stored_delivery> session_resume::held() const {
  std::vector<stored_delivery> views;
  views.reserve(held_.size());
  for (const copied_delivery& one : held_) {
    views.push_back({one.how, {one.subject, one.headers, one.body}});
    views.back().how.queue = one.queue;
  }
  return views;
}

} // namespace troupe::mqtt
