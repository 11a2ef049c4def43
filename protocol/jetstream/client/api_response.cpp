#include "protocol/jetstream/client/api_response.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/number_text.hpp"

namespace troupe {

api_response::api_response(std::string_view json) : own_reader_(std::make_shared<json_reader>()) {
  take(read(*own_reader_, json));
}

api_response::api_response(json_reader& reader, std::string_view json) { take(read(reader, json)); }

void api_response::take(json_value document) {
  json_value::operator=(document);
  refusal_ = refusal_in(document);
}

std::optional<api_error> refusal_in(json_value object) {
  const json_value found = object["error"];
  if (!found.exists()) return std::nullopt;
  const auto code = [&found](std::string_view key) {
    return static_cast<std::uint16_t>(std::min<std::uint64_t>(found[key].number(), UINT16_MAX));
  };
  return api_error{code("code"), code("err_code"), std::string(found["description"].text())};
}

/// For the codes that stand for several causes.
bool api_response::says(api_errc code, std::string_view words) const {
  return refusal_ && is(code) && refusal_->description.find(words) != std::string::npos;
}

bool api_response::is_transient() const {
  constexpr std::string_view busy = "too many snapshots";
  return !exists() || is(api_errc::cluster_not_avail) || is(api_errc::cluster_not_leader)
         || is(api_errc::stream_offline) || is(api_errc::stream_too_many_requests)
         || says(api_errc::stream_snapshot, busy) || says(api_errc::stream_restore, busy)
         || says(api_errc::stream_offline_reason, "being restored");
}

result<void> api_response::outcome() const {
  if (!exists()) return error{errc::malformed, "the answer is no JSON object"};
  if (!refusal_) return {};
  const bool is_missing = is(api_errc::stream_not_found) || is(api_errc::consumer_not_found)
                          || is(api_errc::no_message_found) || found_nothing_to_delete();
  return error{is_missing ? errc::not_found : errc::unavailable, refusal_->description};
}

std::string api_response::why() const {
  if (!refusal_) return "JetStream does not answer";
  return "JetStream answers " + go_quote(refusal_->description.substr(0, 200));
}

bool api_response::is_name_taken() const {
  return is(api_errc::stream_name_exist) || is(api_errc::stream_name_exist_restore_failed);
}

bool api_response::found_nothing_to_delete() const {
  return is(api_errc::sequence_not_found)
         || says(api_errc::stream_msg_delete_failed, "no message found");
}

bool api_response::lacks_sourcing() const {
  // A server that ignores the field takes a second start for an update of the first.
  return is(api_errc::required_api_level) || is(api_errc::invalid_json)
         || says(api_errc::consumer_create, "can not be updated");
}

bool api_response::lacks_session_stream() const {
  return says(api_errc::stream_invalid_config, "roll-ups");
}

std::optional<std::uint64_t> api_response::actual_last_sequence() const {
  if (!refusal_ || !is(api_errc::stream_wrong_last_sequence)) return std::nullopt;
  const std::string& text = refusal_->description;
  return leading_number<std::uint64_t>(text.substr(text.rfind(' ') + 1));
}

bool is_error_response(std::string_view response) {
  // The error follows the type, which has no comma.
  return response.substr(response.find(',') + 1).starts_with(R"("error":)");
}

} // namespace troupe
