#include "actors/jetstream/requests/stream_requests.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "config/version.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

constexpr request_step done{};

request_step refuse(const stream_request& request, const api_error& why, answer_sink& out) {
  out.answer({}, error_response(request.call, why), {});
  return done;
}

api_error unreadable_error(stream_seq seq) {
  return make_api_error(api_errc::stream_general_error, unreadable_text(seq));
}

/// A single gap may span any number of sequences.
void list_sequences(storage::sequence_range range, std::size_t at_most,
                    std::vector<std::uint64_t>& list) {
  for (std::uint64_t i = 0; i < range.count && list.size() < at_most; ++i)
    list.push_back(value(range.first + i));
}

constexpr std::size_t max_listed_subject_bytes = 8 << 20, long_info_bytes = 256 << 10;

storage::step_result list_subjects(info_progress& progress, const storage::stream_store& store) {
  const stream_info_request& asked = progress.asked;
  const auto note = [&](std::string_view subject, const storage::subject_total& of) {
    if (progress.matches++ < asked.page.offset || progress.listed == subjects_per_page
        || progress.subjects.size() >= max_listed_subject_bytes)
      return;
    ++progress.listed;
    append_json_string(progress.subjects += ',', subject);
    (progress.subjects += ':') += std::to_string(of.messages);
  };
  if (progress.has_subjects || asked.subjects_filter.empty()) return {true};
  const storage::step_result step =
      store.subjects(asked.subjects_filter, progress.next_subject, items_per_step, note);
  progress.has_subjects = step.is_done;
  return step;
}

/// One step; true at the end. A single gap may span any number of sequences.
bool list_deleted(info_progress& progress, const storage::stream_store& store) {
  constexpr std::size_t max_listed = 1'000'000, per_step = 8 * items_per_step;
  if (!progress.asked.deleted_details || store.totals().deleted == 0) return true;
  std::vector<storage::sequence_range>& gaps = progress.gaps;
  if (gaps.empty()) {
    progress.has_gaps =
        !store.deleted(progress.next_deleted, per_step, [&](storage::sequence_range gap) {
          gap.count = std::min<std::uint64_t>(gap.count, max_listed - progress.found_deleted);
          if (gap.count > 0) gaps.push_back(gap);
          return (progress.found_deleted += gap.count) < max_listed;
        });
    std::ranges::reverse(gaps);
  }
  for (std::size_t n = 0; n < per_step && !gaps.empty(); ++n) {
    (progress.deleted += ',') += std::to_string(value(gaps.back().first));
    ++gaps.back().first;
    if (--gaps.back().count == 0) gaps.pop_back();
  }
  return progress.has_gaps && gaps.empty();
}

/// The stream's front may have passed some of the numbers between the steps.
void drop_numbers_below(std::uint64_t first, std::string& list) {
  const char* at = list.data();
  for (const char* const end = at + list.size(); at != end;) {
    std::uint64_t number = 0;
    const char* const next = std::from_chars(at + 1, end, number).ptr;
    if (number >= first) break;
    at = next;
  }
  list.erase(0, static_cast<std::size_t>(at - list.data()));
}

/// `list` has a comma in front of each item.
std::string in_brackets(std::string list, char open, char close) {
  if (list.empty()) return list;
  list.front() = open;
  list += close;
  return list;
}

request_step serve_info(stream_request& request, const stream_core& core, const stream_facts& facts,
                        std::int64_t now, answer_sink& out) {
  if (!request.info) {
    request.info = std::make_unique<info_progress>();
    if (const auto why = read_request(request.body, facts.strict, request.info->asked))
      return refuse(request, *why, out);
  }
  const storage::stream_store& store = core.store();
  if (!request.info->response.empty()) {
    out.answer({}, std::exchange(request.info, nullptr)->response, store.totals().last);
    return done;
  }
  if (const storage::step_result step = list_subjects(*request.info, store); !step.is_done)
    return request_step::of(step);
  if (!list_deleted(*request.info, store)) return {request_step::outcome::again};

  info_progress progress = std::move(*std::exchange(request.info, nullptr));
  api_page page;
  page.total = progress.matches;
  if (page.total > 0) {
    page.offset = progress.asked.page.offset;
    page.limit =
        progress.subjects.size() < max_listed_subject_bytes ? subjects_per_page : progress.listed;
  }
  stream_info info = make_stream_info(core, facts, now);
  if (facts.alternates)
    info.alternates =
        facts.alternates(find_header(request.headers, entry_cluster_header).value_or(""));
  drop_numbers_below(info.state.first_seq, progress.deleted);
  info.state.subjects = in_brackets(std::move(progress.subjects), '{', '}');
  info.state.deleted = in_brackets(std::move(progress.deleted), '[', ']');
  std::string response = stream_info_response(info, page);
  if (response.size() > long_info_bytes) {
    request.info = std::make_unique<info_progress>();
    request.info->response = std::move(response);
    return {request_step::outcome::again};
  }
  out.answer({}, response, store.totals().last);
  return done;
}

std::optional<api_error> begin_purge(stream_request& request, const stream_core& core,
                                     const stream_facts& facts) {
  stream_purge_request asked;
  if (auto why = read_request(request.body, facts.strict, asked)) return why;
  if (core.config().sealed) return make_api_error(api_errc::stream_sealed);
  if (core.config().deny_purge)
    return make_api_error(api_errc::stream_purge_failed, "stream purge not permitted");
  request.purge = std::make_unique<purge_progress>();
  storage::purge_request& removal = request.purge->removal;
  if (!asked.filter.empty()) removal.filter = asked.filter;
  const stream_seq end = core.store().totals().last + 1; // later messages stay
  removal.before = asked.seq > 0 ? stream_seq{asked.seq} : end;
  // Without a filter, a sequence beyond the end becomes that of the next message.
  if (removal.filter != any_tail) removal.before = std::min(removal.before, end);
  if (removal.before > std::max(end, stream_seq{INT64_MAX}))
    return make_api_error(api_errc::stream_purge_failed, "sequence is too large");
  if (!has_wildcard(removal.filter)) removal.keep = asked.keep;
  else if (asked.keep > 0) request.purge->kept.emplace(end, asked.keep);
  return std::nullopt;
}

/// Returns the store's miss. Unlike stream_store::purge(), it may go beyond the last sequence.
std::optional<stream_seq> purge_some(storage::stream_store& store, storage::purge_request& removal,
                                     std::size_t at_most) {
  if (removal.before > store.totals().first) {
    if (removal.filter != any_tail) return store.purge(removal, at_most);
    const storage::attempt<storage::removed> gone = store.remove_before(removal.before);
    if (gone.needs_read) return gone.needs_read;
    removal.total = gone.known;
  }
  removal.done = true;
  return std::nullopt;
}

request_step serve_purge(stream_request& request, stream_core& core, const stream_facts& facts,
                         answer_sink& out) {
  if (!request.purge)
    if (const auto why = begin_purge(request, core, facts)) return refuse(request, *why, out);
  auto& [kept, removal, front] = *request.purge;
  storage::stream_store& store = core.store();
  if (kept) {
    const answer<stream_seq> oldest = kept->step(store, removal.filter);
    if (!oldest.value) return request_step::after(oldest);
    removal.before = *oldest.value;
    kept.reset();
  }
  if (!removal.done) {
    const std::optional<stream_seq> missing =
        purge_some(store, removal, removals_per_step(static_cast<std::size_t>(facts.consumers)));
    core.note_removals();
    if (!removal.done) return request_step::of({false, missing});
    front = store.totals().first;
  }
  const std::optional<stream_seq> missing = store.settle(items_per_step).needs_read;
  if (store.settled_before() < front) return request_step::of({false, missing});
  out.answer({}, stream_purge_response(removal.total.messages), store.totals().last);
  return done;
}

/// The two stores of nats-server report a missing message differently.
api_error missing_on_delete(const stream_core& core, stream_seq seq) {
  if (core.config().storage == storage_type::memory)
    return make_api_error(api_errc::sequence_not_found, std::to_string(value(seq)));
  const storage::store_state all = core.store().totals();
  if (seq > all.last) return make_api_error(api_errc::stream_msg_delete_failed, "stream store EOF");
  if (seq < all.first)
    return make_api_error(api_errc::stream_msg_delete_failed, "no message found");
  return make_api_error(api_errc::sequence_not_found, std::to_string(value(seq)));
}

request_step serve_delete(const stream_request& request, stream_core& core,
                          const stream_facts& facts, answer_sink& out) {
  const auto fail = [&](std::string_view why) {
    return refuse(request, make_api_error(api_errc::stream_msg_delete_failed, why), out);
  };
  message_delete_request asked;
  if (const auto why = read_request(request.body, facts.strict, asked))
    return refuse(request, *why, out);
  if (core.config().sealed) return refuse(request, make_api_error(api_errc::stream_sealed), out);
  if (core.config().deny_delete) return fail("message delete not permitted");
  const stream_seq seq{asked.seq};
  if (!core.store().contains(seq)) return refuse(request, missing_on_delete(core, seq), out);
  const auto gone = core.store().remove(seq, !asked.no_erase);
  if (!gone && gone.error().code == errc::unavailable)
    return {request_step::outcome::needs_read, seq};
  if (!gone) return fail("the message cannot be read from the disk");
  core.note_removals();
  out.answer({}, success_response(request.call), core.store().totals().last);
  return done;
}

request_step serve_get(stream_request& request, const stream_core& core, const stream_facts& facts,
                       answer_sink& out) {
  if (!std::exchange(request.is_parsed, true))
    if (const auto why = read_request(request.body, facts.strict, request.get))
      return refuse(request, *why, out);
  const answer<stream_seq> found = request.search.step(core.store(), request.get);
  if (!found.value) return request_step::after(found);
  const auto message = core.store().read(*found.value);
  if (is_unreadable(message)) return refuse(request, unreadable_error(*found.value), out);
  if (would_wait(message)) return {request_step::outcome::needs_read, *found.value};
  if (!message) return refuse(request, make_api_error(api_errc::no_message_found), out);
  stored_message shown = as_stored_message(*message);
  if (request.get.no_hdr) shown.headers = {};
  out.answer({}, message_get_response(shown), *found.value);
  return done;
}

request_step serve_call(stream_request& request, stream_core& core, const stream_facts& facts,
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

} // namespace

bool stream_request::reuse() {
  constexpr std::size_t max_kept_bytes = 8192;
  is_held = is_parsed = false;
  std::string subject = std::move(get.last_by_subj);
  subject.clear();
  get = {};
  get.last_by_subj = std::move(subject);
  search = {};
  reads = {};
  unreadable = {};
  info.reset();
  purge.reset();
  batch.reset();
  return reply.capacity() + headers.capacity() + body.capacity() + key.capacity()
             + response.capacity()
         <= max_kept_bytes;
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
  info.state.first_seq = state.last == stream_seq{} ? 0 : value(state.first);
  info.state.last_seq = value(state.last);
  if (state.first_time != 0) info.state.first_ts = api_time::at(state.first_time);
  if (state.last_time != 0) info.state.last_ts = api_time::at(state.last_time);
  info.state.num_subjects = static_cast<std::int64_t>(state.subjects);
  info.state.num_deleted = static_cast<std::int64_t>(state.deleted);
  constexpr std::size_t max_listed_lost = 10'000;
  lost_messages lost;
  for (const storage::sequence_range& range : core.store().recovery().lost)
    list_sequences(range, max_listed_lost, lost.msgs);
  if (!lost.msgs.empty()) info.state.lost = std::move(lost);
  info.state.consumer_count = facts.consumers;
  info.domain = facts.domain;
  if (facts.cluster) info.cluster = facts.describe_cluster();
  info.ts = api_time::at(now);
  if (facts.complete) facts.complete(info);
  return info;
}

request_step serve(stream_request& request, stream_core& core, const stream_facts& facts,
                   std::int64_t now, answer_sink& out) {
  const std::uint64_t waits = core.store().page_waits();
  std::string why;
  if (request.unreadable != stream_seq{}) {
    why = cold_unreadable_text(request.unreadable);
  } else {
    const request_step step = serve_call(request, core, facts, now, out);
    if (!request.reads.is_hopeless(step.sequence, now, core.store().page_waits() > waits))
      return step;
    why = unreadable_text(step.sequence);
  }
  if (request.call != api_call::direct_get)
    return refuse(request, make_api_error(api_errc::stream_general_error, why), out);
  out.answer(header_builder(500, why).finish(), {}, {});
  return done;
}

} // namespace troupe::jetstream
