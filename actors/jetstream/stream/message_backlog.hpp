// Copies of the messages that a stream has received and cannot store yet, in order. Pure.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "actors/jetstream/stream/sender_table.hpp"

namespace troupe::jetstream {

struct published_message {
  std::string_view subject, reply, headers, body;
  sender_table* senders = nullptr; // has accepted `stamp`; nullptr: there is none
  publish_stamp stamp{};
  bool is_imported = false; // its answers stay in this account, so no receipt has them

  /// Returns the table that takes its answers, or nullptr.
  sender_table* answers_by() const { return is_imported ? nullptr : senders; }
};

class message_backlog {
public:
  bool empty() const { return messages_.empty(); }
  std::size_t size() const { return messages_.size(); }
  /// Returns the memory that the messages take.
  std::size_t bytes() const { return bytes_; }
  static std::size_t bytes_of(const published_message& m) {
    return sizeof(copy) + m.subject.size() + m.reply.size() + m.headers.size() + m.body.size();
  }

  void push(const published_message& m) {
    messages_.push_back({std::string(m.subject), std::string(m.reply), std::string(m.headers),
                         std::string(m.body), m.senders, m.stamp, m.is_imported});
    bytes_ += bytes_of(m);
  }
  /// Returns the oldest message, whose views live until pop().
  published_message front() const {
    const copy& m = messages_.front();
    return {m.subject, m.reply, m.headers, m.body, m.senders, m.stamp, m.is_imported};
  }
  void pop() {
    bytes_ -= bytes_of(front());
    messages_.pop_front();
  }

private:
  struct copy {
    std::string subject, reply, headers, body;
    sender_table* senders = nullptr;
    publish_stamp stamp{};
    bool is_imported = false;
  };

  std::list<copy> messages_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::jetstream
