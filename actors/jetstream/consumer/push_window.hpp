// Flow control of a push consumer: the bytes that the client has not confirmed. At half the window
// the consumer asks for a confirmation, at the whole it stops; each answer doubles it. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::jetstream {

class push_window {
public:
  bool is_full() const { return unconfirmed_ > window_; }
  bool is_half_full() const { return unconfirmed_ > window_ / 2; }
  /// The reply subject of the request that is unanswered; empty if there is none.
  const std::string& open_request() const { return request_; }

  void sent(std::int64_t bytes) { unconfirmed_ += bytes; }
  void requested(std::string reply) {
    request_ = std::move(reply);
    covered_ = unconfirmed_;
  }
  /// False if `subject` does not answer the open request.
  bool confirm(std::string_view subject) {
    if (subject != request_) return false;
    request_.clear();
    unconfirmed_ -= covered_;
    window_ = std::min(2 * window_, widest);
    return true;
  }

private:
  static constexpr std::int64_t widest = 32 << 20;

  std::int64_t window_ = widest / 16;
  std::int64_t unconfirmed_ = 0, covered_ = 0;
  std::string request_;
};

} // namespace troupe::jetstream
