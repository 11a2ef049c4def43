#include "protocol/jetstream/pub_ack.hpp"

#include "protocol/decimal.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

pub_ack_writer::pub_ack_writer(std::string_view stream, std::string_view domain) {
  append_json_string(stream_, stream);
  start_ = R"({"stream":)" + stream_;
  if (!domain.empty()) {
    start_ += R"(,"domain":)";
    append_json_string(start_, domain);
  }
  start_ += R"(,"seq":)";
}

void pub_ack_writer::begin(std::string& out, uint64_t seq) const {
  char digits[max_decimal_bytes];
  out += start_;
  out.append(digits, write_decimal(digits, seq));
}

void pub_ack_writer::stored(std::string& out, uint64_t seq) const {
  begin(out, seq);
  out += '}';
}

void pub_ack_writer::duplicate(std::string& out, uint64_t seq) const {
  begin(out, seq);
  out += R"(,"duplicate": true})"; // with this blank
}

void pub_ack_writer::counted(std::string& out, uint64_t seq, std::string_view value) const {
  begin(out, seq);
  out += R"(,"val":)";
  append_json_string(out, value);
  out += '}';
}

void pub_ack_writer::committed(std::string& out, uint64_t seq, std::string_view batch,
                               uint64_t count, bool is_duplicate) const {
  begin(out, seq);
  if (is_duplicate) out += R"(,"duplicate": true)";
  out += R"(,"batch":)";
  append_json_string(out, batch);
  out += R"(,"count":)";
  out += std::to_string(count);
  out += '}';
}

void pub_ack_writer::refused(std::string& out, const api_error& e) const {
  out += R"({"error":)";
  json_writer w{out};
  write_json(w, e);
  out += R"(,"stream":)" + stream_ + R"(,"seq":0})";
}

} // namespace troupe
