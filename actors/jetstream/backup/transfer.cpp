#include "actors/jetstream/backup/transfer.hpp"

#include <chrono>
#include <utility>

#include "actors/reactor/cluster_clock.hpp"
#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds transfer_silence{5}, transfer_interest_timeout{2};
constexpr std::size_t most_inbox_bytes = std::size_t{32} << 20;

} // namespace

node_bus transfer::open_bus() const {
  return {front, front->gate_of(request->producer), request->account, *stopping, most_inbox_bytes};
}

std::string transfer::new_subject(std::string_view kind) const {
  return "$JS.SNAPSHOT." + std::string(kind) + '.' + stream + '.' + nuid().next();
}

result<bus_message> transfer::receive(blocking_bus& bus, bus_inbox& from) const {
  if (*stopping) return error{errc::unavailable, "JetStream is stopping"};
  auto next = bus.receive(from, transfer_silence);
  if (next || next.error().code != errc::io_failed) return next;
  return error{errc::not_found, "the transfer is stalled"};
}

void transfer::await_interest(node_bus& bus, const std::string& subject) const {
  bus.await_interest(subject, transfer_interest_timeout);
}

void transfer::publish(std::string subject, std::string reply, std::string headers,
                       std::string body) const {
  if (subject.empty()) return;
  front->gate_of(request->producer)
      .post([in = request->account, subject = std::move(subject), reply = std::move(reply),
             headers = std::move(headers), body = std::move(body)](api_gate& gate) {
        gate.client().publish(*in, {subject, reply, headers, body});
      });
}

void transfer::advise(std::string_view event, std::string_view type,
                      std::function<void(json_writer&)> members) const {
  const auto all = [name = stream, members = std::move(members)](json_writer& w) {
    w.member("stream", name);
    members(w);
  };
  front->advise(request->account, {advisory_subject(event, stream), type, all, request->producer,
                                   request->route.requester});
}

void transfer::advise_end(std::string_view event, std::string_view type,
                          std::function<void(json_writer&)> members) const {
  advise(event, type, [from = start, members = std::move(members)](json_writer& w) {
    w.member("start", to_text(api_time::at(from)));
    w.member("end", to_text(api_time::at(cluster_time())));
    members(w);
  });
}

} // namespace troupe::jetstream
