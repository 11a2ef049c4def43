// The requests of one MQTT 5 client that have correlation data. NATS services do not echo it, so
// such a request gets an inbox as its reply subject, and the answer finds topic and data here.
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace troupe::mqtt {

class reply_table {
public:
  static constexpr std::chrono::minutes longest_wait{2};
  static constexpr size_t most_bytes = size_t{1} << 20;

  struct request {
    std::string subject, correlation;
    std::chrono::nanoseconds at{};

    size_t bytes() const { return sizeof *this + subject.size() + correlation.size(); }
  };

  /// Returns its number. The oldest ones make room.
  uint64_t add(std::string_view subject, std::string_view correlation,
               std::chrono::nanoseconds now) {
    for (; !open_.empty() && (bytes_ > most_bytes || now - open_.front().at > longest_wait);
         open_.pop_front(), ++first_)
      bytes_ -= open_.front().bytes();
    open_.push_back({std::string(subject), std::string(correlation), now});
    bytes_ += open_.back().bytes();
    return first_ + open_.size() - 1;
  }
  /// A request may get several answers.
  const request* find(uint64_t number) const {
    return number - first_ < open_.size() ? &open_[number - first_] : nullptr;
  }

private:
  std::deque<request> open_;
  uint64_t first_ = 1;
  size_t bytes_ = 0;
};

} // namespace troupe::mqtt
