// DIRECT.GET: messages as they are, with headers that tell where they lie.
#include <algorithm>
#include <utility>

#include "actors/jetstream/stream_requests.hpp"
#include "config/version.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/direct_get.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

using storage::search_result;

constexpr std::size_t searched_at_once = 100'000;
constexpr std::size_t sent_at_once = 256;

constexpr request_step again{request_step::outcome::again, {}};

request_step refuse(unsigned status, std::string_view description, answer_sink& out) {
  out.answer(header_builder(status, description).finish(), {}, {});
  return {};
}
request_step not_found(answer_sink& out) { return refuse(404, "Message Not Found", out); }

/// The request as its body or its subject has it; false: it was refused.
bool begin(stream_request& request, answer_sink& out) {
  auto& d = request.direct;
  d.begun = true;
  if (check_required_api_level(request.headers, config::jetstream_api_level)) {
    refuse(412, "Required Api Level", out);
    return false;
  }
  const auto why = request.key.empty() ? read_direct_get(request.body, d.what)
                                       : read_direct_get(request.key, request.body, d.what);
  if (why) refuse(why->status, why->description, out);
  return !why;
}

/// How many messages match from `from` on; nothing: `step` says why not yet.
std::optional<std::uint64_t> count_from(const storage::stream_store& store, std::string_view filter,
                                        stream_seq from, request_step& step) {
  const storage::store_state state = store.state();
  if (state.messages == 0 || from > state.last) return 0;
  const bool all = filter.empty() || filter == any_tail;
  std::uint64_t n = 0;
  if (from <= state.first) {
    if (all) return state.messages;
    for_each_subject(store, filter, [&n](std::string_view, const storage::subject_state& of) {
      n += of.messages;
    });
    return n;
  }
  if (all) {
    n = state.last - from + 1;
    if (state.deleted == 0) return n;
    store.deleted(from, [&](storage::sequence_range gap) {
      n -= gap.count;
      return true;
    });
    return n;
  }
  for (;;) {
    const search_result next = store.next(filter, from, searched_at_once);
    if (next.what == search_result::outcome::none) return n;
    if (next.what == search_result::outcome::needs_read) {
      step = {request_step::outcome::needs_read, next.sequence};
      return std::nullopt;
    }
    from = next.sequence;
    if (next.what == search_result::outcome::found) ++n, ++from;
  }
}

/// Sends one message. False: it is not at hand, and `step` says what to do.
bool send(stream_request& request, const stream_core& core, stream_seq seq, bool in_batch,
          answer_sink& out, request_step& step) {
  auto& d = request.direct;
  const auto message = core.store().read(seq);
  if (!message) {
    step = message.error().code == errc::unavailable
               ? request_step{request_step::outcome::needs_read, seq}
               : not_found(out);
    return false;
  }
  std::optional<direct_get_place> place;
  if (in_batch) place = {d.pending > 0 ? --d.pending : 0, value(d.last)};
  const stored_message shown{.subject = message->subject,
                             .seq = value(message->sequence),
                             .headers = message->headers,
                             .data = message->body,
                             .time = api_time::at(message->time)};
  const std::string headers =
      d.what.no_hdr ? std::string() : direct_get_headers(core.config().name, shown, place);
  out.answer(headers, message->body, seq);
  d.last = seq;
  ++d.sent;
  d.sent_bytes += static_cast<std::int64_t>(message->subject.size() + message->headers.size()
                                            + message->body.size());
  return true;
}

bool is_full(const stream_request& request, const stream_facts& facts) {
  const auto& d = request.direct;
  const std::int64_t most = d.what.max_bytes > 0 ? d.what.max_bytes : facts.max_direct_bytes;
  return d.sent_bytes >= most || (d.what.batch > 0 && d.sent >= d.what.batch);
}

request_step end_batch(const stream_request& request, std::uint64_t pending,
                       std::optional<stream_seq> up_to, answer_sink& out) {
  const stream_seq last = request.direct.last;
  std::optional<std::uint64_t> bound;
  if (up_to) bound = value(*up_to);
  out.answer(direct_get_end({pending, value(last)}, bound), {}, last);
  return {};
}

/// Where a batch, or the search of a single message, begins; nothing: not yet known.
std::optional<stream_seq> start_of(const stream_request& request, const stream_core& core,
                                   request_step& step) {
  const message_get_request& what = request.direct.what;
  if (!what.start_time) return stream_seq{what.seq};
  const search_result first = core.store().first_at(what.start_time->unix_ns());
  if (first.what == search_result::outcome::found) return first.sequence;
  if (first.what == search_result::outcome::none) return core.store().state().last + 1;
  step = {request_step::outcome::needs_read, first.sequence};
  return std::nullopt;
}

request_step serve_batch(stream_request& request, const stream_core& core,
                         const stream_facts& facts, answer_sink& out) {
  auto& d = request.direct;
  const std::string_view filter =
      d.what.next_by_subj.empty() ? any_tail : std::string_view(d.what.next_by_subj);
  request_step step = again;
  if (value(d.next) == 0) {
    const auto from = start_of(request, core, step);
    if (!from) return step;
    const auto pending = count_from(core.store(), filter, *from, step);
    if (!pending) return step;
    d.pending = *pending;
    d.next = std::max(*from, stream_seq{1});
  }
  for (std::size_t n = 0; !is_full(request, facts); ++n) {
    if (n == sent_at_once) return again;
    const search_result next = core.store().next(filter, d.next, searched_at_once);
    if (next.what == search_result::outcome::needs_read)
      return {request_step::outcome::needs_read, next.sequence};
    if (next.what == search_result::outcome::none) {
      if (d.sent == 0) return not_found(out);
      break;
    }
    d.next = next.sequence;
    if (next.what == search_result::outcome::more) continue;
    if (!send(request, core, next.sequence, true, out, step)) return step;
    ++d.next;
  }
  return end_batch(request, d.pending, std::nullopt, out);
}

/// The last message of a subject that is not behind `up_to`.
std::optional<stream_seq> last_up_to(const storage::stream_store& store, std::string_view subject,
                                     const storage::subject_state& of, stream_seq up_to,
                                     request_step& step) {
  if (of.last <= up_to) return of.last;
  stream_seq last{};
  for (stream_seq from = of.first; from <= up_to;) {
    const search_result next = store.next(subject, from, searched_at_once);
    if (next.what == search_result::outcome::none) break;
    if (next.what == search_result::outcome::needs_read) {
      step = {request_step::outcome::needs_read, next.sequence};
      return std::nullopt;
    }
    from = next.sequence;
    if (next.what == search_result::outcome::more || from > up_to) continue;
    last = from;
    ++from;
  }
  return last;
}

/// Finds the newest message of each subject that is wanted. False: `step` says why not yet, or it
/// was refused.
bool find_several(stream_request& request, const stream_core& core, stream_seq up_to,
                  request_step& step, answer_sink& out) {
  auto& d = request.direct;
  std::vector<std::pair<std::string, storage::subject_state>> wanted;
  for (const std::string& filter : d.what.multi_last)
    for_each_subject(core.store(), filter,
                     [&](std::string_view subject, const storage::subject_state& of) {
                       if (wanted.size() <= 2 * max_direct_get_subjects)
                         wanted.emplace_back(subject, of);
                     });
  std::ranges::sort(wanted, {}, [](const auto& one) { return std::string_view(one.first); });
  const auto same =
      std::ranges::unique(wanted, {}, [](const auto& one) { return std::string_view(one.first); });
  wanted.erase(same.begin(), same.end());
  d.several.clear();
  if (wanted.size() > max_direct_get_subjects) {
    step = refuse(413, "Too Many Results", out);
    return false;
  }
  for (const auto& [subject, of] : wanted) {
    const auto last = last_up_to(core.store(), subject, of, up_to, step);
    if (!last) return false;
    if (value(*last) != 0) d.several.push_back(*last);
  }
  std::ranges::sort(d.several);
  return true;
}

/// Up to which message `multi_last` looks; nothing: not yet known. 0: there is none.
std::optional<stream_seq> bound_of(const stream_request& request, const stream_core& core,
                                   request_step& step) {
  const message_get_request& what = request.direct.what;
  const storage::store_state state = core.store().state();
  if (!what.up_to_time) return what.up_to_seq > 0 ? stream_seq{what.up_to_seq} : state.last;
  const search_result behind = core.store().first_at(what.up_to_time->unix_ns());
  if (behind.what == search_result::outcome::none) return state.last;
  if (behind.what == search_result::outcome::found)
    return behind.sequence <= state.first ? stream_seq{} : behind.sequence - 1;
  step = {request_step::outcome::needs_read, behind.sequence};
  return std::nullopt;
}

request_step serve_several(stream_request& request, const stream_core& core,
                           const stream_facts& facts, answer_sink& out) {
  auto& d = request.direct;
  request_step step = again;
  if (value(d.next) == 0) {
    const auto up_to = bound_of(request, core, step);
    if (!up_to) return step;
    if (value(*up_to) != 0 && !find_several(request, core, *up_to, step, out)) return step;
    if (d.several.empty()) return refuse(404, "No Results", out);
    d.next = *up_to;
    d.pending = d.several.size();
    std::ranges::reverse(d.several); // the next one is the last
  }
  for (std::size_t n = 0; !d.several.empty() && !is_full(request, facts); ++n) {
    if (n == sent_at_once) return again;
    if (value(d.several.back()) < d.what.seq) {
      --d.pending;
    } else if (!send(request, core, d.several.back(), true, out, step)) {
      return step;
    }
    d.several.pop_back();
  }
  return end_batch(request, d.pending, d.next, out);
}

} // namespace

request_step serve_direct_get(stream_request& request, const stream_core& core,
                              const stream_facts& facts, answer_sink& out) {
  auto& d = request.direct;
  if (!d.begun && !begin(request, out)) return {};
  if (!d.what.multi_last.empty()) return serve_several(request, core, facts, out);
  if (d.what.batch > 0) return serve_batch(request, core, facts, out);
  const answer<stream_seq> found = core.find(d.what);
  if (found.needs_read) return {request_step::outcome::needs_read, *found.needs_read};
  if (!found.value) return not_found(out);
  request_step step;
  send(request, core, *found.value, false, out, step);
  return step;
}

} // namespace troupe::jetstream
