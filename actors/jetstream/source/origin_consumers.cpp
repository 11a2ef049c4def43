#include "actors/jetstream/source/origin_consumers.hpp"

#include <algorithm>
#include <chrono>

#include "actors/jetstream/source/source_host.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/source_state.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

/// Twice the sources that a stream can have.
constexpr std::size_t max_unused_consumers = 8192;
constexpr std::size_t deletions_per_pass = 128;
constexpr std::chrono::seconds first_deletion_pause{1};
constexpr unsigned max_deletion_doublings = 5;

} // namespace

void origin_consumers::claim(const std::string& request) {
  const bool was_listed = drop_deletion(request);
  if (used_.insert(request).second && !was_listed) are_lines_changed_ = true;
}

void origin_consumers::release(const std::string& request) {
  const bool was_listed = used_.erase(request) > 0;
  if (unused_.try_emplace(request).second && !was_listed) are_lines_changed_ = true;
}

void origin_consumers::remove(source_host& host, const std::string& request) {
  release(request);
  post(host, request, unused_.at(request));
}

void origin_consumers::remove_all(source_host& host) {
  for (const std::string& request : std::exchange(used_, {}))
    unused_.try_emplace(request);
  for (auto& [request, state] : unused_)
    post(host, request, state);
}

void origin_consumers::forget(const std::string& request) {
  if (drop_deletion(request) || used_.erase(request) > 0) are_lines_changed_ = true;
}

bool origin_consumers::drop_deletion(const std::string& request) {
  const auto found = unused_.find(request);
  if (found == unused_.end()) return false;
  if (by_inbox_.erase(found->second.inbox) > 0) are_inboxes_changed_ = true;
  unused_.erase(found);
  return true;
}

void origin_consumers::post(source_host& host, const std::string& request, deletion& state) {
  if (state.inbox.empty()) {
    const token_buffer tokens(request); // they end with stream and consumer
    state.inbox = host.new_reply_subject(tokens[tokens.size() - 2], tokens[tokens.size() - 1]);
    by_inbox_[state.inbox] = request;
    are_inboxes_changed_ = true;
  }
  host.port.post({request, {}, {}, state.inbox, true});
}

std::int64_t origin_consumers::advance(source_host& host, const std::set<std::string>& awaited,
                                       std::int64_t now) {
  std::int64_t next = never;
  std::size_t posted = 0;
  for (auto& [request, state] : unused_) {
    if (awaited.contains(request.substr(0, request.rfind('.')))) continue;
    if (state.due <= now && ++posted <= deletions_per_pass) {
      // remove() has just made the first attempt.
      if (state.attempts > 0 || state.inbox.empty()) post(host, request, state);
      state.due = later_by(now, first_deletion_pause
                                    * (1 << std::min(state.attempts++, max_deletion_doublings)));
    }
    next = std::min(next, state.due);
  }
  while (unused_.size() > max_unused_consumers) {
    const std::string request = unused_.begin()->first;
    host.stream.warn("has too many consumers to delete, and gives up on " + go_quote(request));
    forget(request);
  }
  return next;
}

void origin_consumers::on_answer(std::string_view inbox, std::string_view body) {
  const auto found = by_inbox_.find(inbox);
  if (found == by_inbox_.end()) return;
  const api_response answer(body);
  if (answer.is_ok() || answer.is(api_errc::consumer_not_found)
      || answer.is(api_errc::stream_not_found))
    forget(std::string(found->second));
}

std::string origin_consumers::lines() const {
  std::string text;
  for (const std::string& request : used_)
    text.append({'\n', origin_consumer_prefix}).append(request);
  for (const auto& [request, state] : unused_)
    text.append({'\n', origin_consumer_prefix}).append(request);
  return text;
}

void origin_consumers::load(std::string_view request) {
  if (is_valid_publish_subject(request) && request.find(".CONSUMER.DELETE.") != request.npos)
    unused_.try_emplace(std::string(request));
}

} // namespace troupe::jetstream
