#include "actors/jetstream/api/node_bus.hpp"

#include <caf/actor_cast.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include "actors/jetstream/stream/cluster_subjects.hpp"

namespace troupe::jetstream {
namespace {

bus_message copy_for_inbox(const routing::internal_message& m) {
  return {m.subject, m.reply, std::string(m.headers()), std::string(m.body())};
}

} // namespace

node_bus::node_bus(std::shared_ptr<api_front> front, routing::internal_handle listener,
                   const std::atomic<bool>& stopping)
    : front_(std::move(front)), gate_(front_->gate_at(0)), listener_(std::move(listener)),
      account_(identity().system_account), stopping_(stopping) {}

node_bus::node_bus(std::shared_ptr<api_front> front, api_gate& gate, routing::account_ptr in,
                   const std::atomic<bool>& stopping, std::size_t inbox_bytes)
    : front_(std::move(front)), gate_(gate),
      listener_(caf::actor_cast<routing::internal_handle>(gate.client().ctrl())),
      account_(std::move(in)), stopping_(stopping), inbox_bytes_(inbox_bytes) {}

result<void> node_bus::wait(const bus_inbox& on, nanos until) {
  if (stopping_) return error{errc::unavailable, "JetStream is stopping"};
  on.wait(until);
  return {};
}

std::vector<node_bus::inbox_ptr> node_bus::request_all(std::vector<bus_request> requests,
                                                       nanos timeout) const {
  std::vector<inbox_ptr> boxes(requests.size());
  std::ranges::generate(boxes, [] { return std::make_shared<bus_inbox>(); });
  gate_.post([boxes, timeout, requests = std::move(requests)](api_gate& gate) {
    for (std::size_t n = 0; n < requests.size(); ++n) {
      const bus_request& one = requests[n];
      const auto take = [box = boxes[n]](const routing::internal_message* m) {
        if (m != nullptr) box->add(copy_for_inbox(*m));
      };
      if (!gate.client().request(one.in, {one.subject, {}, one.headers, one.body, true}, timeout,
                                 take))
        boxes[n]->add({.headers = std::string(no_responders_status)});
    }
  });
  return boxes;
}

node_bus::inbox_ptr node_bus::request(bus_message message, nanos timeout) {
  return request_all({{account_, message.subject, message.headers, std::move(message.body)}},
                     timeout)
      .front();
}

std::vector<result<std::string>> node_bus::ask_all(std::vector<bus_request> requests,
                                                   nanos timeout) {
  const nanos until = steady_now() + timeout;
  std::vector<result<std::string>> bodies;
  for (const inbox_ptr& box : request_all(std::move(requests), timeout)) {
    auto got = receive(*box, std::max(until - steady_now(), nanos{}));
    if (!got) bodies.emplace_back(silence_of(timeout));
    else if (got->body.empty()) bodies.emplace_back(error{errc::unavailable, "no responders"});
    else bodies.emplace_back(std::move(got->body));
  }
  return bodies;
}

result<std::string> node_bus::ask(bus_request request, nanos timeout) {
  std::vector<bus_request> one;
  one.push_back(std::move(request));
  return std::move(ask_all(std::move(one), timeout).front());
}

std::vector<result<std::string>>
node_bus::ask_privately(std::string_view prefix, std::vector<bus_request> requests, nanos timeout) {
  std::vector<result<std::string>> bodies(requests.size(), silence_of(timeout));
  if (requests.empty()) return bodies;
  const std::string stem = std::string(prefix) + nuid().next() + '.';
  const inbox_ptr box = listen(requests.front().in, stem + '*');
  gate_.post([box, stem, requests = std::move(requests)](api_gate& gate) {
    for (std::size_t n = 0; n < requests.size(); ++n) {
      const bus_request& one = requests[n];
      const std::string reply = stem + std::to_string(n);
      if (!gate.client().publish(*one.in, {one.subject, reply, one.headers, one.body, true}))
        box->add({.subject = reply});
    }
  });
  const nanos until = steady_now() + timeout;
  for (std::size_t left = bodies.size(); left > 0 && steady_now() < until;) {
    auto got = receive(*box, until - steady_now());
    if (!got) break;
    std::size_t n = SIZE_MAX;
    const std::string_view number = std::string_view(got->subject).substr(stem.size());
    std::from_chars(number.data(), number.data() + number.size(), n);
    if (n >= bodies.size() || bodies[n] || bodies[n].error().code != errc::io_failed) continue;
    if (got->body.empty()) bodies[n] = error{errc::unavailable, "no responders"};
    else bodies[n] = std::move(got->body);
    --left;
  }
  return bodies;
}

result<std::string> node_bus::call(bus_request request, request_route route, nanos timeout) {
  const std::string reply = std::string(answer_prefix) + nuid().next();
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
  auto answer = receive(*answers, timeout);
  if (!answer) return silence_of(timeout);
  return std::move(answer->body);
}

void node_bus::publish(routing::account_ptr in, bus_message message) const {
  gate_.post([in = std::move(in), m = std::move(message)](api_gate& gate) {
    gate.client().publish(*in, {m.subject, m.reply, m.headers, m.body, true});
  });
}

void node_bus::send(bus_request message) const {
  publish(std::move(message.in),
          {std::move(message.subject), {}, std::move(message.headers), std::move(message.body)});
}

void node_bus::answer(routing::account_ptr in, std::string reply, std::string body) const {
  if (reply.empty()) return;
  routing::run_on(listener_, [in = std::move(in), reply = std::move(reply),
                              body = std::move(body)](routing::internal_client& client) {
    client.publish(*in, {reply, {}, {}, body});
  });
}

node_bus::inbox_ptr node_bus::listen(routing::account_ptr in, std::string subject) {
  const auto box = std::make_shared<bus_inbox>(inbox_bytes_), done = std::make_shared<bus_inbox>();
  const auto number = std::make_shared<std::uint64_t>(); // only for the reactor
  routing::run_on(listener_, [box, done, number, in = std::move(in),
                              subject = std::move(subject)](routing::internal_client& client) {
    *number = client.subscribe_private(in, subject, {}, [box](const routing::internal_message& m) {
      box->add(copy_for_inbox(m));
    });
    done->add({});
  });
  if (receive(*done, std::chrono::seconds(5)))
    front_->at_all_gates(node_phase::running, [](api_gate&) {});
  return {box.get(), [box, number, listener = listener_](bus_inbox*) {
            routing::run_on(listener, [number](routing::internal_client& client) {
              client.unsubscribe(*number);
            });
          }};
}

void node_bus::await_interest(const std::string& subject, nanos timeout) {
  const auto seen = std::make_shared<bus_inbox>();
  const auto watch = std::make_shared<std::uint64_t>(); // only for the reactor
  gate_.post([seen, watch, in = account_, subject](api_gate& gate) {
    const auto tell = [seen](bool is_present) {
      if (is_present) seen->add({});
    };
    *watch = in->shard(gate.home().index()).core().register_notification(subject, {}, tell);
  });
  static_cast<void>(receive(*seen, timeout));
  gate_.post([watch, in = account_](api_gate& gate) {
    in->shard(gate.home().index()).core().clear_notification(*watch);
  });
}

} // namespace troupe::jetstream
