#include "actors/jetstream/source/source_core.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/stream/wall_time.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/line_rules.hpp"
#include "protocol/jetstream/sourcing_name.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/subject/account_functions.hpp"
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
/// Leaves room below the highest sequence that can be stored, whatever an origin claims.
constexpr std::uint64_t highest_origin_sequence = INT64_MAX / 2;

struct consumer_created {
  std::uint64_t starts_after = 0;
  std::int64_t heartbeat_ns = 0;
  bool acks_by_flow_control = false;
};

std::optional<consumer_created> read_consumer_created(const api_response& info) {
  const json_value start = info["delivered"]["stream_seq"], config = info["config"];
  if (!start.is_number() || start.number() > highest_origin_sequence
      || !config["ack_policy"].is_text())
    return std::nullopt;
  return consumer_created{start.number(), config["idle_heartbeat"].signed_number(),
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

} // namespace

source_core::source_core(source_host& host, stream_source config, bool is_mirror)
    : host_(host), config_(std::move(config)), is_mirror_(is_mirror), at_{source_key(config_)},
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

void source_core::resume_at(const source_position& at) {
  at_.sequence = at.sequence;
  at_.identity = at.identity;
}

stream_source_info source_core::info(std::int64_t now) const {
  const std::chrono::nanoseconds active{last_heard_ == 0 ? -1 : now - last_heard_};
  return {config_.name,           config_.external,          lag_, active, error_,
          config_.filter_subject, config_.subject_transforms};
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
  if (consumer_name_.empty()) consumer_name_ = stable_name();
  return consumer_name_;
}

std::string source_core::stable_name() const {
  return sourcing_name({host_.stream.config().name, host_.account, host_.domain, is_mirror_},
                       is_named_by_key_ ? at_.key : std::string());
}

void source_core::choose_start(consumer_config& c) const {
  const storage::store_state own = host_.stream.store().totals();
  std::int64_t not_before = at_.sequence == 0 ? start_time_ : 0;
  if (new_identity_ && at_.sequence > 0 && at_.sequence >= config_.opt_start_seq)
    not_before = own.last_time; // the messages of a batch share their time
  else c.opt_start_seq = at_.sequence > 0 ? at_.sequence + 1 : config_.opt_start_seq;
  if (c.opt_start_seq > 0) {
    c.deliver = deliver_policy::by_start_sequence;
    return;
  }
  c.opt_start_time = config_.opt_start_time;
  if (not_before > 0 && (!c.opt_start_time || c.opt_start_time->unix_ns() < not_before))
    c.opt_start_time = api_time::at(not_before);
  if (c.opt_start_time) c.deliver = deliver_policy::by_start_time;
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

std::string source_core::new_reply_subject(const std::string& consumer) {
  std::string subject = "$JSC.R.";
  if (host_.formats->scoped_replies.load(std::memory_order_relaxed))
    subject += (host_.domain.empty() ? "_" : host_.domain) + "." + account_hash(host_.account) + "."
               + config_.name + "." + consumer + ".";
  return subject + host_.ids.next();
}

void source_core::ask(std::int64_t now) {
  if (is_mirror_) at_.sequence = value(host_.stream.store().totals().last);
  phase_ = phase::asking;
  deadline_ = later_by(now, answer_patience);
  header_builder headers;
  headers.add(stream_identity_header, new_identity_ ? std::string() : at_.identity);
  if (config_.consumer) {
    inbox_ = new_reply_subject(config_.consumer->name);
    deliver_subject_ = config_.consumer->deliver_subject;
    request_ = {
        api_subject("RESET") + "." + config_.consumer->name, headers.finish(), {}, inbox_, true};
    return host_.port.post(request_);
  }
  const consumer_config wanted = wanted_consumer();
  inbox_ = new_reply_subject(wanted.name);
  deliver_subject_ = wanted.deliver_subject;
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
    probe_inbox_ = new_reply_subject(config_.consumer ? config_.consumer->name : consumer_name());
  header_builder headers;
  headers.add("Nats-Required-Api-Level", "1000000");
  host_.port.post({request_.to, headers.finish(), "{}", probe_inbox_, true});
}

void source_core::on_siblings_changed() {
  if (phase_ == phase::halted || is_named_by_key_ == has_siblings()) return;
  // The old consumer keeps the origin's messages until the new one is there.
  former_name_ = consumer_name();
  is_named_by_key_ = has_siblings();
  consumer_name_.clear();
  retry({}, 0);
}

void source_core::delete_consumer(const std::string& name) {
  if (!config_.consumer && phase_ != phase::halted)
    host_.port.post({api_subject("DELETE") + "." + name, {}, {}, new_reply_subject(name)});
}

void source_core::on_answer(const published_message& m, std::int64_t now) {
  if (m.body.empty()) return retry(setup_error("no responders for " + api_subject("CREATE")), now);
  const api_response answer(m.body);
  if (const auto& why = answer.refusal()) {
    origin_is_old_ = answer.lacks_sourcing();
    return on_refusal(*why, now);
  }
  const std::optional<consumer_created> made = read_consumer_created(answer);
  if (!made) return retry(setup_error("invalid consumer create response"), now);
  if (config_.consumer && !made->acks_by_flow_control)
    return retry(make_api_error(is_mirror_ ? api_errc::mirror_consumer_requires_ack_fc
                                           : api_errc::source_consumer_requires_ack_fc),
                 now);
  const std::string_view identity = find_header(m.headers, stream_identity_header).value_or("");
  if (!identity.empty() && is_valid_subject(identity)) on_identity(identity);
  if (new_identity_ && made->starts_after > at_.sequence) {
    // No message collides, and a start by time may have passed some: it asks by sequence.
    at_.identity = *std::exchange(new_identity_, std::nullopt);
    return retry({}, now);
  }
  storage::stream_store& store = host_.stream.store();
  const storage::store_state state = store.totals();
  if (is_mirror_ && made->starts_after > value(state.last))
    store.skip(made->starts_after - value(state.last), state.last_time);
  at_.sequence = std::max(at_.sequence, made->starts_after);
  deliveries_ = last_delivered_ = 0;
  if (!has_collided_) error_.reset();
  if (!former_name_.empty()) delete_consumer(std::exchange(former_name_, {}));
  inbox_ = deliver_subject_;
  phase_ = phase::copying;
  const std::chrono::nanoseconds heartbeat{
      std::clamp<std::int64_t>(made->heartbeat_ns, 0, longest_heartbeat_ns)};
  patience_ = std::max<std::chrono::nanoseconds>(silence_patience, heartbeat * beats_of_a_stall);
  deadline_ = later_by(now, patience_);
}

void source_core::on_identity(std::string_view identity) {
  const bool is_new = !at_.identity.empty() && at_.identity != identity;
  if (is_new && is_mirror_ && at_.sequence > 0) {
    new_identity_ = identity;
    return;
  }
  if (is_new) at_.sequence = 0;
  at_.identity = identity;
  new_identity_.reset();
}

bool source_core::collides(const ack_subject& about) const {
  return new_identity_ && about.stream_seq <= at_.sequence
         && about.time_ns > host_.stream.store().totals().last_time;
}

void source_core::on_collision(const ack_subject& about, std::int64_t now) {
  api_error why = setup_error(
      "stream " + go_quote(config_.name) + " was created anew, and its message "
      + std::to_string(about.stream_seq) + " has a sequence that the mirror has used; create the "
      + "mirror anew, or purge the origin up to sequence " + std::to_string(at_.sequence + 1));
  if (!std::exchange(has_collided_, true))
    host_.stream.warn("has stopped mirroring: " + why.description);
  lag_ = about.pending + 1;
  retry(std::move(why), now);
}

void source_core::on_refusal(api_error why, std::int64_t now) {
  if (is(why, api_errc::consumer_stream_identity_mismatch)) { // a new origin
    if (is_mirror_) new_identity_.emplace();
    else at_ = {at_.key};
  }
  retry(std::move(why), now);
}

api_error source_core::setup_error(std::string_view why) const {
  return make_api_error(is_mirror_ ? api_errc::mirror_consumer_setup_failed
                                   : api_errc::source_consumer_setup_failed,
                        why);
}

void source_core::retry(std::optional<api_error> why, std::int64_t now) {
  error_ = std::move(why);
  phase_ = phase::pausing;
  inbox_.clear();
  probe_inbox_.clear();
  deadline_ = later_by(now, first_pause * (1 << failures_));
  failures_ = std::min(failures_ + 1, most_doublings);
}

void source_core::on_time(std::int64_t now) {
  if (now < deadline_) return;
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
    if (parse_sequence_text(*sent) != deliveries_) return retry({}, now);
    caught_up_ = caught_up_ || lag_ < near_the_end;
    failures_ = 0;
    on_heartbeat(stalled_on.value_or(""));
  }
  const std::string_view reply = stalled_on.value_or(m.reply);
  // The origin must not make this stream publish to any other subject.
  const bool is_flow_control = reply.starts_with("$JS.FC.") || reply.starts_with("_R_.");
  if (!is_flow_control || !is_valid_publish_subject(reply)) return;
  header_builder done;
  done.add("Nats-Last-Consumer", std::to_string(deliveries_));
  done.add("Nats-Last-Stream", std::to_string(last_delivered_));
  out.add(answer_kind::only_if_committed, reply, done.finish(), {});
}

/// Each heartbeat that names a request is answered. If the next ones name it again, the answers do
/// not reach the origin, usually for want of an import of `$JS.FC.>`.
void source_core::on_heartbeat(std::string_view stalled_on) {
  if (std::exchange(has_collided_, false)) lag_ = 0;
  if (stalled_on != stalled_on_) stalled_beats_ = 0;
  stalled_on_ = stalled_on;
  if (!stalled_on.empty() && ++stalled_beats_ >= beats_of_a_stall)
    error_ = make_api_error(api_errc::source_flow_control_stalled);
  else error_.reset();
}

void source_core::on_delivery(const published_message& m, const ack_subject& about,
                              std::int64_t now, held_answers& out) {
  if (about.consumer_seq != deliveries_ + 1 || about.stream_seq > highest_origin_sequence)
    return retry({}, now);
  if (collides(about)) return on_collision(about, now);
  if (about.stream_seq > at_.sequence) {
    publish_result how = copy(m, about, host_.stream.clock().wall(now), out);
    if (how.what == publish_result::outcome::needs_read) {
      host_.wanted_read = how.seq;
      return;
    }
    if (how.what == publish_result::outcome::refused) {
      lag_ = about.pending + 1;
      return retry(std::move(how.why), now);
    }
    at_.sequence = about.stream_seq;
    if (how.what == publish_result::outcome::stored) newest_copy_ = how.seq;
    if (new_identity_) at_.identity = *std::exchange(new_identity_, std::nullopt);
    has_collided_ = false;
    failures_ = 0;
  }
  ++deliveries_;
  error_.reset();
  last_delivered_ = about.stream_seq;
  lag_ = about.pending;
  caught_up_ = caught_up_ || lag_ < near_the_end;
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
  headers = add_header(remove_header(headers, stream_source_header), stream_source_header,
                       write_source_header({at_.key, about.stream_seq, at_.identity}, m.subject));
  return host_.stream.append_sourced(subject, headers, m.body, wall, out);
}

} // namespace troupe::jetstream
