#include "actors/jetstream/stream_requests.hpp"

#include <utility>

#include "config/version.hpp"
#include "protocol/jetstream/asset_metadata.hpp"

namespace troupe::jetstream {

namespace {

constexpr request_step done{};

request_step refuse(const stream_request& request, const api_error& why, answer_sink& out) {
  out.answer({}, error_response(request.call, why), {});
  return done;
}

/// What a call of the core has come to; nothing: it has a value.
template <class T>
std::optional<request_step> unfinished(const stream_request& request, const answer<T>& how,
                                       answer_sink& out) {
  if (how.why) return refuse(request, *how.why, out);
  if (how.needs_read) return request_step{request_step::outcome::needs_read, *how.needs_read};
  if (!how.value) return request_step{request_step::outcome::again, {}};
  return std::nullopt;
}

request_step serve_info(const stream_request& request, const stream_core& core,
                        const stream_facts& facts, std::int64_t now, answer_sink& out) {
  stream_info_request asked;
  if (const auto why = read_request(request.body, facts.strict, asked))
    return refuse(request, *why, out);
  stream_info info = make_stream_info(core, facts, now);
  const storage::stream_store& store = core.store();
  if (asked.deleted_details)
    store.deleted({}, [&](storage::sequence_range gap) {
      for (std::uint64_t i = 0; i < gap.count; ++i)
        info.state.deleted.push_back(value(gap.first + i));
      return true;
    });
  api_page page;
  if (!asked.subjects_filter.empty())
    for_each_subject(store, asked.subjects_filter,
                     [&](std::string_view subject, const storage::subject_state& of) {
                       const std::int64_t n = page.total++;
                       if (n >= asked.page.offset && n < asked.page.offset + subjects_per_page)
                         info.state.subjects.emplace_back(subject, of.messages);
                     });
  if (page.total > 0) page.offset = asked.page.offset, page.limit = subjects_per_page;
  out.answer({}, stream_info_response(info, page), core.store().state().last);
  return done;
}

request_step serve_purge(stream_request& request, stream_core& core, const stream_facts& facts,
                         answer_sink& out) {
  stream_purge_request asked;
  if (const auto why = read_request(request.body, facts.strict, asked))
    return refuse(request, *why, out);
  const answer<std::uint64_t> purged = core.purge(asked, request.purge);
  if (const auto step = unfinished(request, purged, out)) return *step;
  out.answer({}, stream_purge_response(*purged.value), core.store().state().last);
  return done;
}

request_step serve_delete(const stream_request& request, stream_core& core,
                          const stream_facts& facts, answer_sink& out) {
  message_delete_request asked;
  if (const auto why = read_request(request.body, facts.strict, asked))
    return refuse(request, *why, out);
  const answer<bool> removed = core.remove(asked);
  if (const auto step = unfinished(request, removed, out)) return *step;
  out.answer({}, success_response(request.call), core.store().state().last);
  return done;
}

request_step serve_get(const stream_request& request, const stream_core& core,
                       const stream_facts& facts, answer_sink& out) {
  message_get_request asked;
  if (const auto why = read_request(request.body, facts.strict, asked))
    return refuse(request, *why, out);
  const answer<stream_seq> found = core.find(asked);
  if (const auto step = unfinished(request, found, out)) return *step;
  const auto message = core.store().read(*found.value);
  if (!message && message.error().code == errc::unavailable)
    return {request_step::outcome::needs_read, *found.value};
  if (!message) return refuse(request, make_api_error(api_errc::no_message_found), out);
  const stored_message shown{.subject = message->subject,
                             .seq = value(message->sequence),
                             .headers = message->headers,
                             .data = message->body,
                             .time = api_time::at(message->time)};
  out.answer({}, message_get_response(shown), *found.value);
  return done;
}

} // namespace

bool stream_request::reuse() {
  constexpr std::size_t max_kept_bytes = 4096;
  is_held = false;
  purge = {};
  direct = {};
  return reply.capacity() + headers.capacity() + body.capacity() + key.capacity() <= max_kept_bytes;
}

stream_info make_stream_info(const stream_core& core, const stream_facts& facts, std::int64_t now) {
  const storage::store_state state = core.store().state();
  stream_info info;
  info.config = core.config();
  add_server_metadata(info.config.metadata, config::compatible_version,
                      config::jetstream_api_level);
  info.created = facts.created;
  info.state.messages = state.messages;
  info.state.bytes = state.bytes;
  info.state.first_seq = value(state.first);
  info.state.last_seq = value(state.last);
  if (state.first_time != 0) info.state.first_ts = api_time::at(state.first_time);
  if (state.last_time != 0) info.state.last_ts = api_time::at(state.last_time);
  info.state.num_subjects = static_cast<std::int64_t>(state.subjects);
  info.state.num_deleted = static_cast<std::int64_t>(state.deleted);
  info.state.consumer_count = facts.consumers;
  info.domain = facts.domain;
  info.cluster = facts.cluster;
  info.ts = api_time::at(now);
  return info;
}

request_step serve(stream_request& request, stream_core& core, const stream_facts& facts,
                   std::int64_t now, answer_sink& out) {
  if (request.call == api_call::direct_get) return serve_direct_get(request, core, facts, out);
  if (const auto why = check_required_api_level(request.headers, config::jetstream_api_level))
    return refuse(request, *why, out);
  switch (request.call) {
  case api_call::stream_info:
    return serve_info(request, core, facts, now, out);
  case api_call::stream_purge:
    return serve_purge(request, core, facts, out);
  case api_call::message_delete:
    return serve_delete(request, core, facts, out);
  case api_call::message_get:
    return serve_get(request, core, facts, out);
  default:
    return refuse(request, make_api_error(api_errc::bad_request), out);
  }
}

} // namespace troupe::jetstream
