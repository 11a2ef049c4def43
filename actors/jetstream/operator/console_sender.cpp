#include "actors/jetstream/operator/console_sender.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <optional>

#include "actors/jetstream/api/blocking_bus.hpp"
#include "actors/jetstream/operator/console_rules.hpp"
#include "actors/session/account_guard_port.hpp"
#include "actors/session/rate_choice.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds send_timeout{5}, max_rate_wait{2};
constexpr std::chrono::milliseconds stop_check_interval{50};
constexpr std::size_t max_answer_bytes = std::size_t{1} << 20;

/// One message on its way. The reactor writes the outcome, and then adds to `sent`.
struct console_dispatch {
  console_caller caller;
  routing::account_ptr account;
  bus_message message; // the subject is mapped afterwards, and empty if a mapping drops it
  bool is_kick = false;

  std::string refusal{};
  bool is_taken = false;
  std::uint64_t subscription = 0; // to the reply subject; only for the reactor
  bus_inbox sent{}, answers{max_answer_bytes};
};

/// Tells a service of another account who publishes, as a connection does. A shard keeps its
/// address until the end of the turn, so there is one for all time, and it describes the user of
/// the publish that runs on the calling thread.
class console_requester final : public routing::producer {
public:
  static bool publish(const console_dispatch& d, routing::internal_client& client) {
    static console_requester requester;
    current_ = &d;
    const bus_message& m = d.message;
    return client.publish(*d.account, {m.subject, m.reply, m.headers, m.body, false, &requester});
  }

  routing::requester_text describe_requester(const routing::requester_view& how) const override {
    const console_caller& caller = current_->caller;
    std::string out;
    json_writer w(out);
    w.begin_object();
    if (how.detailed) w.member("host", caller.address);
    w.member("acc", current_->account->name());
    w.member_if("svc", how.service);
    if (how.detailed) w.member_if("user", caller.name);
    if (how.detailed || how.server) w.member("server", caller.node->policy()->info.server_name);
    if (how.detailed) w.member("kind", "Client");
    w.end_object();
    return {std::move(out)};
  }

  void pause_for_link(reactor_index) override {} // it has nothing more to send

private:
  static inline thread_local const console_dispatch* current_ = nullptr;
};

/// Maps the subject of a publish, and judges the message as the user's connection would.
std::string map_and_judge(console_dispatch& d, routing::shard_actor& shard) {
  shard.use(d.account->links());
  const account_guard_port port(*d.caller.node, *d.account, shard);
  bus_message& m = d.message;
  if (d.is_kick) {
    // The global account needs no login, so it never counts as the system account.
    const bool is_system = d.account->is_system() && d.account->name() != routing::global_account;
    return objection_to_kick(*d.caller.user, port, is_system, {m.subject, m.reply, {}, m.body});
  }
  if (auto mapped = shard.map(m.subject)) m.subject = std::move(*mapped);
  if (m.subject.empty()) return {};
  return objection_to_publish(*d.caller.user, port, {m.subject, m.reply, m.headers, m.body});
}

void send_on_reactor(const std::shared_ptr<console_dispatch>& d, routing::internal_client& client) {
  const bus_message& m = d->message;
  d->refusal = map_and_judge(*d, d->account->shard(client.place().index()));
  if (d->refusal.empty() && !m.subject.empty()) {
    if (!m.reply.empty())
      d->subscription = client.subscribe(d->account, m.reply, {}, [d](const auto& answer) {
        d->answers.add({{}, {}, std::string(answer.headers()), std::string(answer.body())});
      });
    d->is_taken = console_requester::publish(*d, client);
  }
  d->sent.add({});
}

/// No other user can guess it, and no wildcard of a role covers it.
std::string new_console_inbox() { return "_INBOX." + nuid().next() + ".console"; }

std::string publish_answer(const console_dispatch& d, const api_response& ack = {}) {
  std::string out;
  json_writer w(out);
  w.begin_object();
  w.member("subject", d.message.subject);
  w.member("received", d.is_taken);
  if (ack.exists()) {
    w.member("stream", ack["stream"].text());
    w.member("seq", ack["seq"].number());
    w.member_if("duplicate", ack["duplicate"].flag());
  }
  w.end_object();
  return out;
}

} // namespace

/// One request, on a thread of the lane.
class console_sender::exchange {
public:
  exchange(console_sender& sender, const console_caller& caller)
      : sender_(sender), caller_(caller),
        account_(sender.node_->accounts->find(caller.user->account)) {}
  ~exchange() {
    if (dispatch_)
      sender_.post([d = dispatch_](auto& client) { client.unsubscribe(d->subscription); });
  }
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;

  result<std::string> publish(const console_publish& asked);
  result<std::string> close_client(const console_kick& asked);

private:
  result<bus_message> receive(bus_inbox& from, nanos until) const;
  result<void> send(bus_message message, bool is_kick);
  std::string objection_of_server(const console_publish& asked) const;
  bool await_turn(rate_gate& gate, std::size_t bytes) const;
  result<std::string> await_stream();

  // Each of these writes the request's line in the audit log.
  void audit(observe::audit_result end) const;
  std::string refuse(int code, const std::string& why) const;
  std::string fail(int code, const std::string& why) const;
  error give_up(error why) const;

  console_sender& sender_;
  const console_caller& caller_;
  const routing::account_ptr account_;
  std::string action_, object_, details_;
  std::shared_ptr<console_dispatch> dispatch_;
  nanos deadline_{};
};

void console_sender::exchange::audit(observe::audit_result end) const {
  end.details = details_;
  caller_.audit(action_, object_, end);
}

std::string console_sender::exchange::refuse(int code, const std::string& why) const {
  audit({.refusal = why});
  return console_error(code, why);
}

std::string console_sender::exchange::fail(int code, const std::string& why) const {
  audit({observe::audit_outcome::failed, why});
  return console_error(code, why);
}

error console_sender::exchange::give_up(error why) const {
  const bool may_be_sent = why.code == errc::io_failed;
  audit({may_be_sent ? observe::audit_outcome::unknown : observe::audit_outcome::failed,
         why.context});
  return why;
}

result<bus_message> console_sender::exchange::receive(bus_inbox& from, nanos until) const {
  while (true) {
    if (auto got = from.take()) return std::move(*got);
    if (!sender_.home_) return error{errc::io_failed, "the server is stopping"};
    if (steady_now() >= until) return silence_of(send_timeout);
    from.wait(std::min<nanos>(until, steady_now() + stop_check_interval));
  }
}

result<void> console_sender::exchange::send(bus_message message, bool is_kick) {
  deadline_ = steady_now() + send_timeout;
  dispatch_ = std::make_shared<console_dispatch>(caller_, account_, std::move(message), is_kick);
  if (!sender_.post(std::bind_front(send_on_reactor, dispatch_)))
    return error{errc::unavailable, "the server is starting or stopping"};
  if (const auto sent = receive(dispatch_->sent, deadline_); !sent) return sent.error();
  return {};
}

std::string console_sender::exchange::objection_of_server(const console_publish& asked) const {
  const node_policy_ptr policy = sender_.node_->policy();
  if (policy->info.tls_verify)
    return "clients of this server need a certificate, so the console cannot publish: use a NATS "
           "client";
  if (!asked.headers.empty() && !policy->settings.headers)
    return "the server has no_header_support: leave the headers out";
  const std::int64_t max_payload =
      narrower_limit(narrower_limit(policy->settings.max_payload, caller_.user->max_payload),
                     account_->rules()->limits.max_payload);
  if (max_payload >= 0 && std::cmp_greater(asked.size(), max_payload))
    return "the message exceeds max_payload of " + std::to_string(max_payload) + " bytes";
  return {};
}

/// Waits in line with the user's clients. Returns false if that would take too long.
bool console_sender::exchange::await_turn(rate_gate& gate, std::size_t bytes) const {
  bus_inbox nothing;
  for (const nanos latest = steady_now() + max_rate_wait; !gate.admit(bytes, steady_now());) {
    if (gate.due() > latest || !sender_.home_) return false;
    static_cast<void>(receive(nothing, gate.due()));
  }
  return true;
}

result<std::string> console_sender::exchange::publish(const console_publish& asked) {
  action_ = "console.publish";
  object_ = asked.subject;
  observe::add_detail(details_, "bytes", asked.size());
  if (!account_) return give_up({errc::unavailable, "the server does not know the account"});
  if (const std::string why = objection_of_server(asked); !why.empty()) return refuse(403, why);
  const rated_publisher who{*account_, caller_.user.get(), [this] { return caller_.name; }};
  rate_gate gate(choose_rate_buckets(sender_.node_->rates, who, steady_now()));
  if (!await_turn(gate, asked.size()))
    return refuse(429, "the publish exceeds a rate limit, since " + describe_awaited_limit(gate)
                           + ": try again later");
  const std::string reply = asked.awaits_stream ? new_console_inbox() : "";
  if (const auto ok = send({asked.subject, reply, asked.headers, asked.data}, false); !ok)
    return give_up(ok.error());
  const console_dispatch& d = *dispatch_;
  if (d.message.subject != asked.subject)
    observe::add_detail(details_, "mapped_to", d.message.subject);
  if (!d.refusal.empty()) {
    gate.refund_last();
    return refuse(403, d.refusal);
  }
  if (!d.is_taken && asked.awaits_stream)
    return fail(404, "no stream takes that subject, or it has no leader");
  // Any subscriber could forge a PubAck, so the line tells only that the message has left.
  audit({observe::audit_outcome::done});
  return asked.awaits_stream ? await_stream() : publish_answer(d);
}

/// A subscriber that is no stream may answer too.
result<std::string> console_sender::exchange::await_stream() {
  while (true) {
    const auto got = receive(dispatch_->answers, deadline_);
    if (!got)
      return error{errc::io_failed,
                   "the message was published, but no stream has confirmed it: check that one "
                   "takes the subject"};
    if (const auto ack = read_publish_answer(got->headers, got->body))
      return ack->is_stored ? publish_answer(*dispatch_, api_response(got->body))
                            : console_error(400, ack->refusal);
  }
}

result<std::string> console_sender::exchange::close_client(const console_kick& asked) {
  action_ = "console.client.close";
  object_ = "$SYS.REQ.SERVER." + asked.server_id + ".KICK";
  observe::add_detail(details_, "server", asked.server_id);
  observe::add_detail(details_, "cid", asked.cid);
  if (!account_) return give_up({errc::unavailable, "the server does not know the account"});
  const std::string body = R"({"cid":)" + std::to_string(asked.cid) + '}';
  if (const auto ok = send({object_, new_console_inbox(), {}, body}, true); !ok)
    return give_up(ok.error());
  if (!dispatch_->refusal.empty()) return refuse(403, dispatch_->refusal);
  const std::string remedy = ": it may be down, or have restarted with another id";
  if (!dispatch_->is_taken) return fail(404, "that server is out of reach" + remedy);
  const auto got = receive(dispatch_->answers, deadline_);
  if (!got) return give_up({errc::io_failed, "that server does not answer" + remedy});
  const api_response answer(got->body);
  if (!answer.exists()) return fail(404, "that server is out of reach" + remedy);
  if (const auto& why = answer.refusal()) return fail(400, why->description);
  audit({observe::audit_outcome::done});
  return std::string(R"({"success":true})");
}

void console_sender::open(reactor& home) {
  const std::lock_guard lock(mutex_);
  home_ = &home;
}

bool console_sender::post(routing::internal_task task) {
  const std::lock_guard lock(mutex_);
  if (!home_) return false;
  if (!client_)
    client_ = routing::spawn_internal_client(*home_, "console", client_id{node_->next_client_id++})
                  .handle;
  routing::run_on(client_, std::move(task));
  return true;
}

void console_sender::end_client() {
  const std::lock_guard lock(mutex_);
  home_ = nullptr;
  if (client_) caf::anon_send_exit(client_, caf::exit_reason::user_shutdown);
  client_ = nullptr;
}

void console_sender::serve(const console_caller& caller, const console_request& request,
                           const std::function<void(result<std::string>)>& done) {
  const auto work = [this, caller, request] {
    exchange one(*this, caller);
    return request.publish ? one.publish(*request.publish)
                           : one.close_client(request.close_client.value());
  };
  queue_console_request(request.publish ? lane_ : kicks_, caller, request.subject, work, done);
}

} // namespace troupe::jetstream
