// A client of the NATS protocol, as an actor of its reactor: `client_core` decides, and
// `hub_client` has the socket, the login and the account.
//
// Shards and other sessions of the same reactor call it directly; everyone else sends it messages.
#pragma once

#include <memory>
#include <string>

#include "actors/reactor/pinned_actor.hpp"
#include "actors/session/client_core.hpp"
#include "actors/session/hub_client.hpp"

namespace troupe {

class client_connection final : public pinned<client_handle::base>,
                                public routing::subscriber,
                                public routing::producer,
                                private client_protocol,
                                private client_port {
public:
  client_connection(caf::actor_config& cfg, client_hub& hub, accepted_socket& socket,
                    client_id id);

  const char* name() const override { return "client"; }
  std::string fault_label() const { return client_.is_open() ? client_.report.label() : ""; }
  void inject_failure() {
    client_.contained([] { throw injected_failure(); });
  }
  void describe_load(observe::actor_facts& facts) override { client_.report.describe_load(facts); }
  hub_client& client() { return client_; }

  // subscriber
  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription& sub) override { core_.expired(sub); }
  bool keeps_up(const routing::message& m) const override;
  void trace_egress(const routing::subscription& sub, const routing::message& m,
                    std::string_view why) override {
    client_.report.trace_egress(sub, m, why);
  }
  client_id id() const override { return client_.report.id(); }

  // producer: a message names its `origin` as a subscriber
  routing::requester_text describe_requester(const routing::requester_view& how) const override {
    return client_.describe_requester(how);
  }
  void pause_for_link(reactor_index target) override { client_.pause_for_link(target); }

protected:
  behavior_type make_behavior() override { return client_.behavior(); }

private:
  // client_protocol
  pinned<client_handle::base>& actor() override { return *this; }
  void send_greeting() override;
  void send_refusal(std::string_view err) override;
  void begin(nanos now) override { core_.greet(now); }
  size_t on_bytes(std::string_view bytes, nanos now) override { return core_.on_bytes(bytes, now); }
  size_t needed() const override { return core_.needed(); }
  void set_rate_limited(bool is_limited) override { core_.set_rate_limited(is_limited); }
  void on_departed() override { core_.on_departed(); }
  nanos deadline() const override { return core_.deadline(); }
  void on_deadline(nanos now, bool is_excused) override;
  void on_delivered(nanos now) override { core_.delivered(now); }
  void nobody_took(std::string_view subject, std::string_view reply) override {
    core_.nobody_took(subject, client_.access.untagged(reply));
  }
  bool announce_lame_duck() override;
  void announce_cluster() override;
  void follow_terms() override;
  void bound(const session_bounds& bounds) override { core_.bound(bounds); }
  void end_if_barred() override { core_.end_if_barred(); }
  void expire_at(nanos user, nanos account) override { core_.expire_at(user, account); }
  void login_done(const auth_outcome& outcome, nanos now) override { core_.login_done(outcome, now); }
  bool connect_received() const override { return core_.connect_received(); }
  bool login_is_overdue(bool necessary) const override { return core_.login_is_overdue(necessary); }
  void withdraw(routing::subscription& sub, std::string_view err) override { core_.withdraw(sub, err); }
  void end(std::string_view err, closed_reason reason) override { core_.end(err, reason); }
  void end_login(closed_reason reason) override { core_.end_login(reason); }
  void shut(closed_reason) override { core_.shut(); }
  session_figures figures() const override {
    return {core_.in_msgs(), core_.in_bytes(), core_.rtt(), core_.last_activity()};
  }
  const sid_table& subscriptions() const override { return core_.subscriptions(); }

  // client_port
  void send(std::string_view bytes) override { client_.pacing.send(bytes); }
  void close(closed_reason reason) override { client_.close(reason); }
  void remember(connect_options& base) override { client_.report.add_names(base); }
  void complete(connect_options& who) override;
  auth_outcome authenticate(const connect_options& who, bool first) override;
  std::string connect_info() override;
  bool begin_trace(const op& pub) override;
  void trace_mapped(std::string_view to) override;
  void trace_refused(std::string_view err) override;
  void end_trace() override;
  bool is_due(const op& pub) override { return client_.pacing.rate()->admit(pub); }
  void refund() override { client_.pacing.rate()->on_refused(); }
  bool publish(const op& pub) override;
  bool publish_copy(const op& pub) override;
  guard_verdict guard(const op& pub) override;
  bool is_cleared(const op& pub) override;
  bool has_answering_stream(std::string_view subject) override {
    return client_.access.account().has_answering_stream(subject, home().index());
  }
  std::unique_ptr<observe::audit_scope> begin_audit(const op& pub, std::string_view scope) override;
  const scoped_ack* known_ack(std::string_view to) override { return client_.access.known_ack(to); }
  routing::subscription* subscribe(std::string_view subject, std::string_view queue,
                                   std::string_view sid) override {
    return client_.access.subscribe(*this, subject, queue, sid);
  }
  void unsubscribe(routing::subscription& sub) override { client_.access.unsubscribe(sub); }
  void note_limit(routing::subscription& sub) override { client_.access.set_live_member(sub, false); }
  void unsubscribe_all(std::span<routing::subscription* const> subs) override {
    client_.access.unsubscribe_all(subs);
  }
  std::optional<std::string> map_subject(std::string_view subject) override {
    return client_.access.shard().map(subject);
  }
  bool matches(const routing::subscription& sub, std::string_view literal) override;
  bool may_publish(std::string_view subject) override { return client_.access.may_publish(subject); }
  bool may_subscribe(std::string_view subject, std::string_view queue) override {
    return client_.access.may_subscribe(subject, queue);
  }
  void connected(const connect_options& who) override { client_.login.connected(who); }
  void refused(const connect_options& who, const auth_outcome& outcome) override {
    client_.login.refused(who, outcome);
  }
  void log_error(std::string_view text) override { client_.report.log_error(text); }
  void log_violation(std::string_view subject, std::string_view text) override {
    client_.report.log_violation(subject, text);
  }
  void log_denied(const op& pub, std::string_view text, std::string_view why) override;
  void log_debug(std::string_view text) override { client_.report.log_debug(text); }
  void log_refused(const connect_options& who) override { client_.report.log_refused(who); }
  void trace(std::string_view line) override { client_.report.trace(line); }
  uint64_t random(uint64_t bound) override;

  server_info info() const;
  bool publish_from(buffer* owner, const op& o, bool wants_untaken);
  bool publish_request(buffer* owner, const op& o);
  bool may_send_to(std::string_view subject) {
    return may_publish(subject) && client_.access.may_send_to(subject);
  }
  bool deliver_guarded(routing::subscription& sub, const routing::message& m);
  bool write_delivery(routing::subscription& sub, const routing::message& m, std::string_view subject);
  bool deliver_traced(routing::subscription& sub, const routing::message& m);
  [[gnu::cold]] bool publish_untraced(routing::message m);
  [[gnu::cold]] bool route_with_marks(routing::message m);
  bool route(const routing::message& m) {
    return hides_trace_ ? publish_untraced(m) : client_.access.shard().publish_parsed(m, &client_);
  }
  void trace_delivery(std::string_view line, std::string_view payload, int32_t header_bytes);

  hub_client client_;
  client_core core_;
  std::shared_ptr<routing::message_trace> trace_;  // of the message at hand
  bool hides_trace_ = false;                       // of the message at hand, from other servers
  bool is_audited_ = false;                        // the audit log is on
};

} // namespace troupe
