#include "actors/jetstream/migrate/thread_port.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "actors/observe/units.hpp"
#include "actors/reactor/machine_port.hpp"

namespace troupe::jetstream {
namespace {

constexpr nanos port_step = std::chrono::milliseconds(50);
constexpr std::size_t most_port_bytes = std::size_t{128} << 20;

error silence_of(nanos patience) {
  return {errc::io_failed, "no answer within " + observe::format_span(patience)};
}

} // namespace

struct thread_port::waiter {
  std::mutex mutex; // also of the members of derived classes
  std::condition_variable changed;
};

struct thread_port::inbox : waiter {
  /// Beyond the bound it drops; the receiver then meets a gap or silence.
  void add(const routing::internal_message& m) {
    const std::lock_guard lock(mutex);
    if (bytes > most_port_bytes) return;
    bytes += weight(messages.emplace_back(
        bus_message{m.subject, m.reply, std::string(m.headers()), std::string(m.body())}));
    changed.notify_one();
  }
  static std::size_t weight(const bus_message& m) {
    return sizeof m + m.subject.size() + m.reply.size() + m.headers.size() + m.body.size();
  }

  std::deque<bus_message> messages;
  std::size_t bytes = 0;
  std::uint64_t subscription = 0; // only the reactor writes it
};

bool thread_port::await(waiter& on, nanos patience, const std::function<bool()>& is_done) {
  for (const nanos until = steady_now() + patience;;) {
    if (tick_) tick_();
    const nanos left = until - steady_now();
    std::unique_lock lock(on.mutex);
    if (left <= nanos{} || stopping_) return is_done();
    if (on.changed.wait_for(lock, std::min(left, port_step), is_done)) return true;
  }
}

std::vector<result<std::string>> thread_port::ask_all(std::vector<bus_request> requests,
                                                      nanos patience) {
  struct answers : waiter {
    void set(std::size_t n, result<std::string> outcome) {
      const std::lock_guard lock(mutex);
      if (n < all.size()) all[n] = std::move(outcome);
      if (--left == 0) changed.notify_one();
    }
    std::vector<result<std::string>> all;
    std::size_t left = 0;
  };
  const auto state = std::make_shared<answers>();
  state->all.assign(requests.size(), silence_of(patience));
  state->left = requests.size();
  front_->gate_at(0).post([state, patience, requests = std::move(requests)](api_gate& gate) {
    for (std::size_t n = 0; n < requests.size(); ++n) {
      const bus_request& one = requests[n];
      const auto take = [state, n, patience](const routing::internal_message* m) {
        if (m == nullptr) state->set(n, silence_of(patience));
        else if (m->body().empty()) state->set(n, error{errc::unavailable, "no responders"});
        else state->set(n, std::string(m->body()));
      };
      if (!gate.client().request(one.in, {one.subject, {}, one.headers, one.body, true}, patience,
                                 take))
        state->set(n, error{errc::unavailable, "no responders"});
    }
  });
  await(*state, patience, [&] { return state->left == 0; });
  const std::lock_guard lock(state->mutex);
  return std::exchange(state->all, {});
}

result<std::string> thread_port::ask(bus_request request, nanos patience) {
  std::vector<bus_request> one;
  one.push_back(std::move(request));
  return std::move(ask_all(std::move(one), patience).front());
}

result<std::string> thread_port::call(bus_request request, request_route route, nanos patience) {
  const std::string reply = "_INBOX." + nuid().next();
  const inbox_ptr answers = listen(request.in, reply);
  auto asked = std::make_shared<const api_request>(api_request{std::move(request.in),
                                                               std::move(request.subject),
                                                               reply,
                                                               std::move(request.headers),
                                                               std::move(request.body),
                                                               {},
                                                               std::move(route)});
  // Through the listener, and so behind its subscription.
  routing::run_on(listener_, [front = front_, asked](routing::internal_client&) {
    const api_call what = parse_api_subject(asked->subject).call;
    if (!front->route_again(what, asked))
      front->respond(asked, error_response(what, make_api_error(api_errc::cluster_not_avail)));
  });
  auto answer = receive(*answers, patience);
  if (!answer) return silence_of(patience);
  return std::move(answer->body);
}

void thread_port::send(bus_request message) const {
  front_->gate_at(0).post([m = std::move(message)](api_gate& gate) {
    gate.client().publish(*m.in, {m.subject, {}, m.headers, m.body, true});
  });
}

void thread_port::answer(routing::account_ptr in, std::string reply, std::string body) const {
  if (reply.empty()) return;
  routing::run_on(listener_, [in = std::move(in), reply = std::move(reply),
                              body = std::move(body)](routing::internal_client& client) {
    client.publish(*in, {reply, {}, {}, body});
  });
}

thread_port::inbox_ptr thread_port::listen(routing::account_ptr in, std::string subject) {
  const auto box = std::make_shared<inbox>();
  routing::run_on(listener_, [box, in = std::move(in),
                              subject = std::move(subject)](routing::internal_client& client) {
    const std::lock_guard lock(box->mutex);
    box->subscription = client.subscribe_private(
        in, subject, {}, [box](const routing::internal_message& m) { box->add(m); });
    box->changed.notify_one();
  });
  await(*box, std::chrono::seconds(5), [&] { return box->subscription != 0; });
  return {box.get(), [box, listener = listener_](inbox*) {
            routing::run_on(listener, [box](routing::internal_client& client) {
              client.unsubscribe(box->subscription);
            });
          }};
}

std::optional<bus_message> thread_port::receive(inbox& from, nanos patience) {
  if (!await(from, patience, [&] { return !from.messages.empty(); })) return std::nullopt;
  const std::lock_guard lock(from.mutex);
  bus_message next = std::move(from.messages.front());
  from.messages.pop_front();
  from.bytes -= inbox::weight(next);
  return next;
}

void thread_port::pause(nanos span) {
  waiter never_woken;
  await(never_woken, span, [] { return false; });
}

} // namespace troupe::jetstream
