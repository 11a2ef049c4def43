// Tracks whether a client still owes the answer to the last request that it was sent.
//
// The server pauses a publisher while one of its subscribers is slow. If that publisher is also a
// service, the pause would make its callers time out. So `publisher_pacing` asks this class, and
// pauses a client that owes an answer only briefly.
//
// Every delivery with a reply subject passes here, so the class keeps only a hash of that subject.
// A collision makes the client wait as if it had answered. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace troupe {

class open_request {
public:
  using nanos = std::chrono::nanoseconds;

  /// Returns whether a client waits for an answer on `reply`. JetStream waits for its acks much
  /// longer, and its messages stay in their stream, so a worker is paced like any producer.
  static bool is_awaited(std::string_view reply) {
    return !reply.starts_with('$') || !reply.starts_with("$JS.");
  }

  /// `asker` is numbered like `pace_notice::reader`; 0 stands for a client of another server.
  void begin(std::string_view reply, uint32_t asker, nanos until) {
    until_ = until;
    tag_ = tag_of(reply);
    asker_ = asker;
  }
  void on_publish(const std::string_view& subject) {
    if (tag_ != 0) [[unlikely]]
      end_if_answered(subject);
  }
  /// Ends the request if `asker` has sent it.
  void withdraw(uint32_t asker) {
    if (asker_ == asker) tag_ = 0;
  }
  bool is_open(nanos now) const { return tag_ != 0 && now < until_; }

private:
  [[gnu::noinline]] void end_if_answered(const std::string_view& subject) {
    if (tag_ == tag_of(subject)) tag_ = 0;
  }
  /// Inboxes differ at their end. Never 0.
  static uint32_t tag_of(std::string_view subject) {
    uint64_t tail = 0;
    const size_t bytes = std::min(subject.size(), sizeof tail);
    if (bytes > 0) std::memcpy(&tail, subject.data() + subject.size() - bytes, bytes);
    return static_cast<uint32_t>((tail + subject.size()) * 0x9e3779b97f4a7c15 >> 32) | 1U;
  }

  nanos until_{};
  uint32_t tag_ = 0, asker_ = 0; // tag 0: there is none
};

} // namespace troupe
