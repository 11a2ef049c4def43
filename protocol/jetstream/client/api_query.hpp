// A client's requests to the JetStream API, and the rule for repeating them. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// A request without an answer may have taken effect.
enum class after_silence : std::uint8_t { fail, repeat };

struct api_query {
  std::string tail; // of the subject, behind the API's prefix
  std::string body{};
  after_silence silence = after_silence::fail;
  std::string headers{};

  std::string subject(std::string_view prefix = "$JS.API.") const {
    return std::string(prefix) + tail;
  }
};

api_query account_info_query();
/// With a `subject`, only the streams that take it.
api_query stream_names_query(std::uint64_t offset, std::string_view subject = {});
api_query stream_info_query(std::string_view stream, bool with_deleted = false);
/// The info with a `move_report`. `order` is a value of `moves_header`.
api_query moves_query(std::string_view stream, std::string_view order);
api_query stream_create_query(std::string_view stream, std::string config);
api_query stream_update_query(const stream_config& config);
api_query stream_purge_query(std::string_view stream, std::string_view filter);
api_query consumer_names_query(std::string_view stream, std::uint64_t offset);
api_query consumer_list_query(std::string_view stream, std::uint64_t offset);
api_query consumer_info_query(std::string_view stream, std::string_view consumer);
api_query consumer_delete_query(std::string_view stream, std::string_view consumer);
/// Without `until` the consumer resumes.
api_query consumer_pause_query(std::string_view stream, std::string_view consumer,
                               const std::optional<api_time>& until);
api_query message_query(std::string_view stream, std::uint64_t sequence);
api_query next_message_query(std::string_view stream, std::uint64_t from, std::string_view filter);
api_query last_message_query(std::string_view stream, std::string_view subject);
/// The message's bytes are not overwritten.
api_query message_delete_query(std::string_view stream, std::uint64_t sequence);

/// The transport of a caller that may wait.
struct api_transport {
  /// The answer's body. Errors: `io_failed` after silence; any other if nobody took the request.
  std::function<result<std::string>()> send;
  /// Waits between two attempts. False: the caller's time is up.
  std::function<bool()> pause;
};

/// Sends until the answer is not transient, and once more after silence if the query allows it.
/// Returns the last answer, which may be a refusal. An offline stream gets no second attempt: a
/// server takes longer to return than a caller can wait for each of its streams.
result<std::string> call_api(const api_query& query, const api_transport& transport);

} // namespace troupe
