#include "actors/jetstream/backup/transfer.hpp"

#include <chrono>
#include <utility>

#include "actors/jetstream/backup/transfer_subjects.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "protocol/jetstream/advisory.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::chrono::seconds transfer_silence{5};
constexpr std::size_t most_inbox_bytes = std::size_t{32} << 20;

const routing::account_ptr& carrying_account(const transfer& of) {
  return of.is_detoured() ? of.front->identity().system_account : of.request->account;
}

std::string subject_to_client(const transfer& of, std::string chosen) {
  if (of.request->route.is_operator() && !chosen.starts_with(command_prefix))
    chosen.insert(0, command_prefix);
  return chosen;
}

} // namespace

node_bus transfer::open_bus() const {
  return {front, front->gate_of(request->producer), carrying_account(*this), *stopping,
          most_inbox_bytes};
}

std::string transfer::new_subject(std::string_view kind) const {
  if (request->route.is_operator())
    return std::string(is_detoured() ? detoured_transfer_prefix : direct_transfer_prefix)
           + nuid().next();
  return "$JS.SNAPSHOT." + std::string(kind) + '.' + stream + '.' + nuid().next();
}

result<bus_message> transfer::receive(blocking_bus& bus, bus_inbox& from) const {
  if (*stopping) return error{errc::unavailable, "JetStream is stopping"};
  auto next = bus.receive(from, transfer_silence);
  if (next || next.error().code != errc::io_failed) return next;
  return error{errc::not_found, "the transfer is stalled"};
}

void transfer::await_interest(node_bus& bus, const std::string& subject) const {
  bus.await_interest(subject_to_client(*this, subject), transfer_interest_timeout);
}

void transfer::publish(std::string subject, std::string reply, std::string headers,
                       std::string body) const {
  if (subject.empty()) return;
  front->gate_of(request->producer)
      .post([in = carrying_account(*this), is_private = request->route.is_operator(),
             subject = subject_to_client(*this, std::move(subject)), reply = std::move(reply),
             headers = std::move(headers), body = std::move(body)](api_gate& gate) {
        gate.client().publish(*in, {subject, reply, headers, body, is_private});
      });
}

void transfer::advise(std::string_view event, std::string_view type,
                      std::function<void(json_writer&)> members) const {
  // A stream that stores all subjects would drop a message of its own for each advisory.
  if (request->route.is_operator() && type != "stream_action") return;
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
