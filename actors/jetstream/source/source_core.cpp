#include "actors/jetstream/source/source_core.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/line_rules.hpp"
#include "protocol/jetstream/sourcing_name.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

using namespace std::chrono_literals;

constexpr auto answer_patience = 5s, silence_patience = 10s, origin_heartbeat = 1s;
constexpr std::int64_t longest_heartbeat_ns = 60 * second_ns;
constexpr auto first_pause = 20ms;
constexpr unsigned most_doublings = 8; // some five seconds
constexpr unsigned beats_of_a_stall = 3;
constexpr std::uint64_t near_the_end = 10;
/// Sources that the limit of the backlogs has cut off return one by one, each with a new window.
constexpr auto return_spacing = 100ms, return_poll = 1000ms;
/// Leaves room below the highest sequence that can be stored, whatever an origin claims.
constexpr std::uint64_t highest_origin_sequence = INT64_MAX / 2;

struct consumer_created {
  std::uint64_t starts_after = 0, pending = 0;
  std::int64_t heartbeat_ns = 0;
  bool acks_by_flow_control = false;
};

std::optional<consumer_created> read_consumer_created(const api_response& info) {
  const json_value start = info["delivered"]["stream_seq"], config = info["config"];
  if (!start.is_number() || start.number() > highest_origin_sequence
      || !config["ack_policy"].is_text())
    return std::nullopt;
  return consumer_created{start.number(), info["num_pending"].number(),
                          config["idle_heartbeat"].signed_number(),
                          config["ack_policy"].text() == "flow_control"};
}

std::string below_prefix(const std::string& prefix, const std::string& rest) {
  return prefix + (prefix.ends_with('.') ? "" : ".") + rest;
}

/// A consumer of any stream may deliver to a subject that a user has chosen. The source must not
/// copy or acknowledge such messages: its user may have no right to them.
bool is_reply_of_other_origin(const stream_source& source, std::string_view reply) {
  if (!source.consumer || source.external) return false;
  if (const auto ack = parse_ack_subject(reply)) return ack->stream != source.name;
  if (!reply.starts_with("$JS.FC.")) return false;
  const token_buffer tokens(reply); // they end with stream, consumer and id
  return tokens.size() < 3 || tokens[tokens.size() - 3] != source.name;
}

bool has_to_wait(const publish_result& how) {
  return how.what == publish_result::outcome::refused
         || how.what == publish_result::outcome::needs_read;
}

/// Returns whether the stream has refused the message for what it is, and not for a lack of room.
bool is_unfit(const std::optional<api_error>& why) {
  return why && !is(*why, api_errc::stream_store_failed)
         && !is(*why, api_errc::insufficient_resources)
         && !is(*why, api_errc::account_resources_exceeded);
}

} // namespace

source_core::source_core(source_host& host, stream_source config, bool is_mirror)
    : host_(host), config_(std::move(config)), is_mirror_(is_mirror),
      progress_({.key = source_key(config_), .start = source_start(config_)}, host.replaced),
      is_named_by_key_(has_siblings()) {
  for (const transform_config& one : config_.subject_transforms)
    if (!one.dest.empty())
      if (auto made = subject_transform::make(one.src, one.dest))
        transforms_.push_back(std::move(*made));
  error_ = check_origin_lines(config_, is_mirror_);
  if (!error_) return;
  error_->description += is_mirror_ ? "; remove the mirror, or create the stream anew"
                                    : "; correct the source with `nats stream edit`";
  phase_ = phase::halted;
  deadline_ = never;
}

void source_core::on_update(const stream_source& config) {
  if (has_backlog() && is_unfit(refusal_)) drop_backlog(0); // the origin may have deleted it
  config_.opt_start_seq = config.opt_start_seq;
  config_.opt_start_time = config.opt_start_time;
  progress_.state.start = source_start(config);
}

void source_core::resume_at(const source_state& saved) {
  progress_.state.at = saved.at;
  progress_.state.identity = saved.identity;
  progress_.state.edit = saved.edit;
  progress_.state.since = saved.since;
  // A line without an anchor may have the configured start, also one beyond the origin's end.
  if (saved.at.anchor.time == 0 && saved.at.sequence + 1 == config_.opt_start_seq)
    progress_.state.at = {};
}

stream_source_info source_core::info(std::int64_t now) const {
  return {.name = config_.name,
          .external = config_.external,
          .lag = has_backlog() ? undelivered_ + backlog_.size() : lag_,
          .active = std::chrono::nanoseconds{last_heard_ == 0 ? -1 : now - last_heard_},
          .error = refusal_ ? refusal_ : error_,
          .filter_subject = config_.filter_subject,
          .subject_transforms = config_.subject_transforms,
          .is_blocked = refusal_.has_value(),
          .new_histories = new_histories_,
          .last_new_history = last_new_history_};
}

// Asking for a consumer.

std::string source_core::api_subject(const std::string& call) const {
  const bool is_external = config_.external && !config_.external->api.empty();
  return below_prefix(is_external ? config_.external->api : "$JS.API",
                      "CONSUMER." + call + "." + config_.name);
}

bool source_core::has_siblings() const {
  const auto of = host_.sources_by_origin.find(config_.name);
  return !is_mirror_ && of != host_.sources_by_origin.end() && of->second > 1;
}

const std::string& source_core::consumer_name() {
  if (consumer_name_.empty()) consumer_name_ = name_for(is_named_by_key_ ? state().key : "");
  return consumer_name_;
}

std::string source_core::name_for(const std::string& key) const {
  return sourcing_name({host_.stream.config().name, host_.account, host_.domain, is_mirror_}, key);
}

std::string source_core::replaced_consumer() {
  constexpr std::size_t max_candidates = 16;
  if (has_consumer() || !host_.consumers.has_unused() || state().at.sequence == 0) return {};
  std::set<std::string> keys{"", state().key};
  if (state().edit != source_edit::none)
    for (std::string& key : host_.replaced.keys_beside(state().key, max_candidates))
      keys.insert(std::move(key));
  std::vector<std::string> names;
  for (const std::string& key : keys)
    if (std::string name = name_for(key);
        name != consumer_name() && host_.consumers.is_unused(deletion_subject() + "." + name))
      names.push_back(std::move(name));
  return names.size() == 1 ? names.front() : std::string();
}

std::string source_core::deletion_request() {
  if (config_.consumer || phase_ == phase::halted || !is_durable_.value_or(true)) return {};
  return deletion_subject() + "." + consumer_name();
}

/// A mirror has its origin's sequences and times, so its store has the position and the anchor.
void source_core::take_mirror_position() {
  const storage::stream_store& store = host_.stream.store();
  const storage::store_state own = store.totals();
  history_position& at = progress_.state.at;
  const bool has_anchor = at.has_exact_anchor() && at.anchor.sequence == value(own.last);
  at.sequence = value(own.last);
  if (at.sequence < config_.opt_start_seq) at = {}; // it has only skipped to its start
  else if (!has_anchor)
    at.anchor = {at.sequence + (store.contains(own.last) ? 0 : 1), own.last_time};
}

void source_core::choose_start(consumer_config& c) const {
  const history_position& at = state().at;
  if (at.sequence == 0) {
    c.opt_start_seq = config_.opt_start_seq;
    if (c.opt_start_seq == 0) c.opt_start_time = config_.opt_start_time;
    if (c.opt_start_seq == 0 && start_time_ > 0
        && (!c.opt_start_time || c.opt_start_time->unix_ns() < start_time_))
      c.opt_start_time = api_time::at(start_time_);
  } else if (at.anchor.time != 0 && !asks_by_sequence_ && !progress_.is_moved_back()) {
    c.opt_start_time = api_time::at(at.anchor.time);
  } else {
    c.opt_start_seq = at.has_exact_anchor() ? at.anchor.sequence : at.sequence + 1;
  }
  if (c.opt_start_seq > 0) c.deliver = deliver_policy::by_start_sequence;
  else if (c.opt_start_time) c.deliver = deliver_policy::by_start_time;
}

consumer_config source_core::wanted_consumer() {
  const bool has_prefix = config_.external && !config_.external->deliver.empty();
  consumer_config c;
  c.name = origin_is_old_ ? consumer_name() + "_" + host_.ids.next() : consumer_name();
  c.deliver_subject = below_prefix(has_prefix ? config_.external->deliver : "$JS",
                                   (is_mirror_ ? "M." : "S.") + host_.ids.next());
  choose_start(c);
  c.filter_subject = config_.filter_subject;
  for (const transform_config& one : config_.subject_transforms)
    c.filter_subjects.push_back(one.src.empty() ? ">" : one.src);
  if (c.filter_subjects.size() == 1)
    c.filter_subject = std::exchange(c.filter_subjects, {}).front();
  c.max_deliver = 1;
  c.idle_heartbeat = origin_heartbeat;
  c.inactive_threshold = silence_patience;
  c.flow_control = c.direct = true;
  c.sourcing = !origin_is_old_;
  const std::string role = is_mirror_ ? "_nats.mirror." : "_nats.src.";
  c.metadata = {{role + "stream", host_.stream.config().name}, {role + "acc", host_.account}};
  if (!host_.domain.empty()) c.metadata[role + "domain"] = host_.domain;
  return c;
}

bool source_core::may_ask(std::int64_t now) {
  if (!is_cut_off_) return true;
  if (now < host_.next_return || host_.backlog_bytes > host_.max_backlog_bytes / 4 * 3) {
    deadline_ = later_by(now, return_poll);
    return false;
  }
  host_.next_return = later_by(now, return_spacing);
  is_cut_off_ = false;
  return true;
}

void source_core::ask(std::int64_t now) {
  if (!may_ask(now)) return;
  if (is_mirror_) take_mirror_position();
  refusal_.reset();
  phase_ = phase::asking;
  deadline_ = later_by(now, answer_patience);
  header_builder headers;
  headers.add(stream_identity_header, state().identity);
  if (const history_position at = progress_.position_to_check(); at.sequence > 0)
    headers.add(history_position_header, to_text(at));
  if (config_.consumer) {
    inbox_ = host_.new_reply_subject(config_.name, config_.consumer->name);
    deliver_subject_ = config_.consumer->deliver_subject;
    request_ = {
        api_subject("RESET") + "." + config_.consumer->name, headers.finish(), {}, inbox_, true};
    return host_.port.post(request_);
  }
  const consumer_config wanted = wanted_consumer();
  if (!has_consumer()) host_.consumers.claim(deletion_request()); // the response may get lost
  inbox_ = host_.new_reply_subject(config_.name, wanted.name);
  deliver_subject_ = wanted.deliver_subject;
  if (const std::string old = replaced_consumer(); !old.empty())
    headers.add(replaced_consumer_header, old);
  if (wanted.sourcing) headers.add("Nats-Required-Api-Level", "4");
  if (only_reads_origin(host_.stream.config(), config_.name))
    headers.add(reading_source_header, "true");
  std::string subject = api_subject("CREATE");
  if (!wanted.filter_subject.empty()) subject += "." + wanted.name + "." + wanted.filter_subject;
  request_ = {subject, headers.finish(), to_json(create_consumer_request{config_.name, wanted}),
              inbox_, true};
  host_.port.post(request_);
}

/// Permissions and imports may let no other subject pass, so the probe has that of the request,
/// in a form that every origin refuses.
void source_core::probe() {
  if (probe_inbox_.empty())
    probe_inbox_ = host_.new_reply_subject(config_.name, config_.consumer ? config_.consumer->name
                                                                          : consumer_name());
  header_builder headers;
  headers.add("Nats-Required-Api-Level", "1000000");
  host_.port.post({request_.to, headers.finish(), "{}", probe_inbox_, true});
}

void source_core::on_siblings_changed() {
  if (phase_ == phase::halted || is_named_by_key_ == has_siblings()) return;
  if (const std::string old = deletion_request(); !old.empty()) host_.consumers.release(old);
  is_named_by_key_ = has_siblings();
  consumer_name_.clear();
  is_durable_.reset();
  retry({}, 0);
}

void source_core::end(bool has_successor) {
  host_.backlog_bytes -= std::exchange(backlog_, {}).bytes();
  const std::string request = deletion_request();
  if (request.empty()) return;
  if (has_successor) host_.consumers.release(request);
  else host_.consumers.remove(host_, request);
}

void source_core::on_answer(const published_message& m, std::int64_t now) {
  const bool was_by_time = !std::exchange(asks_by_sequence_, false) && state().at.anchor.time != 0;
  if (m.body.empty()) return retry(setup_error("no responders for " + api_subject("CREATE")), now);
  const api_response answer(m.body);
  if (const auto& why = answer.refusal()) {
    origin_is_old_ = answer.lacks_sourcing();
    if (is(*why, api_errc::consumer_stream_identity_mismatch)) on_new_identity();
    return retry(why, now);
  }
  const std::optional<consumer_created> made = read_consumer_created(answer);
  if (!made) return retry(setup_error("invalid consumer create response"), now);
  if (config_.consumer && !made->acks_by_flow_control)
    return retry(make_api_error(is_mirror_ ? api_errc::mirror_consumer_requires_ack_fc
                                           : api_errc::source_consumer_requires_ack_fc),
                 now);
  note_consumer(made->acks_by_flow_control);
  if (const auto identity = find_header(m.headers, stream_identity_header);
      identity && is_valid_subject(*identity)) {
    if (!state().identity.empty() && state().identity != *identity) on_new_identity();
    progress_.state.identity = *identity;
  }
  const auto report =
      read_history_report(find_header(m.headers, history_report_header).value_or(""));
  // A search by time skips messages if the origin's clock has gone back. Troupe corrects that.
  asks_by_sequence_ = was_by_time && !report && !made->acks_by_flow_control
                      && made->starts_after > state().at.sequence && state().at.sequence > 0;
  if (asks_by_sequence_) return retry({}, now);
  received_ = taken_ = last_taken_ = 0;
  last_received_ = made->starts_after;
  undelivered_ = made->pending;
  progress_.on_consumer(made->starts_after, made->acks_by_flow_control);
  if (report) progress_.check.on_report(*report);
  if (!follow_history(now)) return;
  storage::stream_store& store = host_.stream.store();
  if (const storage::store_state own = store.totals();
      is_mirror_ && made->starts_after > value(own.last))
    store.skip(made->starts_after - value(own.last), own.last_time);
  if (!is_stopped_) error_.reset();
  inbox_ = deliver_subject_;
  phase_ = phase::copying;
  const std::chrono::nanoseconds heartbeat{
      std::clamp<std::int64_t>(made->heartbeat_ns, 0, longest_heartbeat_ns)};
  patience_ = std::max<std::chrono::nanoseconds>(silence_patience, heartbeat * beats_of_a_stall);
  deadline_ = later_by(now, patience_);
}

void source_core::note_consumer(bool is_durable) {
  if (is_durable_ == is_durable) return;
  is_durable_.reset();
  if (const std::string request = deletion_request(); !request.empty())
    is_durable ? host_.consumers.claim(request) : host_.consumers.forget(request);
  is_durable_ = is_durable;
}

// A new history of the origin.

/// A mirror can go on if its origin was restored with the same messages, which its anchor shows.
void source_core::on_new_identity() {
  progress_.state.identity.clear();
  suspects_origin_ = is_mirror_;
  if (is_mirror_) return;
  if (state().at.sequence > 0)
    report_new_history("it was created anew; the source had come to sequence "
                       + std::to_string(state().at.sequence) + ", and starts again");
  progress_.start_over();
}

void source_core::report_new_history(std::string text) {
  ++new_histories_;
  last_new_history_ = std::move(text);
  host_.stream.warn("has found a new history in its origin " + go_quote(config_.name) + ": "
                    + last_new_history_);
}

bool source_core::follow_history(std::int64_t now) {
  if (progress_.check.result() == history_check::verdict::same)
    is_stopped_ = suspects_origin_ = false;
  if (!progress_.check.is_rewound()) return true;
  if (is_mirror_) {
    stop_mirror(now);
    return false;
  }
  const std::uint64_t before = progress_.position_to_check().sequence;
  const bool goes_on = progress_.rewind() && received_ == 0;
  report_new_history("its sequences have gone back; the source had come to sequence "
                     + std::to_string(before) + ", and goes on behind "
                     + std::to_string(state().at.sequence));
  if (!goes_on) drop_backlog(now);
  return goes_on;
}

void source_core::stop_mirror(std::int64_t now) {
  const std::uint64_t last = value(host_.stream.store().totals().last);
  const api_error why = setup_error(
      "stream " + go_quote(config_.name) + " was created anew or rewound, and reuses sequences of "
      + "the mirror; create the mirror anew, or purge the origin up to sequence "
      + std::to_string(last + 1));
  if (!std::exchange(is_stopped_, true))
    report_new_history("it has stopped mirroring: " + why.description);
  suspects_origin_ = true;
  lag_ = undelivered_ + received_;
  drop_backlog(now);
  error_ = why;
}

api_error source_core::setup_error(std::string_view why) const {
  return make_api_error(is_mirror_ ? api_errc::mirror_consumer_setup_failed
                                   : api_errc::source_consumer_setup_failed,
                        why);
}

void source_core::retry(std::optional<api_error> why, std::int64_t now) {
  if (why || !is_stopped_) error_ = std::move(why);
  phase_ = phase::pausing;
  inbox_.clear();
  probe_inbox_.clear();
  flow_ = {};
  deadline_ = later_by(now, first_pause * (1 << failures_));
  failures_ = std::min(failures_ + 1, most_doublings);
}

void source_core::on_time(std::int64_t now) {
  if (now < next_deadline()) return;
  if (phase_ == phase::pausing) return ask(now);
  deadline_ = later_by(now, answer_patience);
  if (phase_ == phase::copying) {
    error_ = setup_error("no heartbeat on " + deliver_subject_);
    return probe();
  }
  // The same request and inbox: an answer that waits behind other traffic still counts.
  error_ = setup_error("no answer to " + api_subject(config_.consumer ? "RESET" : "CREATE"));
  host_.port.post(request_);
}

// Copying.

void source_core::on_message(const published_message& m, std::int64_t now, held_answers& out) {
  if (is_reply_of_other_origin(config_, m.reply)) return;
  if (phase_ == phase::asking) return on_answer(m, now);
  if (phase_ != phase::copying) return;
  last_heard_ = now;
  probe_inbox_.clear();
  deadline_ = later_by(now, patience_);
  if (const auto about = parse_ack_subject(m.reply)) on_delivery(m, *about, now, out);
  else if (m.headers.starts_with("NATS/1.0 100")) on_status(m, now, out);
}

void source_core::on_status(const published_message& m, std::int64_t now, held_answers& out) {
  const auto stalled_on = find_header(m.headers, "Nats-Consumer-Stalled");
  if (stalled_on && is_reply_of_other_origin(config_, *stalled_on)) return;
  if (const auto sent = find_header(m.headers, "Nats-Last-Consumer")) {
    if (parse_sequence_text(*sent) != received_) return retry({}, now);
    if (!has_backlog()) on_heartbeat(m, stalled_on.value_or(""), now);
    if (phase_ != phase::copying) return;
  }
  const std::string_view reply = stalled_on.value_or(m.reply);
  // The origin must not make this stream publish to any other subject.
  const bool is_flow_control = reply.starts_with("$JS.FC.") || reply.starts_with("_R_.");
  if (!is_flow_control || !is_valid_publish_subject(reply)) return;
  // Across accounts, the request has another subject than the heartbeats name.
  flow_ = {std::string(reply), flow_.reply.empty() ? received_ : flow_.after};
  answer_flow_control(out);
}

/// Each heartbeat that names a request is answered. If the next ones name it again, the answers do
/// not reach the origin, usually for want of an import of `$JS.FC.>`.
void source_core::on_heartbeat(const published_message& m, std::string_view stalled_on,
                               std::int64_t now) {
  const auto last = find_header(m.headers, "Nats-Last-Stream");
  if (stalled_on.empty() && undelivered_ == 0 && last)
    progress_.check.on_end(parse_sequence_text(*last));
  else if (stalled_on.empty() && received_ > 0) progress_.check.conclude(); // at max_ack_pending
  if (!follow_history(now) || is_stopped_) return;
  lag_ = undelivered_;
  caught_up_ = caught_up_ || lag_ < near_the_end;
  failures_ = 0;
  if (stalled_on != stalled_on_) stalled_beats_ = 0;
  stalled_on_ = stalled_on;
  if (!stalled_on.empty() && ++stalled_beats_ >= beats_of_a_stall)
    error_ = make_api_error(api_errc::source_flow_control_stalled);
  else error_.reset();
}

/// Without headers, the answer opens the window and confirms no message.
void source_core::answer_flow_control(held_answers& out) {
  if (flow_.reply.empty() || taken_ < flow_.after) return;
  std::string headers;
  if (progress_.check.result() == history_check::verdict::same)
    headers = header_builder{}
                  .add("Nats-Last-Consumer", std::to_string(taken_))
                  .add("Nats-Last-Stream", std::to_string(last_taken_))
                  .finish();
  out.add(answer_kind::only_if_committed, std::exchange(flow_, {}).reply, headers, {});
}

void source_core::on_delivery(const published_message& m, const ack_subject& about,
                              std::int64_t now, held_answers& out) {
  // A consumer that has come back with its origin's disk may have the right count by chance.
  if (about.consumer_seq != received_ + 1 || about.stream_seq <= last_received_
      || about.stream_seq > highest_origin_sequence)
    return retry({}, now);
  ++received_;
  last_received_ = about.stream_seq;
  undelivered_ = about.pending;
  if (!has_backlog() && !has_to_wait(take(m, about, now, out))) return;
  if (host_.backlog_bytes > host_.max_backlog_bytes) {
    is_cut_off_ = true;
    lag_ = ++undelivered_;
    return retry({}, now);
  }
  backlog_.push(m);
  host_.backlog_bytes += message_backlog::bytes_of(m);
}

std::optional<stream_seq> source_core::drain_backlog(std::int64_t now, step_budget& budget,
                                                     held_answers& out) {
  while (budget && has_backlog()) {
    const published_message m = backlog_.front();
    const std::size_t bytes = message_backlog::bytes_of(m);
    budget.spend(1 + bytes / 1024);
    const publish_result how = take(m, parse_ack_subject(m.reply).value(), now, out);
    if (how.what == publish_result::outcome::needs_read) return how.seq;
    if (is_unfit(refusal_) && backlog_.size() > 1) keep_only_refused(now);
    if (has_to_wait(how) || !has_backlog()) break;
    backlog_.pop();
    host_.backlog_bytes -= bytes;
    answer_flow_control(out);
  }
  return std::nullopt;
}

void source_core::keep_only_refused(std::int64_t now) {
  const message_backlog all = std::exchange(backlog_, {});
  backlog_.push(all.front());
  host_.backlog_bytes -= all.bytes() - backlog_.bytes();
  received_ -= all.size() - 1;
  undelivered_ += all.size() - 1;
  retry({}, now);
}

void source_core::drop_backlog(std::int64_t now) {
  host_.backlog_bytes -= std::exchange(backlog_, {}).bytes();
  refusal_.reset();
  retry({}, now);
}

publish_result source_core::take(const published_message& m, const ack_subject& about,
                                 std::int64_t now, held_answers& out) {
  const history_anchor message{about.stream_seq, about.time_ns};
  publish_result how{publish_result::outcome::duplicate};
  progress_.on_message(message);
  // A stopped mirror does not read the whole new history at each attempt.
  if (suspects_origin_ && progress_.check.has_seen_newer()) progress_.check.conclude();
  if (!follow_history(now)) return how;
  if (progress_.wants(message, m.subject)) {
    how = copy(m, about, host_.stream.clock().wall(now), out);
    if (how.what == publish_result::outcome::refused) refusal_ = how.why;
    if (has_to_wait(how)) return how;
    if (how.what == publish_result::outcome::stored) newest_copy_ = how.seq;
    failures_ = 0;
  }
  progress_.pass(message);
  ++taken_;
  last_taken_ = about.stream_seq;
  refusal_.reset();
  if (is_stopped_) return how;
  if (phase_ == phase::copying) error_.reset();
  lag_ = undelivered_ + (received_ - taken_);
  caught_up_ = caught_up_ || lag_ < near_the_end;
  return how;
}

publish_result source_core::copy(const published_message& m, const ack_subject& about,
                                 std::int64_t wall, held_answers& out) {
  std::optional<std::string> transformed;
  for (auto it = transforms_.begin(); it != transforms_.end() && !transformed; ++it)
    transformed = it->match(m.subject, static_cast<std::uint64_t>(wall));
  const std::string_view subject = transformed ? *transformed : m.subject;
  std::string headers;
  if (!m.headers.empty())
    headers = remove_headers_with_prefix(remove_headers_with_prefix(m.headers, "Nats-Expected-"),
                                         "Nats-Batch-");
  if (is_mirror_)
    return host_.stream.append_mirrored(stream_seq{about.stream_seq}, about.time_ns, subject,
                                        headers, m.body, out);
  headers =
      add_header(remove_header(headers, stream_source_header), stream_source_header,
                 write_source_header({state().key, about.stream_seq, state().identity}, m.subject));
  return host_.stream.append_sourced(subject, headers, m.body, wall, out);
}

} // namespace troupe::jetstream
