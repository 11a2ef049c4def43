// Beast's results depend on how its input is cut: it reports some errors only when more follows. So
// the reader gives it whole lines, whatever the socket delivered.
#include "http/request_reader.hpp"

// Beast 1.74 asserts that a last chunk has at least five bytes: a shorter one would abort the node.
#define BOOST_DISABLE_ASSERTS
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <algorithm>
#include <limits>
#include <utility>

#include "protocol/text.hpp"

namespace troupe::http {

namespace beast = boost::beast;

struct request_reader::parser {
  beast::http::request_parser<beast::http::string_body> grammar;
  std::string input; // given to Beast, and not yet consumed
  size_t head_bytes = 0;
};

namespace {

std::string_view view_of(beast::string_view text) { return {text.data(), text.size()}; }

} // namespace

request_reader::request_reader(const limits& most) : limits_(most) {}
request_reader::~request_reader() = default;

request_reader::state request_reader::read() {
  if (!parser_) {
    // An empty line before a request is no part of it (RFC 9112, 2.2).
    buffer_.erase(0, std::min(buffer_.find_first_not_of(crlf), buffer_.size()));
    if (buffer_.empty()) return state_;
    parser_ = std::make_unique<parser>();
    // `take_head_line` applies the limit, to the bytes as they were sent.
    parser_->grammar.header_limit(std::numeric_limits<uint32_t>::max());
    parser_->grammar.body_limit(limits_.body_bytes);
    // A client that speaks TLS sends no line, and waits for an answer.
    if (!websocket::is_http_token(std::string_view(buffer_).substr(0, 1))) refuse(400);
  }
  while (state_ == state::more
         && (parser_->grammar.is_header_done() ? take_body_piece() : take_head_line()))
    parse();
  return state_;
}

/// Go ends a line of the head at LF alone too; Beast wants CRLF.
bool request_reader::take_head_line() {
  const size_t room = limits_.head_bytes - parser_->head_bytes;
  const size_t end = buffer_.find('\n');
  if (end >= room) {
    if (buffer_.size() >= room) refuse(431);
    return false;
  }
  std::string_view line(buffer_.data(), end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  parser_->input.append(line).append(crlf);
  parser_->head_bytes += end + 1;
  buffer_.erase(0, end + 1);
  return true;
}

bool request_reader::take_body_piece() {
  size_t size = buffer_.size();
  if (parser_->grammar.chunked()) {
    // A chunk's data ends with a line too.
    const size_t longest = limits_.body_bytes + limits_.head_bytes;
    const size_t end = buffer_.find('\n');
    if (end >= longest) {
      if (buffer_.size() >= longest) refuse(400);
      return false;
    }
    size = end + 1;
  }
  parser_->input.append(buffer_, 0, size);
  buffer_.erase(0, size);
  return size > 0;
}

void request_reader::parse() {
  auto& grammar = parser_->grammar;
  std::string& input = parser_->input;
  while (state_ == state::more && !input.empty()) {
    const bool in_head = !grammar.is_header_done();
    beast::error_code error;
    input.erase(0, grammar.put(boost::asio::const_buffer(input.data(), input.size()), error));
    if (error == beast::http::error::need_more) {
      if (!in_head && input.size() > limits_.head_bytes) refuse(400); // a trailer without an end
      return;
    }
    if (error) return refuse(error == beast::http::error::body_limit ? 413 : 400);
    if (in_head && grammar.is_header_done()) begin_body();
    if (state_ == state::more && grammar.is_done()) {
      body_ = std::move(grammar.get().body());
      buffer_.insert(0, input); // the next request's
      state_ = state::whole;
    }
  }
}

void request_reader::begin_body() {
  const auto& message = parser_->grammar.get();
  head_.method = view_of(message.method_string());
  head_.version_1_0 = message.version() == 10;
  for (const auto& field : message)
    head_.headers.emplace_back(view_of(field.name_string()), view_of(field.value()));
  if (!websocket::complete_head(view_of(message.target()), head_)) return refuse(400);
  // Beast's keep_alive() obeys Proxy-Connection too, which is not meant for a server.
  keeps_alive_ = head_.version_1_0 ? head_.has_token("Connection", "keep-alive")
                                   : !head_.has_token("Connection", "close");
  if (head_.has_body && head_.has("Expect")) {
    // Answered at once, which is an answer to the expectation too: the body need not come.
    keeps_alive_ = false;
    state_ = state::whole;
  }
}

void request_reader::refuse(int status) {
  status_ = status;
  keeps_alive_ = false;
  state_ = state::refused;
}

void request_reader::next() {
  parser_.reset();
  head_ = {};
  body_ = {};
  keeps_alive_ = false;
  state_ = state::more;
}

} // namespace troupe::http
