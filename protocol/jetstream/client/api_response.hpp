// A response of the JetStream API or a PubAck, of Troupe or nats-server, as a client reads it.
//
// Pure, and safe on any bytes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/json/value.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// The error of a response, or of a mirror or source in a stream's info.
std::optional<api_error> refusal_in(json_value object);

/// It does not exist if nobody has answered, or not with a JSON object.
class api_response : public json_value {
public:
  api_response() = default;
  explicit api_response(std::string_view json);
  /// For a series of answers: this one lives until the reader's next document.
  api_response(json_reader& reader, std::string_view json);

  bool is_ok() const { return exists() && !refusal_; }
  const std::optional<api_error>& refusal() const { return refusal_; }
  bool is(api_errc code) const { return refusal_ && troupe::is(*refusal_, code); }
  /// The same request may succeed later.
  bool is_transient() const;
  /// A refusal becomes an error with its description: `not_found` for a missing stream, consumer
  /// or message, otherwise `unavailable`. `malformed`: it does not exist.
  result<void> outcome() const;
  /// A bounded sentence for the log.
  std::string why() const;

  /// Of a create or a restore.
  bool is_name_taken() const;
  /// Of a deletion: the stream has looked for the message, and lacks it.
  bool found_nothing_to_delete() const;
  /// Of a create with `sourcing`: the server does not know that field.
  bool lacks_sourcing() const;
  /// Of the create of MQTT's session stream: the server does not know that stream.
  bool lacks_session_stream() const;
  /// Of a publish that has expected another last sequence.
  std::optional<std::uint64_t> actual_last_sequence() const;

private:
  void take(json_value document);
  bool says(api_errc code, std::string_view words) const;

  std::shared_ptr<json_reader> own_reader_;
  std::optional<api_error> refusal_;
};

/// Whether this server's own response is one of `error_response`, without parsing it.
bool is_error_response(std::string_view response);

} // namespace troupe
