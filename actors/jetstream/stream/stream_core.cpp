#include "actors/jetstream/stream/stream_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/headers.hpp"
#include "protocol/invariant.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/time_text.hpp"

namespace troupe::jetstream {
namespace {

bool rolls_up_many(const incoming_message& m) {
  return m.said.rollup == rollup_kind::subject && has_wildcard(m.subject);
}

bool is_beyond_limits(const stream_config& config, std::uint64_t messages, std::uint64_t bytes) {
  return (config.max_msgs > 0 && messages > limit_of(config.max_msgs))
         || (config.max_bytes > 0 && bytes > limit_of(config.max_bytes));
}

bool is_hash_of(std::string_view id, std::string_view text) {
  return storage::is_hashed_id(id) && storage::hash_of_id(id) == storage::hash_of_id(text);
}

} // namespace

stream_core::stream_core(stream_config config, opened_store store,
                         std::unique_ptr<stream_usage> usage)
    : config_(std::move(config)), usage_(std::move(usage)), transforms_(config_) {
  replace(std::move(store));
}

retired_ids stream_core::replace(opened_store store, bool keeps_ids) {
  if (keeps_ids && store.last_id.empty() && store.store->totals().last == store_->totals().last)
    store.last_id = last_id_; // its message may be gone
  if (keeps_ids) store.store->ids().inherit(store_->ids(), store.store->totals().last);
  retired_ids retired{std::move(store.ids),
                      store_ ? store_->ids().take_ledger() : storage::id_ledger{}};
  store_ = std::move(store.store);
  awaits_resident_store_ = false;
  apply_paging();
  last_unstamped_ = store_->totals().last;
  ++generation_;
  if (keeps_ids && !clock_.has_misread_files()) {
    ids_.forget_after(store_->totals().last);
  } else {
    std::swap(ids_, retired.table);
    ids_.set_window(config_.duplicate_window);
    ids_.shift_times(std::chrono::nanoseconds(clock_.steady(0)));
  }
  clock_.set_trust_of_files(store.trust);
  rollup_.reset();
  last_id_ = std::move(store.last_id);
  begin_scan();
  begin_trimming(); // a crash may have interrupted it
  note_removals();
  return retired;
}

void stream_core::change(stream_config config, std::int64_t now) {
  const stream_config old = config_;
  follow(std::move(config));
  if (awaits_resident_store_) return; // replace() begins all that follows
  if (old.allow_msg_ttl != config_.allow_msg_ttl
      || old.allow_msg_schedules != config_.allow_msg_schedules)
    begin_scan();
  begin_trimming();
  trim();
  expiry_.check_age_at(now);
  // The response shows the effect of a lower max_age, unless that has messages to republish.
  if (held_answers none; !transforms_.republishes()) advance(now, none);
}

void stream_core::apply_paging() {
  store_->set_paging(may_page(config_));
  if (would_reopen_for(config_)) awaits_resident_store_ = true;
}

void stream_core::note_removals() {
  update_usage();
  if (settle_due_ == never) settle_due_ = 0;
}

// Following.

void stream_core::follow(stream_config config) {
  follow_outdated(std::move(config));
  apply_paging();
}

void stream_core::follow_outdated(stream_config config) {
  config_ = std::move(config);
  transforms_ = stream_transforms(config_);
  store_->set_compression(config_.compression == store_compression::s2);
  ids_.set_window(config_.duplicate_window);
}

void stream_core::on_followed(const storage::message_view& m) {
  last_id_.clear();
  if (m.headers.empty()) return;
  const std::string_view id = read_publish_headers(m.headers).msg_id;
  last_id_ = id;
  last_unstamped_ = m.sequence;
  if (!id.empty()) note_id(id, m.sequence, m.time, true);
}

void stream_core::republish_followed(const storage::message_view& m, held_answers& out) {
  if (transforms_.republishes())
    transforms_.republish(config_, m, store_->last_of(m.subject).value_or(stream_seq{}), out);
}

void stream_core::add_id(std::string_view id, stream_seq seq, std::int64_t time) {
  const stream_seq last = store_->totals().last;
  if (seq > last) return;
  last_unstamped_ = last;
  if (seq == last && !is_hash_of(id, last_id_)) last_id_ = id;
  note_id(id, seq, time, false);
}

void stream_core::note_id(std::string_view id, stream_seq seq, std::int64_t time,
                          bool has_message) {
  if (config_.duplicate_window.count() <= 0) return;
  storage::stream_ids& stored = store_->ids();
  const storage::stored_id one{seq, time, storage::hash_of_id(id)};
  const bool is_new = has_message ? stored.note(one) : stored.keep(one);
  if (is_new || !storage::is_hashed_id(id)) ids_.add({seq, clock_.steady(time), one.hash});
  forget_stored_ids();
}

void stream_core::forget_stored_ids() {
  // A wrong clock still measures the age of its own stamps.
  if (!clock_.is_trusted() && ids_.expired() <= last_unstamped_) return;
  storage::stream_ids& stored = store_->ids();
  stored.forget_through(ids_.expired());
  // The table has never had the ids that were too old at the opening.
  if (ids_.size() == 0) stored.forget_through(stored.last_saved());
}

std::optional<stream_seq> stream_core::tidy(std::int64_t now) {
  const std::int64_t steady = clock_.steady(now);
  ids_.forget_old(steady, items_per_step);
  forget_stored_ids();
  store_->ids().free_forgotten(items_per_step);
  if (settle_due() > steady) return std::nullopt;
  const storage::step_result step = store_->settle(items_per_step);
  if (!step.needs_read) settle_due_ = step.is_done ? never : steady + millisecond_ns;
  return step.needs_read;
}

std::int64_t stream_core::tidy_due() const {
  if (store_->ids().ledger().has_forgotten_pages()) return 0;
  return clock_.wall(std::min(settle_due(), ids_.next_due()));
}

void stream_core::lead(
    std::function<void(std::string_view, stream_seq, std::int64_t)> on_skipped_id) {
  on_skipped_id_ = std::move(on_skipped_id);
  rollup_.reset();
  begin_scan();
  begin_trimming();
  note_removals();
}

// Messages.

publish_result stream_core::accept(incoming_message& m, std::int64_t now, held_answers& out) {
  const bool may_wait = m.said.rollup == rollup_kind::subject && m.origin == message_origin::client;
  if (objection found = check(m, nullptr, now)) {
    if (may_wait) rollup_.reset();
    return std::move(*found);
  }
  if (m.said.rollup == rollup_kind::subject && pages_rollups())
    if (objection found = roll_up_paged(m)) return std::move(*found);
  if (may_wait && !roll_up_ahead(m)) return {publish_result::outcome::needs_read};
  return append(m, now, out);
}

objection stream_core::check(incoming_message& m, const batch_prefix* batch, std::int64_t now) {
  if (config_.subject_transform && m.origin != message_origin::marker
      && m.origin != message_origin::redrive)
    transforms_.rename(m, now);
  if (config_.retention == retention_policy::interest)
    m.is_wanted = is_wanted_ && is_wanted_(m.subject);
  if (late_trim_) [[unlikely]]
    if (objection found = await_trim(m, batch)) return found;
  objection found = note_refusal(check_publish(checked(), m, batch, now));
  if (found || m.said.rollup == rollup_kind::none || !pages_rollups()) return found;
  if (m.said.rollup == rollup_kind::subject && !rolls_up_many(m) && batch == nullptr
      && m.origin != message_origin::redrive)
    return found;
  return publish_result::refusal(
      api_errc::stream_rollup_failed,
      "with cold storage a rollup is for one subject, and not in a batch");
}

objection stream_core::check_arrival(incoming_message& m) {
  if (late_trim_) [[unlikely]]
    if (objection found = await_trim(m, nullptr)) return found;
  return note_refusal(check_batch_arrival(checked(), m));
}

/// The stream may grow by a bounded surplus, but not near a limit of storage: the checks of those
/// count on the trim. The trim is repeated here so that the miss counts as one of a page.
objection stream_core::await_trim(const incoming_message& m, const batch_prefix* batch) {
  constexpr std::uint64_t max_surplus_messages = 8 * items_per_step, max_surplus_bytes = 8 << 20;
  const storage::store_state all = store_->totals();
  const auto more = static_cast<std::int64_t>(
      max_surplus_bytes + (batch != nullptr ? batch->bytes : 0)
      + store_->size_of(m.subject.size(), m.headers.size(), m.body.size()));
  if (all.messages < late_trim_->messages + max_surplus_messages
      && all.bytes < late_trim_->bytes + max_surplus_bytes && usage_->account_has_room(more)
      && usage_->server().has_room(more))
    return {};
  const std::optional<stream_seq> missing = trim_totals();
  if (!missing) return {};
  return publish_result{publish_result::outcome::needs_read, *missing};
}

objection stream_core::note_refusal(objection found) {
  if (!found || !found->why) return found;
  const auto code = static_cast<api_errc>(found->why->err_code);
  if (code == api_errc::insufficient_resources && !disk_is_full_) server_refused_ = true;
  if (code == api_errc::account_resources_exceeded) account_refused_ = true;
  return found;
}

std::vector<std::string> stream_core::take_warnings(std::int64_t now) {
  const bool is_memory = config_.storage == storage_type::memory;
  const auto report = [&](storage_meter& meter, const char* owner, const char* option) {
    if (!meter.takes_warning(now)) return;
    if (meter.volume && meter.has_room(0))
      return warn("refuses messages: the volume of the store is down to the "
                  + std::to_string(meter.volume->headroom())
                  + " bytes that replication needs; remove messages or enlarge it");
    warn(std::string("refuses messages: JetStream ") + (is_memory ? "memory" : "file")
         + " resource limits exceeded for " + owner + ", with "
         + std::to_string(meter.used + meter.others) + " of " + std::to_string(meter.limit.load())
         + " bytes in use; remove messages or raise " + option);
  };
  if (std::exchange(server_refused_, false))
    report(usage_->server(), "server", is_memory ? "max_memory_store" : "max_file_store");
  if (std::exchange(account_refused_, false))
    report(usage_->account(), "account", is_memory ? "its max_mem" : "its max_file");
  return std::exchange(warnings_, {});
}

publish_result stream_core::append(const incoming_message& m, std::int64_t now, held_answers& out) {
  note_next_time(now);
  if (m.is_moved()) demand_sync();
  if (!m.is_wanted) store_->skip(1, now);
  const stream_seq seq = m.is_wanted ? store_message(m, now, out) : store_->totals().last;
  last_id_.clear();
  if (!m.said.msg_id.empty()) {
    last_id_ = m.said.msg_id;
    note_id(last_id_, seq, now, m.is_wanted);
    if (!m.is_wanted && on_skipped_id_) on_skipped_id_(last_id_, seq, now);
  }
  if (!m.headers.empty() && config_.allow_rollup_hdrs && !config_.deny_purge && !pages_rollups())
    roll_up(m, seq);
  update_usage();
  return {m.is_wanted ? publish_result::outcome::stored : publish_result::outcome::skipped, seq};
}

/// Call it before each message and each skip: both move `last_time`.
void stream_core::note_next_time(std::int64_t time) {
  const storage::store_state all = store_->totals();
  if (time < all.last_time) expiry_.set_ordered_from(all.last + 1);
}

stream_seq stream_core::store_message(const incoming_message& m, std::int64_t now,
                                      held_answers& out) {
  const auto before = transforms_.republishes() ? store_->last_of(m.subject) : std::nullopt;
  const storage::message_view stored{store_->append(m.subject, m.headers, m.body, now), now,
                                     m.subject, m.headers, m.body};
  if (transforms_.republishes())
    transforms_.republish(config_, stored, before.value_or(stream_seq{}), out);
  if (config_.max_age.count() > 0) expiry_.check_age_at(later_by(now, config_.max_age));
  if (config_.allow_msg_ttl && m.said.ttl.what == message_ttl::kind::seconds)
    expiry_.add_ttl(*store_, stored, m.said.ttl.seconds);
  if (config_.allow_msg_schedules) {
    schedules_.note(stored, m.said.schedule, now);
    schedules_.sweep(*store_);
  }
  // A larger surplus comes from a lowered limit and is left to trim().
  if (config_.max_msgs_per_subject > 0)
    trim_subject(m.subject, limit_of(config_.max_msgs_per_subject), 1);
  if (discards_old() && !exceeds_totals_)
    if (const auto all = store_->totals(); is_beyond_limits(config_, all.messages, all.bytes))
      trim_totals();
  return stored.sequence;
}

publish_result stream_core::append_mirrored(stream_seq seq, std::int64_t time,
                                            std::string_view subject, std::string_view headers,
                                            std::string_view body, held_answers& out) {
  const stream_seq next = store_->totals().last + 1;
  if (seq < next) return {publish_result::outcome::duplicate, seq};
  if (value(seq) >= UINT64_MAX - 1)
    return publish_result::refusal(api_errc::stream_sequence_not_match);
  incoming_message m{message_origin::mirror, subject, headers, body};
  if (objection found = check(m, nullptr, time)) return std::move(*found);
  note_next_time(time);
  store_->skip(seq - next, time);
  return append(m, time, out);
}

publish_result stream_core::append_sourced(std::string_view subject, std::string_view headers,
                                           std::string_view body, std::int64_t now,
                                           held_answers& out) {
  incoming_message m{message_origin::source, subject, headers, body};
  return accept(m, now, out);
}

// Removals.

answer<bool> stream_core::remove_acked(stream_seq seq, std::string_view subject) {
  const auto gone = subject.empty() ? store_->remove(seq) : store_->remove(seq, subject);
  if (!gone && gone.error().code != errc::not_found) return {{}, {}, seq};
  update_usage();
  return {static_cast<bool>(gone), {}, {}};
}

/// The removals precede the message, so its PubAck follows all of them. An expected sequence has to
/// hold at each step, so such a message does not wait.
bool stream_core::roll_up_ahead(const incoming_message& m) {
  if (!rolls_up_many(m) || m.said.expected_last_subject_seq) return true;
  if (!rollup_) rollup_.emplace().filter = m.subject;
  invariant(!store_->purge(*rollup_, items_per_step));
  note_removals();
  return rollup_->done;
}

objection stream_core::roll_up_paged(const incoming_message& m) {
  const auto wait_for = [this](stream_seq missing) {
    if (!store_->needs_cold_store(missing))
      return publish_result{publish_result::outcome::needs_read, missing};
    return publish_result::refusal(api_errc::stream_rollup_failed,
                                   "the subject has cold messages; purge it instead");
  };
  for (step_budget budget; budget; budget.spend()) {
    const auto [there, missing] = store_->subject(m.subject);
    if (missing) return wait_for(*missing);
    if (!there) return {};
    if (!store_->remove(there->first, m.subject)) return wait_for(there->first);
    note_removals();
  }
  return publish_result{publish_result::outcome::needs_read};
}

void stream_core::roll_up_matching(const incoming_message& m, stream_seq seq) {
  if (m.origin == message_origin::client && std::exchange(rollup_, std::nullopt)) return;
  storage::purge_request older;
  older.filter = m.subject;
  older.before = seq;
  invariant(!store_->purge(older, SIZE_MAX));
  note_removals();
}

void stream_core::roll_up(const incoming_message& m, stream_seq seq) {
  if (rolls_up_many(m)) roll_up_matching(m, seq);
  else if (m.said.rollup == rollup_kind::subject)
    trim_subject(m.subject, m.is_wanted ? 1 : 0, SIZE_MAX);
  if (m.said.rollup == rollup_kind::all) {
    store_->remove_before(seq).value();
    note_removals();
  }
  if (m.said.schedule.next == schedule_ends && m.said.schedule.scheduler)
    trim_subject(*m.said.schedule.scheduler, 0, SIZE_MAX);
}

void stream_core::trim_subject(std::string_view subject, std::uint64_t keep, std::size_t at_most) {
  for (; at_most > 0; --at_most) {
    const auto there = store_->subject(subject).value();
    if (!there || there->messages <= keep) return;
    if (keep <= 1 && std::min<std::uint64_t>(at_most, there->messages) > items_per_step
        && there->messages == store_->totals().messages) {
      store_->remove_before(there->last + (1 - keep)).value();
      return note_removals();
    }
    if (!store_->remove(there->first, subject)) return;
  }
}

/// Finds the first message that stays from the index alone, then removes all before it.
std::optional<stream_seq> stream_core::trim_totals() {
  constexpr std::size_t passed_at_once = 16 * items_per_step;
  const storage::store_state all = store_->totals();
  std::uint64_t messages = all.messages, bytes = all.bytes;
  const auto exceeds = [&] { return is_beyond_limits(config_, messages, bytes); };
  stream_seq stays = all.first;
  std::optional<stream_seq> missing;
  bool keeps_cold = false;
  if (stays < store_->cold_end()) [[unlikely]]
    for (const auto& in : store_->cold_segments()) {
      // A segment from before a lower limit stays until the rest has three quarters of that.
      keeps_cold = !exceeds()
                   || !is_beyond_limits(config_, (messages - in->messages) * 4 / 3 + 1,
                                        (bytes - in->bytes) * 4 / 3 + 1);
      if (keeps_cold) break;
      messages -= in->messages;
      bytes -= in->bytes;
      stays = store_->next_live(in->gaps->end());
    }
  for (const std::uint64_t local = messages;
       !keeps_cold && messages > 0 && exceeds() && local - messages < passed_at_once;
       --messages, ++stays) {
    if (all.deleted > 0) stays = store_->next_live(stays);
    if (config_.max_bytes <= 0) continue;
    const storage::attempt<std::uint64_t> size = store_->size_of(stays);
    missing = size.needs_read;
    if (missing) break;
    bytes -= size.known;
  }
  exceeds_totals_ = !keeps_cold && messages > 0 && exceeds();
  if (stays != all.first) {
    if (const auto late = store_->remove_before(stays).needs_read) {
      exceeds_totals_ = true;
      missing = late;
    } else {
      note_removals();
    }
  }
  if (!missing) late_trim_.reset();
  else if (!late_trim_) late_trim_ = stream_size{all.messages, all.bytes};
  return missing;
}

storage::step_result stream_core::enforce_totals() {
  const std::optional<stream_seq> missing = exceeds_totals_ ? trim_totals() : std::nullopt;
  return {!exceeds_totals_, missing};
}

void stream_core::begin_trimming() {
  const storage::store_state all = store_->totals();
  exceeds_totals_ = discards_old() && is_beyond_limits(config_, all.messages, all.bytes);
  late_trim_.reset();
  subject_trim_.reset();
  const std::uint64_t keep = limit_of(config_.max_msgs_per_subject);
  if (keep > 0 && all.messages > keep) subject_trim_.emplace().keep = keep;
}

std::optional<stream_seq> stream_core::trim() {
  std::optional<stream_seq> missing = enforce_totals().needs_read;
  if (exceeds_totals_ || !subject_trim_) return missing;
  missing = store_->purge(*subject_trim_, items_per_step);
  if (subject_trim_->done) subject_trim_.reset();
  note_removals();
  return missing;
}

// Time.

std::int64_t stream_core::next_due() const {
  if (scan_ || exceeds_totals_ || subject_trim_) return 0;
  return std::min({tidy_due(), expiry_due(), schedules_due()});
}

std::int64_t stream_core::schedules_due() const {
  return clock_.is_trusted() ? schedules_.next_due() : never;
}

std::int64_t stream_core::expiry_due() const {
  if (!clock_.is_trusted()) return never;
  return std::max(expiry_.next_due(), clock_.wall(expiry_paused_until_));
}

std::optional<stream_seq> stream_core::advance(std::int64_t now, held_answers& out) {
  const std::int64_t steady = clock_.steady(now);
  const std::optional<stream_seq> for_limits = trim();
  std::optional<stream_seq> missing = scan();
  if (!missing && expiry_due() <= now) {
    missing = expiry_.expire(config_, *store_, now, [&](const storage::message_view& m) {
      return remove_expired(m, now, out);
    });
    if (expiry_.next_due() > now) expiry_paused_until_ = steady + millisecond_ns;
    note_removals();
  }
  // The rest of a scan may find that a schedule was stopped.
  if (!missing && !scan_ && schedules_due() <= now)
    missing = schedules_.fire(*store_, now,
                              [&](incoming_message& m) { return !accept(m, now, out).why; });
  const std::optional<stream_seq> for_settling = tidy(now);
  // One prefetch brings the pages of all, but only one record.
  return missing ? missing : for_limits ? for_limits : for_settling;
}

void stream_core::begin_scan() {
  expiry_ = {};
  expiry_paused_until_ = 0;
  schedules_ = {};
  scan_.reset();
  const storage::store_state all = store_->totals();
  expiry_.set_ordered_from(all.last + 1);
  if (config_.allow_msg_ttl || config_.allow_msg_schedules)
    scan_ = timer_scan{all.first, all.last, all.last_time};
}

std::optional<stream_seq> stream_core::scan() {
  for (step_budget budget; scan_ && budget;) {
    const std::uint64_t steps = store_->steps();
    const stream_seq seq = scan_->next = store_->skip_to_headers(scan_->next, items_per_step);
    budget.spend(store_->steps() - steps);
    if (seq > scan_->last) {
      scan_.reset();
      break;
    }
    const auto m = store_->read(seq);
    if (would_wait(m)) return seq;
    budget.spend(m);
    if (m) {
      const publish_headers said = read_publish_headers(m->headers);
      // Each message replaces or stops the schedule of its subject, so only the last one counts.
      if (config_.allow_msg_schedules && store_->last_of(m->subject) == seq)
        schedules_.note(*m, said.schedule, scan_->last_time);
      if (config_.allow_msg_ttl && said.ttl.what == message_ttl::kind::seconds)
        expiry_.add_ttl(*store_, *m, said.ttl.seconds);
    }
    scan_->next = seq + 1;
  }
  return std::nullopt;
}

/// The last message of a subject leaves a delete marker, unless it is one.
std::optional<stream_seq> stream_core::remove_expired(const storage::message_view& m,
                                                      std::int64_t now, held_answers& out) {
  const std::string subject{m.subject};
  const std::int64_t marker_ttl = config_.subject_delete_marker_ttl.count() / second_ns * second_ns;
  const bool leaves_marker =
      marker_ttl > 0 && find_header(m.headers, "Nats-Marker-Reason").value_or("").empty()
      && find_header(m.headers, "KV-Operation") != "PURGE"
      && store_->subject(subject).value().value_or(storage::subject_state{}).messages == 1;
  const auto store_marker = [&] {
    const std::string headers = header_builder()
                                    .add("Nats-Marker-Reason", "MaxAge")
                                    .add("Nats-TTL", go_duration_text(marker_ttl))
                                    .add("Nats-Rollup", "sub")
                                    .finish();
    incoming_message marker{message_origin::marker, subject, headers, {}};
    return !accept(marker, now, out).why;
  };
  const bool needs_room = leaves_marker && !store_marker();
  if (const auto missing = remove_acked(m.sequence, subject).needs_read) return missing;
  const bool is_dropped = needs_room && !store_marker();
  if (is_dropped && !drops_markers_)
    warn("has no room for delete markers: watchers do not learn of the keys that expire");
  if (leaves_marker) drops_markers_ = is_dropped;
  return std::nullopt;
}

} // namespace troupe::jetstream
