#include "protocol/jetstream/client/api_query.hpp"

#include <initializer_list>
#include <utility>

#include "protocol/headers.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/move_report.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

api_query repeatable_query(std::initializer_list<std::string_view> tokens, std::string body = {}) {
  return {joined(tokens, "."), std::move(body), after_silence::repeat};
}

template <class... Rest>
void write_query_members(json_writer& w, std::string_view key, const auto& value,
                         const Rest&... rest) {
  w.member(key, value);
  if constexpr (sizeof...(rest) > 0) write_query_members(w, rest...);
}

/// Of keys and values in turn.
std::string query_body(const auto&... members) {
  std::string out;
  json_writer w{out};
  w.begin_object();
  write_query_members(w, members...);
  w.end_object();
  return out;
}

} // namespace

api_query account_info_query() { return repeatable_query({"INFO"}); }

api_query stream_names_query(std::uint64_t offset, std::string_view subject) {
  return repeatable_query({"STREAM.NAMES"}, subject.empty()
                                                ? query_body("offset", offset)
                                                : query_body("offset", offset, "subject", subject));
}

api_query stream_info_query(std::string_view stream, bool with_deleted) {
  return repeatable_query({"STREAM.INFO", stream},
                          with_deleted ? query_body("deleted_details", true) : "");
}

api_query moves_query(std::string_view stream, std::string_view order) {
  api_query query = stream_info_query(stream);
  query.headers = header_builder{}.add(moves_header, order).finish();
  return query;
}

api_query stream_create_query(std::string_view stream, std::string config) {
  return repeatable_query({"STREAM.CREATE", stream}, std::move(config));
}

api_query stream_update_query(const stream_config& config) {
  return repeatable_query({"STREAM.UPDATE", config.name}, to_json(config));
}

api_query stream_purge_query(std::string_view stream, std::string_view filter) {
  return {"STREAM.PURGE." + std::string(stream), query_body("filter", filter), after_silence::fail};
}

api_query consumer_names_query(std::string_view stream, std::uint64_t offset) {
  return repeatable_query({"CONSUMER.NAMES", stream}, query_body("offset", offset));
}

api_query consumer_list_query(std::string_view stream, std::uint64_t offset) {
  return repeatable_query({"CONSUMER.LIST", stream}, query_body("offset", offset));
}

api_query consumer_info_query(std::string_view stream, std::string_view consumer) {
  return repeatable_query({"CONSUMER.INFO", stream, consumer});
}

api_query consumer_delete_query(std::string_view stream, std::string_view consumer) {
  return repeatable_query({"CONSUMER.DELETE", stream, consumer});
}

api_query consumer_pause_query(std::string_view stream, std::string_view consumer,
                               const std::optional<api_time>& until) {
  return repeatable_query({"CONSUMER.PAUSE", stream, consumer},
                          until ? query_body("pause_until", to_text(*until)) : "{}");
}

api_query message_query(std::string_view stream, std::uint64_t sequence) {
  return repeatable_query({"STREAM.MSG.GET", stream}, query_body("seq", sequence));
}

api_query next_message_query(std::string_view stream, std::uint64_t from, std::string_view filter) {
  return repeatable_query({"STREAM.MSG.GET", stream},
                          query_body("seq", from, "next_by_subj", filter));
}

api_query last_message_query(std::string_view stream, std::string_view subject) {
  return repeatable_query({"STREAM.MSG.GET", stream}, query_body("last_by_subj", subject));
}

api_query message_delete_query(std::string_view stream, std::uint64_t sequence) {
  return repeatable_query({"STREAM.MSG.DELETE", stream},
                          query_body("seq", sequence, "no_erase", true));
}

result<std::string> call_api(const api_query& query, const api_transport& transport) {
  for (bool may_repeat = query.silence == after_silence::repeat;;) {
    result<std::string> body = transport.send();
    if (!body && body.error().code == errc::io_failed) {
      if (std::exchange(may_repeat, false)) continue;
      return body;
    }
    if (body) {
      const api_response answer(*body);
      if (!answer.refusal() || !answer.is_transient() || answer.is(api_errc::stream_offline))
        return body;
    }
    if (!transport.pause()) return body;
  }
}

} // namespace troupe
