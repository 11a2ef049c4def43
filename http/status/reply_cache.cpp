#include "http/status/reply_cache.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::http {

const reply_cache::entry* reply_cache::find(const std::string& server,
                                            const std::string& question) const {
  const auto of = peers_.find(server);
  if (of == peers_.end()) return nullptr;
  const auto at = of->second.questions.find(question);
  return at == of->second.questions.end() ? nullptr : &at->second;
}

bool reply_cache::begin(const std::string& server, const std::string& question, time_point now,
                        std::chrono::milliseconds wait) {
  peer& to = peers_[server];
  to.wait = wait;
  std::size_t pending = 0;
  for (const auto& [text, one] : to.questions) {
    if (!one.is_pending) continue;
    ++pending;
    if (now - one.asked >= wait) to.is_slow = true;
  }
  const entry* const known = find(server, question);
  if (known != nullptr && (known->is_pending || now - known->asked < reused_for)) return false;
  if (pending >= most_pending) return false;
  // Otherwise one late answer would be shown to the next viewer, however old it is by then.
  constexpr std::chrono::seconds slow_for{5};
  if (pending == 0 && known != nullptr && known->outcome == request_outcome::answered
      && now - known->received >= slow_for)
    to.is_slow = false;
  if (known == nullptr && to.questions.size() >= most_questions)
    to.questions.erase(std::ranges::min_element(to.questions, {}, [](const auto& one) {
      return one.second.is_pending ? time_point::max() : one.second.asked;
    }));
  entry& next = to.questions[question];
  next.is_pending = true;
  next.asked = now;
  return true;
}

void reply_cache::on_ended(const std::string& question, server_answer answer, time_point now) {
  if (find(answer.server, question) == nullptr) return;
  peer& from = peers_.at(answer.server);
  entry& ended = from.questions.at(question);
  from.is_slow = now - ended.asked >= from.wait;
  ended.is_pending = false;
  ended.outcome = answer.outcome;
  if (answer.outcome == request_outcome::timed_out && now - ended.received < kept_for) return;
  ended.body = std::move(answer.body);
  ended.received = now;
}

bool reply_cache::is_awaited(const std::string& server, const std::string& question,
                             time_point now) const {
  const entry* const known = find(server, question);
  return known != nullptr && known->is_pending && now - known->asked < peers_.at(server).wait
         && !peers_.at(server).is_slow;
}

server_answer reply_cache::latest(const std::string& server, const std::string& question,
                                  time_point now) const {
  const entry* const known = find(server, question);
  if (known == nullptr) return {server};
  return {server, known->outcome, known->body, now - known->received};
}

void reply_cache::forget_old(time_point now) {
  for (auto at = peers_.begin(); at != peers_.end();) {
    std::erase_if(at->second.questions,
                  [now](const auto& one) { return now - one.second.asked >= kept_for; });
    at = at->second.questions.empty() ? peers_.erase(at) : std::next(at);
  }
}

} // namespace troupe::http
