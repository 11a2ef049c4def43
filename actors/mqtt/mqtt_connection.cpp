#include "actors/mqtt/mqtt_connection.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <array>
#include <cstring>

#include "actors/observe/incidents.hpp"
#include "actors/observe/log_interval.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/routing/message_trace.hpp"
#include "actors/session/reserved_subjects.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/nuid.hpp"

namespace troupe::mqtt {

namespace {

struct loss_words {
  std::string_view category, cause;
};

loss_words words_of(loss what) {
  static constexpr std::array<loss_words, 8> all{{
      {"no topic", "a message is not delivered, since its subject is no valid topic"},
      {"too large",
       "a message is not delivered, since it exceeds the client's Maximum Packet Size"},
      {"header", "a header is left out, since it is no valid property"},
      {"retained", "retained messages come late, since JetStream does not answer"},
      {"session", "a session is not kept, since its account has no JetStream"},
      {"subscription", "a subscription of a resumed session rests, since its user may not have it"},
      {"will", "a will is dropped, since its user may not publish it"},
      {"qos 2", "a retained message with QoS 2 is left out, since reject_qos2_publish is set"},
  }};
  return all[static_cast<size_t>(what)];
}

} // namespace

client_factory make_connection_factory(std::shared_ptr<mqtt_service> service) {
  auto shared = std::make_shared<mqtt_connection::shared_parts>();
  shared->service = std::move(service);
  return [shared](client_hub& hub, accepted_socket& socket, client_id id) {
    return spawn_client<mqtt_connection>(hub, *shared, socket, id);
  };
}

mqtt_connection::mqtt_connection(caf::actor_config& cfg, client_hub& hub, shared_parts& shared,
                                 accepted_socket& socket, client_id id)
    : pinned(cfg), client_(hub, *this, socket, id), shared_(shared),
      core_(*this, shared.space,
            {&hub.policy().settings_of(socket.kind), &hub.policy().options->mqtt}) {
  set_down_handler([this](caf::down_msg&) { on_predecessor_down(); });
}

mqtt_connection::~mqtt_connection() { release_id(); }

void mqtt_connection::follow_terms() {
  const node_policy& policy = client_.hub().policy();
  const routing::account& account = client_.access.account();
  core_.use({&policy.settings_of(client_.kind()), &policy.options->mqtt, client_.report.is_traced(),
             client_.access.maps_subjects(), client_.access.in_system_account()});
  // A reload has moved it, and its client id may be taken there.
  if (claimed_in_ && claimed_in_ != &account) client_.close(closed_reason::client_closed);
}

void mqtt_connection::on_deadline(nanos now, bool is_excused) {
  const bool was_waiting = !core_.reads(false);
  core_.on_deadline(now, is_excused);
  if (was_waiting) client_.resume_later();
}

void mqtt_connection::wake(bool resumes) {
  if (!client_.is_open()) return;
  client_.follow_deadline();
  if (resumes) client_.resume_later();
}

// -- login and client id

std::string_view mqtt_connection::user_name() const {
  const user_rules_ptr& rules = client_.access.rules();
  if (rules && rules->token) return rules->identity; // its name may be that of another user
  return rules ? std::string_view(rules->name) : std::string_view();
}

void mqtt_connection::refused(const connect_options& who, const auth_outcome& outcome) {
  client_.report.log_refused(who);
  client_.login.refused(who, outcome);
}

std::string mqtt_connection::new_client_id() { return nuid().next(); }

claim_outcome mqtt_connection::claim_id(std::optional<nanos> first_asked_at) {
  if (client_.closing()) return claim_outcome::outdated;
  const routing::account* account = &client_.access.account();
  const client_directory::answer result = shared_.service->directory.claim(
      {account, core_.takeover_id()}, {caf::weak_actor_ptr(ctrl()), home().now(), first_asked_at},
      mqtt_core::takeover_pause);
  if (result.outcome == claim_outcome::too_soon)
    log_error("The client id changes hands within a second: give each device an id of its own");
  if (result.outcome == claim_outcome::granted || result.previous) claimed_in_ = account;
  if (!result.previous) return result.outcome;
  const auto previous = caf::actor_cast<client_handle>(result.previous);
  monitor(previous);
  caf::anon_send(previous, close_one{{}, closed_reason::duplicate_client_id});
  return claim_outcome::awaited;
}

bool mqtt_connection::defer_takeover() {
  if (!claimed_in_ || !core_.is_accepted()) return false;
  shared_.service->directory.begin_draining({claimed_in_, core_.takeover_id()});
  return true;
}

bool mqtt_connection::is_id_draining() {
  return shared_.service->directory.is_draining({claimed_in_, core_.takeover_id()});
}

/// Its successor waits for the end of the actor.
std::shared_ptr<void> mqtt_connection::lease_id() {
  if (claimed_in_) shared_.service->directory.note_closed({claimed_in_, core_.takeover_id()});
  return std::make_shared<caf::strong_actor_ptr>(ctrl());
}

void mqtt_connection::on_predecessor_down() {
  if (!client_.is_open()) return;
  client_.contained([this] {
    core_.on_id_free(home().now());
    client_.follow_deadline();
    client_.resume_later();
  });
}

void mqtt_connection::release_id() {
  if (const routing::account* account = std::exchange(claimed_in_, nullptr))
    shared_.service->directory.release({account, core_.takeover_id()});
}

/// MQTT cannot tell a client that one subscription has ended. It learns it when it connects again.
void mqtt_connection::withdraw(routing::subscription&, std::string_view err) {
  core_.end(err, closed_reason::authentication_failure);
}

void mqtt_connection::shut(closed_reason reason) {
  try {
    core_.shut(reason, client_.hub().node().lame_duck.load());
  } catch (const std::exception& e) {
    if (core_.subscriptions().size() > 0) throw;
    log_error(std::string("internal failure: ") + e.what());
  }
  if (claimed_in_) shared_.service->directory.end_draining({claimed_in_, core_.takeover_id()});
  // The end of a keep alive counts as a read error, after which nothing else flushes.
  if (reason == closed_reason::read_error) client_.pacing.flush();
}

// -- messages

bool mqtt_connection::publish(const routed_publish& message) {
  const auto audit = client_.report.begin_audit(message.subject, message.body);
  // Header block and body have to be adjacent. A large pair gets a block that readers can share.
  const size_t bytes = message.headers.size() + message.body.size();
  buffer_ref block;
  char* at = nullptr;
  if (message.body.size() >= connection_pacing::by_reference_bytes) {
    block = buffer_pool::take_large(bytes);
    at = block->data();
  } else {
    std::string& scratch = shared_.space.payload;
    if (scratch.size() < bytes) scratch.resize(bytes);
    at = scratch.data();
  }
  message.body.copy(at + message.headers.copy(at, bytes), message.body.size());
  const routing::message m{.subject = message.subject,
                           .reply = message.reply,
                           .payload = {at, bytes},
                           .header_bytes = static_cast<int32_t>(message.headers.size()),
                           .owner = block.get(),
                           .producer = client_.as_producer(),
                           .hurry = client_.pacing.hurry(),
                           .origin = this};
  const bool is_delivered = client_.access.shard().publish_parsed(m, &client_);
  // A will is published within a flush.
  if (client_.is_open() && !message.has_waited) home().run_early_flushes();
  return is_delivered;
}

/// Under a role the subject decides: no API is open, and no property becomes an order to a stream.
bool mqtt_connection::may_publish(std::string_view subject) {
  account_access& access = client_.access;
  if (access.has_roles() && (is_below_jetstream(subject) || !access.guard({subject}).is_allowed()))
    return false;
  return access.may_reach_api(subject, false) && access.may_publish(subject);
}

bool mqtt_connection::may_name_reply(std::string_view subject) {
  account_access& access = client_.access;
  const auto is_open = [&](std::string_view to) { return access.may_reach_api(to, false); };
  return is_open(subject) && access.may_send_to(subject)
         && (!access.maps_subjects()
             || std::ranges::all_of(access.shard().links()->mappings.destinations_of(subject),
                                    is_open));
}

void mqtt_connection::allow_response(std::string_view block, bool by_import) {
  if (!client_.access.is_restricted()) return;
  // A NATS client may have written the header.
  const std::string_view reply = response_of(block);
  // Only this header still marks a service import behind a link or the session store.
  by_import = by_import || (!reply.empty() && find_header(block, "Nats-Request-Info"));
  if (!is_reserved_reply(reply) && !reply.starts_with(internal_prefix))
    client_.access.allow_response(reply, by_import);
}

void mqtt_connection::unsubscribe(std::span<routing::subscription* const> subs) {
  if (subs.size() == 1) client_.access.unsubscribe(*subs[0]);
  else client_.access.unsubscribe_all(subs);
}

bool mqtt_connection::deliver(routing::subscription& sub, const routing::message& m) {
  if (m.trace) [[unlikely]]
    return deliver_traced(sub, m);
  const auto backlog = [this] { return client_.io.out().pending() + core_.queued_bytes(); };
  if (!client_.is_open() || client_.has_departed() || client_.pacing.drops(backlog())
      || (client_.access.guards_delivery(m) && !client_.access.passes_guard(sub, m)))
    return false;
  const auto [bytes, is_taken] = core_.deliver(sub, m, home().now());
  if (is_taken) ++sub.delivered;
  if (bytes == 0) return is_taken;
  if (core_.awaits_acks()) client_.follow_deadline();
  client_.pacing.on_written(m, bytes, m.payload.size(), backlog(), client_.queued);
  return true;
}

bool mqtt_connection::deliver_traced(routing::subscription& sub, const routing::message& m) {
  std::string_view why = client_.refusal_of_traced(sub, m);
  routing::message untraced = m;
  untraced.trace = nullptr;
  const bool is_delivered = why.empty() && (m.trace->only() || deliver(sub, untraced));
  if (is_delivered || !why.empty()) trace_egress(sub, m, why);
  return is_delivered;
}

void mqtt_connection::send_publish(const publish_head& head, std::string_view payload,
                                   buffer* owner) {
  outbox& box = client_.io.out();
  const bool copies = !owner || payload.size() < connection_pacing::by_reference_bytes;
  const size_t bytes = head.packet_bytes() - (copies ? 0 : payload.size());
  char* const behind = head.write(box.reserve(home().buffers(), bytes));
  if (copies) payload.copy(behind, payload.size());
  box.commit(bytes);
  if (!copies) {
    box.append_ref(owner, payload);
    client_.io.limit_pins(home());
  }
  if (!head.dup) client_.report.count_delivery(payload.size());
  if (!is_blocked()) home().flush_later(client_);
}

/// Deferred, since a reader releases its publishers in the middle of its own pacing.
void mqtt_connection::on_released() {
  if (core_.owes_acks()) home().flush_later(client_);
}

void mqtt_connection::before_flush() {
  if (core_.owes_acks() && !is_held()) core_.send_owed_acks();
}

int64_t mqtt_connection::unix_ms() const { return cluster_time() / 1'000'000; }

void mqtt_connection::note_loss(loss what, std::string_view subject) {
  static std::array<observe::log_interval, 9> intervals;
  const loss_words words = words_of(what);
  observe::incident event;
  event.kind = observe::incident_kind::mqtt_left_out;
  event.category = words.category;
  event.reason = words.cause;
  event.account = client_.access.account().name();
  const std::string where = subject.empty() ? "" : " on " + go_quote(subject.substr(0, 100));
  event.detail = event.reason + "; last for " + go_quote(mqtt_id().substr(0, 100)) + where;
  event.cid = value(id());
  if (intervals[static_cast<size_t>(what)].is_due())
    log_error("MQTT: " + event.detail + ". /statusz counts them");
  observe::record_incident(std::move(event));
}

} // namespace troupe::mqtt
