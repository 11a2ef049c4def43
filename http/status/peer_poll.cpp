#include "http/status/peer_poll.hpp"

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string_view>
#include <utility>

namespace troupe::http {

struct peer_poll::inbox {
  explicit inbox(std::size_t max_bytes) : max_reply_bytes(max_bytes) {}

  bool begin(const std::string& server, const std::string& question,
             std::chrono::milliseconds wait) {
    const std::lock_guard lock(mutex);
    return answers.begin(server, question, std::chrono::steady_clock::now(), wait);
  }

  void on_reply(const std::string& server, const std::string& question,
                const result<std::string_view>& reply) {
    server_answer ended{server, request_outcome::timed_out};
    if (reply && reply->size() <= max_reply_bytes) {
      ended.outcome = request_outcome::answered;
      ended.body = std::make_shared<const std::string>(*reply);
    } else if (!reply && reply.error().code == errc::not_found) {
      ended.outcome = request_outcome::no_responders;
    }
    const std::lock_guard lock(mutex);
    answers.on_ended(question, std::move(ended), std::chrono::steady_clock::now());
    changed.notify_all();
  }

  const std::size_t max_reply_bytes;
  std::mutex mutex;
  std::condition_variable changed;
  reply_cache answers;
};

peer_poll::peer_poll(std::size_t max_reply_bytes)
    : inbox_(std::make_shared<inbox>(max_reply_bytes)) {}

std::map<std::string, server_answer>
peer_poll::ask(const std::map<std::string, std::string>& questions, std::chrono::milliseconds wait,
               const sender& send) {
  for (const auto& one : questions)
    if (inbox_->begin(one.first, one.second, wait))
      send(one.first, [to = inbox_, one](const result<std::string_view>& reply) {
        to->on_reply(one.first, one.second, reply);
      });
  std::unique_lock lock(inbox_->mutex);
  inbox_->changed.wait_for(lock, wait, [&] {
    return std::ranges::none_of(questions, [&](const auto& one) {
      return inbox_->answers.is_awaited(one.first, one.second, std::chrono::steady_clock::now());
    });
  });
  std::map<std::string, server_answer> out;
  for (const auto& [server, question] : questions)
    out.emplace(server, inbox_->answers.latest(server, question, std::chrono::steady_clock::now()));
  return out;
}

void peer_poll::forget_old() {
  const std::lock_guard lock(inbox_->mutex);
  inbox_->answers.forget_old(std::chrono::steady_clock::now());
}

} // namespace troupe::http
