#include "actors/jetstream/operator/redrive_client.hpp"

#include <fmt/format.h>

#include <utility>

#include "actors/reactor/reactor.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "storage/ids/stored_id.hpp"

namespace troupe::jetstream {
namespace {

result<void> outcome_of_attempt(const api_response& said) {
  if (said.is_transient()) return error{errc::io_failed, said.why()};
  return said.outcome();
}

/// The same for all letters of a job, since all consumers get a published one.
std::string id_of_published_job(const redriven_job& job) {
  if (job.original.empty()) return std::to_string(static_cast<std::uint64_t>(job.deaths[0].letter));
  std::string id;
  for (const char c :
       storage::hash_of_id(job.subject + ' ' + job.original + job.headers + job.body))
    id += fmt::format("{:02x}", static_cast<std::uint8_t>(c));
  return id;
}

} // namespace

redrive_port::span redrive_client::now() const { return steady_now(); }

result<bus_message> redrive_client::receive(bus_inbox& from, span timeout) {
  auto got = server_.bus().receive(from, timeout);
  if (!got && server_.is_broken()) return error{errc::unavailable, got.error().context};
  return got;
}

result<std::string> redrive_client::send(const api_query& query, span timeout) {
  const auto inbox = server_.bus().request({query.subject(), {}, {}, query.body}, timeout);
  auto got = receive(*inbox, timeout);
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

result<std::optional<redrive_response>>
redrive_client::try_call(const std::string& stream, const redrive_request& request, span timeout) {
  const auto body = send({"STREAM.REDRIVE." + stream, encode_redrive(request)}, timeout);
  if (!body) return body.error();
  if (auto response = decode_redrive_response(*body)) {
    has_call_ = true;
    return response;
  }
  const api_response said(*body);
  if (!has_call_ && said.is(api_errc::bad_request)) return std::optional<redrive_response>{};
  return error{said.is_transient() ? errc::io_failed : errc::unavailable, said.why()};
}

result<redrive_response> redrive_client::ask(const std::string& stream,
                                             const redrive_request& request, span timeout) {
  if (!publishes_ || (has_call_ && std::holds_alternative<find_letters>(request))) {
    auto said = try_call(stream, request, timeout);
    if (!said) return said.error();
    if (auto& response = *said) return std::move(*response);
    publishes_ = true;
  }
  if (const auto* read = std::get_if<read_letters>(&request))
    return get_one(stream, *read, timeout);
  if (const auto* find = std::get_if<find_letters>(&request))
    return find_one(stream, *find, timeout);
  if (const auto* store = std::get_if<store_jobs>(&request))
    return publish_one(stream, store->jobs.front(), timeout);
  return redrive_response{};
}

// Below level 2.

result<redrive_response> redrive_client::get_one(const std::string& stream,
                                                 const read_letters& asked, span timeout) {
  const auto body = call(next_message_query(stream, value(asked.from), asked.filter), timeout);
  auto m = body ? read_foreign_message(*body) : body.error();
  if (!m && m.error().code != errc::not_found) return m.error();
  if (!m || m->sequence > value(asked.last)) return redrive_response{.next = asked.last + 1};
  redrive_response out{.next = stream_seq{m->sequence + 1}};
  out.letters.push_back({{stream_seq{m->sequence}, m->time},
                         std::move(m->subject),
                         std::move(m->headers),
                         std::move(m->body)});
  return out;
}

result<redrive_response> redrive_client::publish_one(const std::string& stream,
                                                     const redriven_job& job, span timeout) {
  const auto inbox =
      server_.bus().request({job.subject,
                             {},
                             published_job_headers(job.headers, stream, id_of_published_job(job)),
                             job.body},
                            timeout);
  // A subscriber that is no stream may answer too.
  for (const span end = now() + timeout; now() < end;) {
    const auto got = receive(*inbox, end - now());
    if (!got) return got.error();
    const auto verdict = read_publish_answer(got->headers, got->body);
    if (!verdict) continue;
    if (api_response(got->body).is_transient()) return error{errc::io_failed, verdict->refusal};
    if (verdict->refusal.empty())
      if (const auto told = try_call(stream, store_jobs{}, timeout); !told) return told.error();
    return redrive_response{.refusals = {verdict->refusal}};
  }
  return silence_of(timeout);
}

result<redrive_response> redrive_client::find_one(const std::string& stream,
                                                  const find_letters& asked, span timeout) {
  const std::uint64_t letter = value(asked.places.front().sequence);
  const auto body =
      call(asked.removes ? message_delete_query(stream, letter) : message_query(stream, letter),
           timeout);
  if (!body && body.error().code != errc::not_found) return body.error();
  return redrive_response{.found = {static_cast<std::uint8_t>(body ? 1 : 0)}};
}

} // namespace troupe::jetstream
