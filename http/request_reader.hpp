// Bytes of a connection -> requests, one after the other, each with its body.
//
// Pure and incremental: how the bytes are cut makes no difference. Bounded by its limits, whatever
// a request announces. Boost.Beast parses; only the source file includes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/websocket/http_request.hpp"

namespace troupe::http {

class request_reader {
public:
  struct limits {
    size_t head_bytes = 32 * 1024;
    size_t body_bytes = 64 * 1024;
  };
  enum class state : uint8_t { more, whole, refused };

  explicit request_reader(const limits& most);
  ~request_reader();

  void add(std::string_view bytes) { buffer_ += bytes; }
  /// Goes on as far as the bytes reach.
  state read();
  /// Something of a request has come.
  bool begun() const { return !buffer_.empty() || parser_ != nullptr; }

  /// Of a whole one.
  const websocket::http_request& request() const { return head_; }
  std::string_view body() const { return body_; }
  /// Whether another request may follow.
  bool keeps_alive() const { return keeps_alive_; }
  /// Of one that is refused; nothing can follow it.
  int status() const { return status_; }
  /// Forgets the request at hand and begins the next one.
  void next();

private:
  struct parser;

  bool take_head_line();
  bool take_body_piece();
  void parse();
  void begin_body();
  void refuse(int status);

  limits limits_;
  std::string buffer_;             // not yet given to the parser
  std::unique_ptr<parser> parser_; // from a request's first byte on
  websocket::http_request head_;
  std::string body_;
  int status_ = 0;
  state state_ = state::more;
  bool keeps_alive_ = false;
};

} // namespace troupe::http
