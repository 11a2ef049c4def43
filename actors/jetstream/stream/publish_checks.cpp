#include "actors/jetstream/stream/publish_checks.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/jetstream/stream/message_schedules.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/counter.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/mqtt/will_condition.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"

namespace troupe::jetstream {

namespace {

/// One member for each check.
struct publish_checks {
  static constexpr std::uint64_t max_file_message_bytes = 32 << 20;

  const checked_stream& stream;
  incoming_message& m;
  const batch_prefix* batch;
  std::int64_t now;
  const stream_config& config = stream.config;
  const storage::stream_store& store = stream.store;
  const publish_headers& said = m.said;

  template <auto First, auto... Rest>
  objection in_order() const {
    if (objection found = (this->*First)()) return found;
    if constexpr (sizeof...(Rest) > 0) return in_order<Rest...>();
    else return {};
  }

  static objection refuse_if(bool is_wrong, api_errc code) {
    if (is_wrong) return publish_result::refusal(code);
    return {};
  }
  static objection store_failed(std::string_view why) {
    return publish_result::refusal(api_errc::stream_store_failed, why);
  }
  static objection wrong_last(stream_seq last) {
    return publish_result::refusal(api_errc::stream_wrong_last_sequence,
                                   std::to_string(value(last)));
  }

  std::uint64_t bytes() const {
    return store.size_of(m.subject.size(), m.headers.size(), m.body.size());
  }
  std::uint64_t staged_messages() const { return batch ? batch->messages : 0; }
  std::uint64_t staged_bytes() const { return batch ? batch->bytes : 0; }
  batch_prefix::of_subject staged(std::string_view subject) const {
    if (!batch) return {};
    const auto at = batch->subjects.find(subject);
    return at == batch->subjects.end() ? batch_prefix::of_subject{} : at->second;
  }

  /// The newest message of a subject, in the batch or in the store.
  objection read_last(std::string_view subject, std::optional<counter_message>& out) const {
    if (const incoming_message* last = staged(subject).last) {
      out = {last->headers, last->body};
    } else if (const auto there = store.last_of(subject)) {
      const auto read = store.read(*there);
      if (would_wait(read)) return publish_result{publish_result::outcome::needs_read, *there};
      if (!read) return store_failed("the last message of the subject cannot be read");
      out = {read->headers, read->body};
    }
    return {};
  }

  objection seal() const { return refuse_if(config.sealed, api_errc::stream_sealed); }

  /// Returns the size that `max_msg_size` bounds.
  std::size_t limited_bytes() const {
    const std::size_t all = m.headers.size() + m.body.size();
    return config.name == mqtt::retained_stream ? all - mqtt::will_lines_bytes(m.headers) : all;
  }

  objection size() const {
    if (m.subject.size() > max_field_bytes
        || (config.storage == storage_type::file && bytes() > max_file_message_bytes))
      return store_failed("message too large");
    if (config.max_msg_size >= 0 && limited_bytes() > limit_of(config.max_msg_size))
      return publish_result::refusal(api_errc::stream_message_exceeds_maximum);
    return refuse_if(m.headers.size() > max_field_bytes, api_errc::stream_header_exceeds_maximum);
  }

  objection increment() const {
    if (said.increment.empty()) return {};
    if (!is_counter_number(said.increment))
      return publish_result::refusal(api_errc::message_incr_invalid);
    if (!config.allow_msg_counter) return publish_result::refusal(api_errc::message_incr_disabled);
    if (!m.body.empty()) return publish_result::refusal(api_errc::message_incr_payload);
    const bool expects = !said.expected_stream.empty() || !said.expected_last_msg_id.empty()
                         || !said.expected_subject.empty() || said.expected_last_seq
                         || said.expected_last_subject_seq;
    return refuse_if(expects || said.rollup != rollup_kind::none, api_errc::message_incr_invalid);
  }

  objection count() const {
    if (!config.allow_msg_counter) return {};
    if (said.increment.empty()) return publish_result::refusal(api_errc::message_incr_missing);
    std::optional<counter_message> last;
    if (objection found = read_last(m.subject, last)) return found;
    auto update = update_counter(m.subject, {m.headers, m.body}, last);
    if (!update) return publish_result::refusal(api_errc::message_counter_broken);
    m.set_headers(std::move(update->headers));
    m.set_body(std::move(update->body));
    m.counter_value = std::move(update->value);
    return {};
  }

  objection stream_name() const {
    return refuse_if(!said.expected_stream.empty() && said.expected_stream != config.name,
                     api_errc::stream_not_match);
  }

  objection ttl_allowed() const {
    const bool asks = said.ttl.what != message_ttl::kind::none
                      && (batch || said.ttl.what != message_ttl::kind::invalid);
    return refuse_if(asks && !config.allow_msg_ttl, api_errc::message_ttl_disabled);
  }

  objection ttl_valid() const {
    return refuse_if(said.ttl.what == message_ttl::kind::invalid && (batch || m.is_wanted),
                     api_errc::message_ttl_invalid);
  }

  /// A message that expired before an older marker of its subject would leave no marker itself.
  objection raise_ttl() const {
    const std::int64_t least = config.subject_delete_marker_ttl.count() / second_ns;
    if (said.ttl.what != message_ttl::kind::seconds || said.ttl.seconds >= least
        || config.max_msgs_per_subject == 1)
      return {};
    m.set_headers(
        add_header(remove_header(m.headers, "Nats-TTL"), "Nats-TTL", std::to_string(least)));
    return refuse_if(m.headers.size() > max_field_bytes, api_errc::stream_header_exceeds_maximum);
  }

  objection last_of_subject() const {
    if (!said.expected_last_subject_seq)
      return refuse_if(!said.expected_subject.empty(),
                       api_errc::stream_expected_last_seq_per_subject_invalid);
    const std::string_view of = said.expected_subject.empty() ? m.subject : said.expected_subject;
    if (staged(of).last)
      return publish_result::refusal(api_errc::stream_wrong_last_sequence_constant);
    const stream_seq last = store.last(of).value_or(stream_seq{});
    return value(last) == *said.expected_last_subject_seq ? objection{} : wrong_last(last);
  }

  objection superseded_will() const {
    constexpr std::int64_t ms = second_ns / 1000;
    if (config.name != mqtt::retained_stream) return {};
    const auto will = mqtt::will_condition_of(m.headers);
    const auto there = will ? store.last_of(m.subject) : std::nullopt;
    if (!there) return {};
    const auto last = store.read(*there);
    if (would_wait(last)) return publish_result{publish_result::outcome::needs_read, *there};
    if (!last || !mqtt::supersedes_will(last->headers, last->time / ms, *will, now / ms)) return {};
    return wrong_last(*there);
  }

  objection last_of_stream() const {
    if (!said.expected_last_seq) return {};
    const stream_seq last = store.totals().last + staged_messages();
    if (value(last) != *said.expected_last_seq) return wrong_last(last);
    return refuse_if(staged_messages() > 0, api_errc::stream_wrong_last_sequence_constant);
  }

  objection last_id() const {
    if (said.expected_last_msg_id.empty() || said.expected_last_msg_id == stream.last_id) return {};
    if (!storage::is_hashed_id(stream.last_id))
      return publish_result::refusal(api_errc::stream_wrong_last_msg_id, stream.last_id);
    if (storage::hash_of_id(said.expected_last_msg_id) == storage::hash_of_id(stream.last_id))
      return {};
    return publish_result::refusal(api_errc::stream_wrong_last_msg_id, "");
  }

  objection schedule() const { return check_schedule(config, m, now); }

  /// A message may cancel the schedule of another subject.
  objection cancellation() const {
    constexpr api_errc invalid = api_errc::message_schedules_scheduler_invalid;
    const std::string_view next = said.schedule.next.value_or("");
    const std::string_view scheduler = said.schedule.scheduler.value_or("");
    if (next.empty()) return refuse_if(!scheduler.empty(), invalid);
    if (next != schedule_ends || scheduler == m.subject || !is_valid_publish_subject(scheduler))
      return publish_result::refusal(invalid);
    if (!config.allow_msg_schedules)
      return publish_result::refusal(api_errc::message_schedules_disabled);
    std::optional<counter_message> last;
    if (objection found = read_last(scheduler, last)) return found;
    return refuse_if(last && find_header(last->headers, "Nats-Schedule").value_or("").empty(),
                     invalid);
  }

  objection source_header() const {
    return refuse_if(!said.stream_source.empty(), api_errc::message_source_hdr_not_allowed);
  }

  objection duplicate() const {
    if (said.msg_id.empty() || m.origin == message_origin::mirror
        || m.origin == message_origin::redrive)
      return {};
    const auto seen = stream.ids.find(said.msg_id, stream.clock.steady(now));
    if (!seen && !(batch && batch->ids.contains(said.msg_id))) return {};
    return publish_result{publish_result::outcome::duplicate, seen.value_or(stream_seq{})};
  }

  objection rollup() const {
    const auto failed = [](std::string_view why) {
      return publish_result::refusal(api_errc::stream_rollup_failed, why);
    };
    if (said.rollup == rollup_kind::none) return {};
    if (!config.allow_rollup_hdrs || config.deny_purge) return failed("rollup not permitted");
    if (said.rollup == rollup_kind::invalid)
      return failed("rollup value invalid: " + go_quote(lower_case(said.rollup_text)));
    if (said.rollup == rollup_kind::all && staged_messages() > 0)
      return failed("batch rollup all invalid");
    if (staged(m.subject).last) return failed("batch rollup sub invalid");
    return {};
  }

  /// A message or batch may be larger than the headroom, and goes to the log and to a segment. The
  /// gauge counts the messages of this turn only at its end.
  bool fits_volume() const {
    const auto& volume = stream.usage.server().volume;
    return !volume
           || static_cast<std::int64_t>(2 * (staged_bytes() + bytes()) + store.totals().unwritten)
                  <= volume->room() + volume->headroom() / 4 * 3;
  }

  bool has_sequences() const {
    return value(store.totals().last) < UINT64_MAX - 2 - staged_messages();
  }

  objection resources() const {
    if (stream.disk_is_full || !stream.usage.server_has_room() || !fits_volume())
      return publish_result::refusal(api_errc::insufficient_resources);
    if (!has_sequences()) return store_failed("the stream has used up its sequences");
    const auto more = static_cast<std::int64_t>(staged_bytes() + bytes());
    if (!m.is_wanted || stream.usage.account_has_room(more)) return {};
    // Limits remove cold messages first, which gives no room back.
    if (store.cold_totals().messages > 0)
      return publish_result::refusal(api_errc::account_resources_exceeded);
    const storage::attempt<std::uint64_t> freed = size_of_displaced();
    if (freed.needs_read)
      return publish_result{publish_result::outcome::needs_read, *freed.needs_read};
    return refuse_if(!stream.usage.account_has_room(growth(more, freed.known)),
                     api_errc::account_resources_exceeded);
  }

  /// Returns the size of the old message that a limit of messages would remove for this one.
  storage::attempt<std::uint64_t> size_of_displaced() const {
    const std::uint64_t per_subject = limit_of(config.max_msgs_per_subject);
    const auto there = per_subject > 0 ? store.subject(m.subject).value() : std::nullopt;
    if (there && there->messages >= per_subject) return store.size_of(there->first);
    const storage::store_state all = store.totals();
    if (config.discard != discard_policy::old_messages || config.max_msgs <= 0
        || all.messages < limit_of(config.max_msgs))
      return {};
    return store.size_of(all.first);
  }

  /// At most so many of `more` bytes stay once the stream's own limits have removed old messages.
  std::int64_t growth(std::int64_t more, std::uint64_t freed) const {
    const storage::store_state all = store.totals();
    const bool discards_old = config.discard == discard_policy::old_messages;
    const std::int64_t left = more - static_cast<std::int64_t>(freed);
    if (!discards_old || config.max_bytes <= 0 || more > config.max_bytes) return left;
    return std::min(left, config.max_bytes - static_cast<std::int64_t>(all.bytes));
  }

  /// Outside of batches, a subject at its limit makes room with its oldest message.
  objection discard_new() const {
    if (config.discard != discard_policy::new_messages || !m.is_wanted) return {};
    const std::uint64_t per_subject = limit_of(config.max_msgs_per_subject);
    storage::subject_state there;
    if (per_subject) there = store.subject(m.subject).value().value_or(there);
    const bool is_full = per_subject && there.messages + staged(m.subject).messages >= per_subject;
    const bool replaces = is_full && !batch;
    const bool subject_refuses =
        is_full && config.discard_new_per_subject && said.rollup == rollup_kind::none;
    const storage::store_state all = store.totals();
    if (config.max_msgs > 0 && !replaces
        && all.messages + staged_messages() >= limit_of(config.max_msgs))
      return store_failed("maximum messages exceeded");
    if (config.max_bytes > 0 && all.bytes + staged_bytes() + bytes() > limit_of(config.max_bytes)
        && !(replaces && (subject_refuses || store.size_of(there.first).value() >= bytes())))
      return store_failed("maximum bytes exceeded");
    return subject_refuses ? store_failed("maximum messages per subject exceeded") : objection{};
  }

  /// An MQTT client deletes a retained message by a marker: a message without a body.
  bool is_deletion_without_room(const api_error& why) const {
    return m.body.empty() && config.name == mqtt::retained_stream && !batch
           && m.origin == message_origin::client
           && (is(why, api_errc::insufficient_resources)
               || is(why, api_errc::account_resources_exceeded)
               || (is(why, api_errc::stream_store_failed) && !size()));
  }

  /// A marker passes only in place of a value, and is no larger. So the stream does not grow, full
  /// followers admit the entry, and repeated deletions write nothing to a full disk.
  objection delete_retained(const publish_result& refusal) const {
    using outcome = publish_result::outcome;
    const auto there = store.subject(m.subject).value();
    if (!there) return publish_result{outcome::duplicate, store.totals().last};
    const auto last = store.read(there->last);
    if (would_wait(last)) return publish_result{outcome::needs_read, there->last};
    if (last && last->body.empty()) return publish_result{outcome::duplicate, there->last};
    const std::uint64_t per_subject = limit_of(config.max_msgs_per_subject);
    if (per_subject == 0 || there->messages < per_subject) return refusal;
    shrink_marker(store.size_of(there->first).value());
    if (!fits_volume() || !has_sequences()) return refusal;
    return discard_new();
  }

  /// Keeps, as far as they fit, the flag by which nats-server knows a marker, and a will's id.
  void shrink_marker(std::uint64_t most_bytes) const {
    const std::string flag = std::string(header_line) + "Nmqtt-RFlags:-1\r\n\r\n";
    m.set_headers(said.msg_id.empty() ? flag : add_header(flag, "Nats-Msg-Id", said.msg_id));
    if (bytes() > most_bytes || size()) m.set_headers(flag);
    if (bytes() > most_bytes || size()) m.set_headers({});
  }
};

objection first_objection_of(const publish_checks& checks) {
  using c = publish_checks;
  const incoming_message& m = checks.m;
  if (m.headers.empty())
    return checks.in_order<&c::seal, &c::size, &c::count, &c::resources, &c::discard_new>();
  if (m.origin != message_origin::client)
    return checks.in_order<&c::seal, &c::duplicate, &c::count, &c::size, &c::resources,
                           &c::raise_ttl, &c::discard_new>();
  if (checks.batch)
    return checks.in_order<&c::increment, &c::stream_name, &c::ttl_allowed, &c::ttl_valid,
                           &c::duplicate, &c::source_header, &c::count, &c::last_of_stream,
                           &c::last_of_subject, &c::schedule, &c::cancellation, &c::rollup,
                           &c::last_id, &c::size, &c::resources, &c::raise_ttl, &c::discard_new>();
  return checks.in_order<&c::seal, &c::size, &c::increment, &c::stream_name, &c::ttl_allowed,
                         &c::last_of_subject, &c::superseded_will, &c::last_of_stream, &c::schedule,
                         &c::cancellation, &c::source_header, &c::duplicate, &c::last_id,
                         &c::rollup, &c::count, &c::size, &c::resources, &c::ttl_valid,
                         &c::raise_ttl, &c::discard_new>();
}

} // namespace

void batch_prefix::add(const incoming_message& m, const storage::stream_store& store) {
  ++messages;
  bytes += store.size_of(m.subject.size(), m.headers.size(), m.body.size());
  of_subject& of = subjects[m.subject];
  of = {of.messages + 1, &m};
  if (!m.said.msg_id.empty()) ids.insert(m.said.msg_id);
}

objection check_publish(const checked_stream& stream, incoming_message& m,
                        const batch_prefix* batch, std::int64_t now) {
  const publish_checks checks{stream, m, batch, now};
  objection found = first_objection_of(checks);
  if (found && found->why && checks.is_deletion_without_room(*found->why)) [[unlikely]]
    found = checks.delete_retained(*found);
  return found;
}

objection check_batch_arrival(const checked_stream& stream, incoming_message& m) {
  using c = publish_checks;
  return publish_checks{stream, m, nullptr, 0}.in_order<&c::seal, &c::resources, &c::size>();
}

} // namespace troupe::jetstream
