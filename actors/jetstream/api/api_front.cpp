#include "actors/jetstream/api/api_front.hpp"

#include <array>
#include <chrono>
#include <future>
#include <utility>

#include "actors/observe/logger.hpp"
#include "actors/reactor/machine_port.hpp"
#include "protocol/jetstream/advisory.hpp"
#include "protocol/raft/names.hpp"

namespace troupe::jetstream {

api_front::api_front(driver_pool& drivers, client_id id, api_identity identity,
                     const config::jetstream_options& options)
    : identity_(std::move(identity)), queue_(options), size_factor_(options.request_size_factor),
      awaited_(random_seed()) {
  for (std::size_t r = 0; r < drivers.size(); ++r)
    gates_.push_back(
        std::make_unique<api_gate>(*this, drivers.at(static_cast<reactor_index>(r)), id));
}

void api_front::at_all_gates(node_phase phase, const std::function<void(api_gate&)>& task) {
  if (phase == node_phase::starting) {
    for (const auto& gate : gates_) {
      gate->home().enter();
      task(*gate);
      reactor::leave();
    }
    return;
  }
  // The future becomes ready when the last holder drops the promise.
  auto token = std::make_shared<std::promise<void>>();
  const std::future<void> released = token->get_future();
  post_to_all_gates(task, token);
  const std::weak_ptr<void> held = std::exchange(token, nullptr);
  yield_until([&held] { return held.expired(); });
  constexpr std::chrono::seconds patience{30};
  if (released.wait_for(patience) != std::future_status::ready)
    log::error("JetStream: a reactor has not answered for {} s", patience.count());
}

void api_front::post_to_all_gates(const std::function<void(api_gate&)>& task,
                                  const std::shared_ptr<void>& token) {
  for (const auto& gate : gates_)
    gate->post([task, held = token](api_gate& here) mutable {
      here.hold_until_turn_end(std::move(held));
      task(here);
    });
}

api_gate& api_front::gate_of(const routing::producer_ref& publisher) const {
  return *gates_[publisher.reactor % gates_.size()];
}

api_gate& api_front::gate_of(const std::string& account, std::string_view stream) const {
  return *gates_[value(raft::lane_of(account, stream)) % gates_.size()];
}

bool api_front::submit(api_call call, const api_request_ptr& request) {
  const request_route& route = request->route;
  // The node that was chosen for a restore makes its reservation.
  const bool needs_ticket =
      call == api_call::stream_restore && route.deadline.count() != 0 && !route.restore;
  if (to_router_ && (route.purpose == request_purpose::as_asked || needs_ticket))
    return route_again(call, request);
  if (!queue_.enter(call, *request)) return false;
  to_manager_(request);
  return true;
}

bool api_front::route_again(api_call call, const api_request_ptr& request) {
  if (!queue_.enter(call, *request)) return false;
  to_router_(request);
  return true;
}

void api_front::respond(const api_request_ptr& request, std::string response) const {
  gate_of(request->producer).post([request, text = std::move(response)](api_gate& gate) {
    gate.record(request, text);
    gate.send_answer(*request, text);
  });
}

void api_front::advise(const routing::account_ptr& in, api_advisory advisory) const {
  api_gate& gate = gate_of(advisory.client.value_or(routing::producer_ref{}));
  gate.post([in, advisory = std::move(advisory)](api_gate& here) { here.publish(*in, advisory); });
}

void api_front::advise_action(const routing::account_ptr& in, const std::string& stream,
                              stream_action action) const {
  static constexpr std::array events{"STREAM.CREATED", "STREAM.UPDATED", "STREAM.DELETED"};
  static constexpr std::array actions{"create", "modify", "delete"};
  if (!in) return;
  const auto n = static_cast<std::size_t>(action);
  advise(in, {advisory_subject(events.at(n), stream), "stream_action", [stream, n](json_writer& w) {
                w.member("stream", stream);
                w.member("action", actions.at(n));
              }});
}

void api_front::advise_out_of_space(const std::string& stream) const {
  if (!identity_.system_account) return;
  const auto members = [server = identity_, stream](json_writer& w) {
    w.member("server", server.server_name);
    w.member("server_id", server.server_id);
    w.member("stream", stream);
    w.member("cluster", server.cluster);
  };
  advise(identity_.system_account,
         {advisory_subject("SERVER.OUT_OF_STORAGE"), "server_out_of_space", members});
}

} // namespace troupe::jetstream
