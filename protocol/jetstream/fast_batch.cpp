#include "protocol/jetstream/fast_batch.hpp"

#include <algorithm>
#include <array>

#include "protocol/headers.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/json/reader.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

std::optional<fast_batch_reply> parse_fast_batch_reply(std::string_view reply) {
  using operation = fast_batch_reply::operation;
  constexpr uint64_t default_window = 10, largest_window = 65'535;
  std::array<std::string_view, 6> backwards;
  for (std::string_view& token : backwards) {
    const size_t dot = reply.rfind('.');
    if (dot == std::string_view::npos) return std::nullopt;
    token = reply.substr(dot + 1);
    reply = reply.substr(0, dot);
  }
  const auto& [suffix, code, seq, gaps, window, id] = backwards;
  const uint64_t what = parse_exact_number(code).value_or(UINT64_MAX);
  if (suffix != "$FI" || what > static_cast<uint64_t>(operation::ping)
      || (gaps != "ok" && gaps != "fail"))
    return std::nullopt;
  fast_batch_reply out{id, std::min(parse_exact_number(window).value_or(0), largest_window),
                       gaps == "ok", parse_exact_number(seq).value_or(0),
                       static_cast<operation>(what)};
  if (out.max_window == 0) out.max_window = default_window;
  const bool is_misplaced = out.seq == 1
                                ? out.what == operation::append || out.what == operation::end
                                : out.what == operation::start;
  if (out.seq == 0 || out.seq == UINT64_MAX || is_misplaced) return std::nullopt;
  return out;
}

std::string imported_fast_batch_reply(std::string_view headers) {
  const std::string_view info = find_header(headers, "Nats-Request-Info").value_or("");
  if (info.find(".$FI") == std::string_view::npos) return {};
  json_reader reader;
  const auto document = reader.read(info);
  std::string_view reply;
  if (!document || (*document)["reply"].get(reply) != simdjson::SUCCESS) return {};
  return std::string(reply);
}

std::string fast_batch_ack(uint64_t seq, uint64_t window) {
  return R"({"type":"ack","seq":)" + std::to_string(seq) + R"(,"msgs":)" + std::to_string(window)
         + '}';
}

std::string fast_batch_gap(uint64_t expected, uint64_t seq) {
  return R"({"type":"gap","last_seq":)" + std::to_string(expected) + R"(,"seq":)"
         + std::to_string(seq) + '}';
}

std::string fast_batch_error(uint64_t seq, const api_error& why) {
  std::string out = R"({"type":"err","seq":)" + std::to_string(seq) + R"(,"error":)";
  json_writer w{out};
  write_json(w, why);
  return out + '}';
}

} // namespace troupe
