#include "actors/jetstream/stream_core.hpp"

#include <algorithm>

#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {

namespace {

constexpr std::size_t max_header_bytes = 65'535;
constexpr std::string_view request_info_header = "Nats-Request-Info";

publish_result refuse(api_error why) {
  return {publish_result::outcome::refused, {}, std::move(why)};
}

std::uint64_t limit_of(std::int64_t n) { return n > 0 ? static_cast<std::uint64_t>(n) : 0; }

} // namespace

stream_core::stream_core(stream_config config, opened_store store,
                         std::unique_ptr<stream_usage> usage)
    : config_(std::move(config)), store_(std::move(store.store)), usage_(std::move(usage)),
      ids_(config_.duplicate_window) {
  remember(store.ids);
  note_removals();
}

void stream_core::change(stream_config config, std::int64_t now) {
  config_ = std::move(config);
  ids_.set_window(config_.duplicate_window);
  ids_.forget_old(now);
  enforce_totals();
  note_removals();
}

void stream_core::note_removals() {
  usage_->set(static_cast<std::int64_t>(store_->state().bytes));
  due_ = 0;
}

void stream_core::replace(opened_store store) {
  store_ = std::move(store.store);
  ids_ = dedupe_table(config_.duplicate_window);
  remember(store.ids);
  note_removals();
}

void stream_core::remember(const std::vector<known_id>& ids) {
  last_id_.clear();
  for (const known_id& one : ids)
    ids_.add(one.id, one.seq, one.time);
  if (!ids.empty() && ids.back().seq == store_->state().last) last_id_ = ids.back().id;
}

// -- messages
// --------------------------------------------------------------------------------------

publish_result stream_core::accept(std::string_view subject, std::string_view headers,
                                   std::string_view body, std::int64_t now) {
  std::string kept; // the headers, without what a service import has added
  publish_headers said;
  if (!headers.empty()) {
    said = read_publish_headers(headers);
    if (said.has_request_info) {
      kept = remove_header(headers, request_info_header);
      headers = kept;
      said = read_publish_headers(headers);
    }
  }
  if (config_.sealed) return refuse(make_api_error(api_errc::stream_sealed));
  if (!headers.empty()) {
    if (auto why = check(subject, said)) return refuse(std::move(*why));
    if (!said.msg_id.empty())
      if (const auto seen = ids_.find(said.msg_id, now))
        return {publish_result::outcome::duplicate, *seen, {}};
    if (!said.expected_last_msg_id.empty() && said.expected_last_msg_id != last_id_)
      return refuse(make_api_error(api_errc::stream_wrong_last_msg_id, last_id_));
    if (auto why = check_rollup(said)) return refuse(std::move(*why));
  }
  return append(subject, headers, body, said, now);
}

publish_result stream_core::append_mirrored(stream_seq seq, std::int64_t time,
                                            std::string_view subject, std::string_view headers,
                                            std::string_view body, held_answers&) {
  const stream_seq next = store_->state().last + 1;
  if (seq < next) return {publish_result::outcome::duplicate, seq, {}};
  store_->skip(seq - next, time);
  return append(subject, headers, body, read_publish_headers(headers), time);
}

publish_result stream_core::append_sourced(std::string_view subject, std::string_view headers,
                                           std::string_view body, std::int64_t now, held_answers&) {
  const publish_headers said = read_publish_headers(headers);
  if (const auto seen = ids_.find(said.msg_id, now))
    return {publish_result::outcome::duplicate, *seen, {}};
  return append(subject, headers, body, said, now);
}

answer<bool> stream_core::remove_acked(stream_seq seq, std::string_view subject) {
  const auto gone = subject.empty() ? store_->remove(seq) : store_->remove(seq, subject);
  if (!gone && gone.error().code == errc::unavailable) return {{}, {}, seq};
  note_removals();
  return {static_cast<bool>(gone), {}, {}};
}

publish_result stream_core::append(std::string_view subject, std::string_view headers,
                                   std::string_view body, const publish_headers& said,
                                   std::int64_t now) {
  const bool rolls_up = config_.allow_rollup_hdrs && said.rollup != rollup_kind::none;
  if (auto why = check_size(subject, headers.size(), body.size(), rolls_up))
    return refuse(std::move(*why));

  const bool skips =
      config_.retention == retention_policy::interest && !(is_wanted_ && is_wanted_(subject));
  if (skips) store_->skip(1, now);
  const stream_seq seq = skips ? store_->state().last : store_->append(subject, headers, body, now);
  if (!said.msg_id.empty()) ids_.add(said.msg_id, seq, now);
  if (!last_id_.empty() || !said.msg_id.empty()) last_id_ = said.msg_id;
  enforce_limits(subject);
  if (rolls_up) roll_up(subject, said.rollup, seq);
  note_removals();
  return {skips ? publish_result::outcome::skipped : publish_result::outcome::stored, seq, {}};
}

std::optional<api_error> stream_core::check(std::string_view subject,
                                            const publish_headers& said) const {
  if (!said.increment.empty()) return make_api_error(api_errc::message_incr_disabled);
  if (!said.expected_stream.empty() && said.expected_stream != config_.name)
    return make_api_error(api_errc::stream_not_match);
  if (said.ttl.what == message_ttl::kind::seconds || said.ttl.what == message_ttl::kind::never)
    return make_api_error(api_errc::message_ttl_disabled);
  if (auto why = check_expectations(subject, said)) return why;
  if (said.schedule != schedule_headers{})
    return make_api_error(api_errc::message_schedules_disabled);
  if (!said.stream_source.empty()) return make_api_error(api_errc::message_source_hdr_not_allowed);
  if (said.batch.id) return make_api_error(api_errc::atomic_publish_disabled);
  if (said.ttl.what == message_ttl::kind::invalid)
    return make_api_error(api_errc::message_ttl_invalid);
  return std::nullopt;
}

std::optional<api_error> stream_core::check_expectations(std::string_view subject,
                                                         const publish_headers& said) const {
  const auto wrong = [](stream_seq last) {
    return make_api_error(api_errc::stream_wrong_last_sequence, std::to_string(value(last)));
  };
  if (said.expected_last_subject_seq) {
    const std::string_view of = said.expected_subject.empty() ? subject : said.expected_subject;
    const stream_seq last = store_->last(of).value_or(stream_seq{});
    if (value(last) != *said.expected_last_subject_seq) return wrong(last);
  } else if (!said.expected_subject.empty()) {
    return make_api_error(api_errc::stream_expected_last_seq_per_subject_invalid);
  }
  if (said.expected_last_seq) {
    const stream_seq last = store_->state().last;
    if (value(last) != *said.expected_last_seq) return wrong(last);
  }
  return std::nullopt;
}

std::optional<api_error> stream_core::check_rollup(const publish_headers& said) const {
  if (said.rollup == rollup_kind::none) return std::nullopt;
  if (!config_.allow_rollup_hdrs || config_.deny_purge)
    return make_api_error(api_errc::stream_rollup_failed, "rollup not permitted");
  if (said.rollup == rollup_kind::invalid)
    return make_api_error(api_errc::stream_rollup_failed,
                          "rollup value invalid: " + go_quote(said.rollup_text));
  return std::nullopt;
}

std::optional<api_error> stream_core::check_size(std::string_view subject, std::size_t headers,
                                                 std::size_t body, bool rolls_up) const {
  if (config_.max_msg_size >= 0 && headers + body > static_cast<std::size_t>(config_.max_msg_size))
    return make_api_error(api_errc::stream_message_exceeds_maximum);
  if (headers > max_header_bytes) return make_api_error(api_errc::stream_header_exceeds_maximum);
  if (disk_is_full_ || !usage_->server_has_room())
    return make_api_error(api_errc::insufficient_resources);
  const std::uint64_t size = store_->size_of(subject.size(), headers, body);
  if (!usage_->account_has_room(static_cast<std::int64_t>(size)))
    return make_api_error(api_errc::account_resources_exceeded);
  if (config_.discard == discard_policy::new_messages)
    return check_new_fits(subject, size, rolls_up);
  return std::nullopt;
}

/// For streams that refuse what is too much. A subject that is full makes room by its oldest
/// message.
std::optional<api_error> stream_core::check_new_fits(std::string_view subject, std::uint64_t size,
                                                     bool rolls_up) const {
  const auto full = [](std::string_view what) {
    return make_api_error(api_errc::stream_store_failed, what);
  };
  bool replaces = false;
  if (const std::uint64_t most = limit_of(config_.max_msgs_per_subject)) {
    const auto there = store_->subject(subject);
    replaces = there && there->messages >= most;
    if (replaces && config_.discard_new_per_subject && !rolls_up)
      return full("maximum messages per subject exceeded");
  }
  const storage::store_state now = store_->state();
  if (const std::uint64_t most = limit_of(config_.max_msgs);
      most && now.messages >= most && !replaces)
    return full("maximum messages exceeded");
  if (const std::uint64_t most = limit_of(config_.max_bytes);
      most && now.bytes + size > most && !replaces)
    return full("maximum bytes exceeded");
  return std::nullopt;
}

void stream_core::enforce_limits(std::string_view subject) {
  if (const std::uint64_t most = limit_of(config_.max_msgs_per_subject))
    for (auto of = store_->subject(subject); of && of->messages > most;
         of = store_->subject(subject))
      if (!store_->remove(of->first, subject)) break;
  if (config_.discard == discard_policy::old_messages) enforce_totals();
}

void stream_core::enforce_totals() {
  if (config_.discard != discard_policy::old_messages) return;
  const std::uint64_t most = limit_of(config_.max_msgs), most_bytes = limit_of(config_.max_bytes);
  if (!most && !most_bytes) return;
  for (storage::store_state now = store_->state();
       now.messages > 0
       && ((most && now.messages > most) || (most_bytes && now.bytes > most_bytes));
       now = store_->state()) {
    // Without gaps the last message to go is known; else one goes after the other.
    const std::uint64_t surplus =
        most && now.messages > most && now.deleted == 0 ? now.messages - most : 1;
    store_->remove_before(now.first + surplus);
  }
}

void stream_core::roll_up(std::string_view subject, rollup_kind how, stream_seq newest) {
  if (how == rollup_kind::all) {
    store_->remove_before(newest);
    return;
  }
  storage::purge_request older;
  older.filter = subject;
  older.before = newest;
  while (!older.done)
    store_->purge(older, searched_at_once);
}

// -- age
// -------------------------------------------------------------------------------------------

std::optional<stream_seq> stream_core::advance(std::int64_t now) {
  const answer<std::int64_t> next = expire(now);
  due_ = store_->settle(settled_at_once) || next.needs_read ? now : next.value.value_or(never_due);
  return next.needs_read;
}

answer<std::int64_t> stream_core::expire(std::int64_t now) {
  if (config_.max_age.count() <= 0) return {};
  for (;;) {
    const storage::store_state state = store_->state();
    if (state.messages == 0) return {};
    const std::int64_t oldest = now - config_.max_age.count();
    if (state.first_time > oldest) return {state.first_time + config_.max_age.count(), {}, {}};
    const storage::search_result first = store_->first_at(oldest + 1);
    if (first.what == storage::search_result::outcome::needs_read) return {{}, {}, first.sequence};
    const bool found = first.what == storage::search_result::outcome::found;
    const stream_seq stays = found ? first.sequence : state.last + 1;
    store_->remove_before(stays);
    note_removals();
    // The first one's time was not known exactly: it is not older after all.
    if (found && stays == state.first)
      return {now + std::chrono::nanoseconds(std::chrono::seconds(1)).count(), {}, {}};
  }
}

// -- requests
// --------------------------------------------------------------------------------------

/// False: nothing is to be removed.
bool stream_core::begin_purge(const stream_purge_request& what, purge_progress& progress) {
  progress.begun = true;
  const storage::store_state now = store_->state();
  storage::purge_request& request = progress.request;
  if (!what.filter.empty()) request.filter = what.filter;
  if (what.seq == 1) return false;
  if (what.seq > 0) request.before = stream_seq{what.seq};
  if (what.keep == 0) return true;
  std::uint64_t there = now.messages;
  if (request.filter != any_tail) {
    there = 0;
    for_each_subject(
        *store_, request.filter,
        [&](std::string_view, const storage::subject_state& one) { there += one.messages; });
  }
  if (there <= what.keep) return false;
  progress.to_pass = there - what.keep;
  progress.counted = now.first;
  return true;
}

answer<std::uint64_t> stream_core::purge(const stream_purge_request& what,
                                         purge_progress& progress) {
  if (config_.sealed) return {{}, make_api_error(api_errc::stream_sealed), {}};
  if (config_.deny_purge)
    return {{}, make_api_error(api_errc::stream_purge_failed, "stream purge not permitted"), {}};
  if (!progress.begun && !begin_purge(what, progress)) return {0, {}, {}};
  storage::purge_request& request = progress.request;
  // Of all that match, the newest ones stay: first, which is the oldest of those.
  for (std::size_t looked = 0; progress.to_pass > 0;) {
    const storage::search_result next =
        store_->next(request.filter, progress.counted, searched_at_once);
    if (next.what == storage::search_result::outcome::needs_read) return {{}, {}, next.sequence};
    if (next.what == storage::search_result::outcome::none) break;
    progress.counted = next.sequence;
    if (next.what == storage::search_result::outcome::more) return {};
    ++progress.counted;
    if (--progress.to_pass == 0) request.before = progress.counted;
    if (++looked == searched_at_once) return {};
  }
  if (request.filter == any_tail) {
    const stream_seq all = store_->state().last + 1;
    request.total =
        store_->remove_before(what.seq == 0 ? std::min(request.before, all) : request.before);
    request.done = true;
  } else {
    store_->purge(request, searched_at_once);
  }
  note_removals();
  if (!request.done) return {};
  return {request.total.messages, {}, {}};
}

answer<bool> stream_core::remove(const message_delete_request& what) {
  if (config_.sealed) return {{}, make_api_error(api_errc::stream_sealed), {}};
  if (config_.deny_delete)
    return {
        {}, make_api_error(api_errc::stream_msg_delete_failed, "message delete not permitted"), {}};
  const stream_seq seq{what.seq};
  const auto gone = store_->remove(seq, !what.no_erase);
  if (!gone && gone.error().code == errc::unavailable) return {{}, {}, seq};
  if (!gone)
    return {{}, make_api_error(api_errc::sequence_not_found, std::to_string(what.seq)), {}};
  note_removals();
  return {true, {}, {}};
}

answer<stream_seq> stream_core::find(const message_get_request& what) const {
  const auto missing = [] {
    return answer<stream_seq>{{}, make_api_error(api_errc::no_message_found), {}};
  };
  stream_seq from{what.seq};
  if (what.start_time) {
    const storage::search_result first = store_->first_at(what.start_time->unix_ns());
    if (first.what == storage::search_result::outcome::needs_read) return {{}, {}, first.sequence};
    if (first.what != storage::search_result::outcome::found) return missing();
    from = first.sequence;
    if (what.next_by_subj.empty()) return {from, {}, {}};
  }
  if (!what.last_by_subj.empty()) {
    const auto last = store_->last(what.last_by_subj);
    return last ? answer<stream_seq>{*last, {}, {}} : missing();
  }
  if (!what.next_by_subj.empty()) {
    for (;;) {
      const storage::search_result next = store_->next(what.next_by_subj, from, searched_at_once);
      if (next.what == storage::search_result::outcome::found) return {next.sequence, {}, {}};
      if (next.what == storage::search_result::outcome::none) return missing();
      if (next.what == storage::search_result::outcome::needs_read) return {{}, {}, next.sequence};
      from = next.sequence;
    }
  }
  return store_->contains(from) ? answer<stream_seq>{from, {}, {}} : missing();
}

} // namespace troupe::jetstream
