#include "actors/jetstream/operator/redrive_client.hpp"

#include <utility>

#include "actors/reactor/reactor.hpp"
#include "protocol/jetstream/client/api_response.hpp"

namespace troupe::jetstream {
namespace {

result<void> outcome_of_attempt(const api_response& said) {
  if (said.is_transient()) return error{errc::io_failed, said.why()};
  return said.outcome();
}

} // namespace

redrive_port::span redrive_client::now() const { return steady_now(); }

result<std::string> redrive_client::send(const api_query& query, span timeout) {
  const auto inbox = server_.bus().request({query.subject(), {}, {}, query.body}, timeout);
  auto got = server_.bus().receive(*inbox, timeout);
  if (!got && server_.is_broken()) return error{errc::unavailable, got.error().context};
  if (!got) return got.error();
  return std::move(got->body);
}

result<std::string> redrive_client::call(const api_query& query, span timeout) {
  auto body = send(query, timeout);
  if (body)
    if (auto ok = outcome_of_attempt(api_response(*body)); !ok) return ok.error();
  return body;
}

result<redrive_stream> redrive_client::stream(const std::string& name, span timeout) {
  const auto body = call(stream_info_query(name), timeout);
  auto info = body ? read_foreign_stream(*body) : body.error();
  if (!info) return info.error();
  return redrive_stream{std::move(info->config), stream_seq{info->state.last}};
}

result<consumer_config> redrive_client::consumer(const std::string& stream, const std::string& name,
                                                 span timeout) {
  const auto body = call(consumer_info_query(stream, name), timeout);
  auto info = body ? read_foreign_consumer(*body) : body.error();
  if (!info) return info.error();
  return std::move(info->config);
}

result<bool> redrive_client::is_taken(const std::string& subject, span timeout) {
  const auto body = call(stream_names_query(0, subject), timeout);
  if (!body) return body.error();
  return api_response(*body)["total"].number() > 0;
}

result<redrive_response> redrive_client::ask(const std::string& stream,
                                             const redrive_request& request, span timeout) {
  const auto body = send({"STREAM.REDRIVE." + stream, encode_redrive(request)}, timeout);
  if (!body) return body.error();
  if (auto response = decode_redrive_response(*body)) return std::move(*response);
  const api_response said(*body);
  return error{said.is_transient() ? errc::io_failed : errc::unavailable, said.why()};
}

} // namespace troupe::jetstream
