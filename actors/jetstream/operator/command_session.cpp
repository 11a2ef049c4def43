#include "actors/jetstream/operator/command_session.hpp"

#include <algorithm>
#include <atomic>
#include <deque>
#include <utility>

#include "actors/jetstream/api/blocking_bus.hpp"
#include "actors/jetstream/backup/transfer_subjects.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "protocol/codec/field_codec.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_public_replies = 1024;

routing::account_ptr account_of_transfer(std::string_view subject, const api_front& front,
                                         const routing::account_ptr& entered) {
  const routing::account_ptr& system = front.identity().system_account;
  return system && subject.starts_with(detoured_transfer_prefix) ? system : entered;
}

} // namespace

/// The part on reactor 0. Its client's subscriptions end before it does.
class command_session::relay {
public:
  relay(std::shared_ptr<api_front> front, frame_sink to_command)
      : front_(std::move(front)), to_command_(std::move(to_command)) {}

  void take(routing::internal_client& client, const routing::account_ptr& in, const bus_frame& f) {
    client_ = &client;
    account_ = in;
    if (f.what == bus_frame::kind::enter) enter(f.subject);
    else if (f.what == bus_frame::kind::listen) listen(f.subject);
    else if (!send(f) && !f.reply.empty())
      to_command_({bus_frame::kind::message, f.reply, {}, std::string(no_responders_status)});
  }

  /// Any thread.
  bool has_snapshot_ended() const { return has_snapshot_ended_; }

private:
  void pass_on(const routing::internal_message& m, std::size_t prefix_bytes) {
    if (m.reply.empty() && m.subject.substr(prefix_bytes) == snapshot_) has_snapshot_ended_ = true;
    to_command_({bus_frame::kind::message, m.subject.substr(prefix_bytes), m.reply,
                 std::string(m.headers()), std::string(m.body())});
  }

  std::uint64_t subscribe(const routing::account_ptr& in, std::string_view prefix,
                          const std::string& filter) {
    return client_->subscribe_private(
        in, std::string(prefix) + filter, {},
        [this, bytes = prefix.size()](const routing::internal_message& m) { pass_on(m, bytes); });
  }

  std::vector<std::uint64_t> subscribe_to_transfers(const std::string& filter) {
    std::vector made{subscribe(account_, command_prefix, filter)};
    if (const routing::account_ptr& system = front_->identity().system_account;
        system && system != account_)
      made.push_back(subscribe(system, command_prefix, filter));
    return made;
  }

  void enter(const std::string& filter) {
    client_->forget();
    public_replies_.clear();
    inbox_ = filter;
    const auto take_answer = [this](const routing::internal_message& m) {
      if (m.subject.starts_with(answers_)) pass_on(m, answers_.size());
    };
    client_->subscribe_private(account_, std::string(answer_prefix) + "*." + filter, {},
                               take_answer);
    subscribe_to_transfers(filter);
    to_command_({.what = bus_frame::kind::done, .body = std::string(private_session)});
  }

  void listen(const std::string& subject) {
    snapshot_ = subject;
    has_snapshot_ended_ = false;
    for (const std::uint64_t number : std::exchange(chunks_, subscribe_to_transfers(subject)))
      client_->unsubscribe(number);
    to_command_({bus_frame::kind::done});
  }

  /// False: nobody has taken it.
  bool send(const bus_frame& f) {
    const auto reply_at = [&f](std::string_view prefix) {
      return f.reply.empty() ? std::string() : std::string(prefix) + f.reply;
    };
    if (f.subject.starts_with("$JS.API."))
      return front_->gate_at(0).take_from_operator(
          {account_, f.subject, reply_at(answers_), f.headers, f.body, {0, client_->id()}});
    if (f.subject.starts_with(transfer_prefix))
      return client_->publish(*account_of_transfer(f.subject, *front_, account_),
                              {f.subject, reply_at(command_prefix), f.headers, f.body, true});
    if (!f.reply.empty()) expect_public_answer(f.reply);
    return client_->publish(*account_, {f.subject, f.reply, f.headers, f.body});
  }

  /// Clients learn the command's inbox from that reply, and could guess those of its other calls.
  void expect_public_answer(const std::string& reply) {
    if (public_replies_.empty())
      client_->subscribe(account_, inbox_, {}, [this](const routing::internal_message& m) {
        if (std::ranges::find(public_replies_, m.subject) != public_replies_.end()) pass_on(m, 0);
      });
    public_replies_.push_front(reply);
    if (public_replies_.size() > most_public_replies) public_replies_.pop_back();
  }

  const std::shared_ptr<api_front> front_;
  const frame_sink to_command_;
  /// Monitoring pages show filters, so its random token stands in none.
  const std::string answers_ = std::string(answer_prefix) + nuid().next() + '.';
  routing::internal_client* client_ = nullptr;
  routing::account_ptr account_;
  std::string inbox_;    // the filter of the command's reply subjects
  std::string snapshot_; // the subject of its chunks
  std::atomic<bool> has_snapshot_ended_{false};
  std::vector<std::uint64_t> chunks_;
  std::deque<std::string> public_replies_;
};

command_session::command_session(const parts& server, account_lister accounts,
                                 frame_sink to_command)
    : server_(server), accounts_(std::move(accounts)), to_command_(std::move(to_command)),
      client_(routing::spawn_internal_client(server.front->gate_at(0).home(), "operator",
                                             server.next_id(),
                                             {.waiting_bytes = most_waiting_bytes})
                  .handle),
      relay_(std::make_shared<relay>(server.front, to_command_)) {}

command_session::~command_session() {
  routing::run_on(client_, [kept = relay_](routing::internal_client& client) {
    client.forget();
    client.quit(caf::exit_reason::user_shutdown);
  });
}

void command_session::take(bus_frame frame) {
  using enum bus_frame::kind;
  if (frame.what == accounts) {
    const auto names = accounts_();
    return to_command_(names ? bus_frame{.what = done, .body = encode_fields(*names)}
                             : bus_frame{done, names.error().context});
  }
  if (frame.what == enter) {
    account_ = server_.find_account(frame.body);
    if (!account_) return to_command_({done, "the server does not know the account"});
  } else if (!account_ || (frame.what != message && frame.what != listen)) {
    return;
  }
  if (frame.subject.starts_with(transfer_prefix)) await_transfer(frame);
  routing::run_on(client_, [to = relay_, in = account_, f = std::move(frame)](
                               routing::internal_client& client) { to->take(client, in, f); });
}

/// A gateway brings interest and messages on two connections, so the message that names a
/// transfer's subject may come before its subscription does.
void command_session::await_transfer(const bus_frame& frame) {
  const std::string& subject = frame.subject;
  const std::string_view name = transfer_name_in(subject);
  if (std::exchange(awaited_, name) == name) return;
  const auto found = std::make_shared<bus_inbox>();
  const auto look = [found, subject,
                     in = account_of_transfer(subject, *server_.front, account_)](api_gate& gate) {
    if (in->shard(gate.home().index()).core().has_interest(subject)) found->add({});
  };
  for (const nanos until = steady_now() + transfer_interest_timeout;
       !found->is_ready() && steady_now() < until;) {
    if (frame.reply.empty() && relay_->has_snapshot_ended()) return; // nobody awaits this ack
    server_.front->gate_at(0).post(look);
    found->wait(steady_now() + std::chrono::milliseconds(20));
  }
}

} // namespace troupe::jetstream
