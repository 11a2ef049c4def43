#include "protocol/jetstream/ack_body.hpp"

#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/request_reader.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr std::string_view ack_blanks = " \t\r\n\v\f";

struct nak_options {
  std::chrono::nanoseconds delay{0};
};

} // namespace

template <>
struct json_record<nak_options> {
  static constexpr std::string_view go_name = "ConsumerNakOptions";
  static constexpr auto fields =
      std::to_array<record_field<nak_options>>({field<&nak_options::delay>("delay")});
};

namespace {

ack_body parse_nak(std::string_view argument) {
  ack_body ack{ack_kind::nak, std::nullopt, {}, false};
  if (argument.empty()) return ack;
  if (argument.front() == '{') {
    nak_options options;
    ack.bad_delay = is_oversized_request(argument)
                    || !decode_document(argument, unknown_fields::ignored, options).empty();
    if (!ack.bad_delay) ack.delay = options.delay;
  } else if (const std::optional<int64_t> ns = parse_duration_text(argument)) {
    ack.delay = std::chrono::nanoseconds{*ns};
  } else {
    ack.bad_delay = true;
  }
  return ack;
}

} // namespace

ack_body parse_ack(std::string_view body) {
  constexpr std::string_view next = "+NXT";
  constexpr std::string_view nak = "-NAK";
  constexpr std::string_view term = "+TERM";
  if (body.empty() || body == "+ACK" || body == "+OK")
    return {ack_kind::ack, std::nullopt, {}, false};
  if (body == "+WPI") return {ack_kind::progress, std::nullopt, {}, false};
  if (body.starts_with(next))
    return {ack_kind::next, std::nullopt, body.substr(next.size()), false};
  if (body.starts_with(nak)) return parse_nak(trim(body.substr(nak.size()), ack_blanks));
  if (body.starts_with(term)) {
    return {ack_kind::term, std::nullopt, trim(body.substr(term.size()), ack_blanks), false};
  }
  return {};
}

} // namespace troupe
