// The acks that a connection may send beside its rate limit: for each delivery of a consumer one
// ack, delayed NAK or TERM and one `+WPI` to that consumer. Other messages to ack subjects count,
// or those subjects would be a way around the limit.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace troupe {

class ack_allowance {
public:
  static constexpr std::size_t most_consumers = 256; // the least recent makes room
  static constexpr std::uint32_t most_saved = 1'000'000;

  /// The client has got a message with this reply subject. No client can choose that of an ack.
  void on_delivered(std::string_view reply);
  /// Whether the message is such an ack. `payload` includes its headers.
  bool take(std::string_view subject, std::string_view reply, std::string_view payload);

private:
  struct allowance {
    std::uint32_t acks = 0, progress = 0;
    std::uint64_t last_delivery = 0;
  };

  std::map<std::string, allowance, std::less<>> by_prefix_;
  std::uint64_t deliveries_ = 0;
};

} // namespace troupe
