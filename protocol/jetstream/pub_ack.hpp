// The answers to a message that was published into a stream.
//
// Pure. One per message: the part that a stream's answers share is written once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"

namespace troupe {

class pub_ack_writer {
public:
  pub_ack_writer(std::string_view stream, std::string_view domain);

  /// Each appends one whole answer to `out`.
  void stored(std::string& out, uint64_t seq) const;
  /// The message id was seen before, with the message `seq`.
  void duplicate(std::string& out, uint64_t seq) const;
  /// `value`: of the counter that the message changed.
  void counted(std::string& out, uint64_t seq, std::string_view value) const;
  /// The last message of a batch of `count`.
  void committed(std::string& out, uint64_t seq, std::string_view batch, uint64_t count,
                 bool is_duplicate = false) const;
  void refused(std::string& out, const api_error& e) const;
  /// Of `stored`, up to the sequence.
  const std::string& start() const { return start_; }

private:
  void begin(std::string& out, uint64_t seq) const;

  std::string start_;  // up to the sequence
  std::string stream_; // as JSON
};

} // namespace troupe
