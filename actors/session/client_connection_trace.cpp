// Messages that ask for a trace: what the session says about those it publishes and gets.
#include <sodium.h>
#include "actors/routing/message_trace.hpp"
#include "actors/session/client_connection.hpp"
#include "actors/session/client_hub.hpp"
#include "protocol/client/encoder.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {

bool client_connection::begin_trace(const op& pub) {
  const auto header_bytes = static_cast<size_t>(pub.header_bytes);
  routing::trace_request asked = routing::read_trace_request(pub.payload.substr(0, header_bytes));
  if (!asked.wanted) return true;
  if (!asked.origin.empty()) {
    log_error("Message tracing disabled because of header \"Nats-Trace-Origin-Account\" with value="
              + go_quote(asked.origin));
    hides_trace_ = true;
    return !asked.only;
  }
  if (asked.external) {
    const routing::account::rules_ptr rules = client_.access.account().rules();
    if (rules->trace_dest.empty()) return true;
    const int sampling = rules->trace_sampling;
    if (sampling > 0 && sampling < 100 && randombytes_uniform(100) >= static_cast<uint32_t>(sampling)) {
      hides_trace_ = true;
      return true;
    }
    asked.destination = rules->trace_dest;
  }
  const std::string to = asked.destination;
  if (!is_valid_publish_subject(to)) {
    log_error("Destination " + go_quote(to) + " is not valid, won't be able to trace events");
    return !asked.only;
  }
  if (routing::is_reserved_destination(to, client_.access.account().is_system()) || !may_send_to(to)) {
    log_violation(to, "Publish Violation - Subject " + go_quote(to));
    send(err_line(err_text::publish_denied(to)));
    return false;
  }
  routing::message_trace::origin from;
  from.id = value(id());
  from.name = client_.report.name();
  from.account = client_.access.account().name();
  from.in = client_.access.shared_account();
  from.subject = pub.subject;
  from.message_bytes = pub.payload.size();
  trace_ = std::make_shared<routing::message_trace>(std::move(from), std::move(asked));
  return true;
}

void client_connection::trace_mapped(std::string_view to) {
  if (trace_) trace_->mapped(to);
}

void client_connection::trace_refused(std::string_view err) {
  if (trace_) trace_->refused(err);
}

/// Other servers would trace it: tells them not to.
bool client_connection::publish_untraced(routing::message m) {
  std::string payload = set_header(m.headers(), routing::trace_destination_header, routing::tracing_is_off);
  const auto header_bytes = static_cast<int32_t>(payload.size());
  m.payload = payload.append(m.payload.substr(m.headers().size()));
  m.header_bytes = header_bytes;
  m.owner = nullptr;
  return client_.access.shard().publish_parsed(m, &client_);
}

void client_connection::end_trace() {
  hides_trace_ = false;
  if (!trace_) return;
  client_.access.shard().end_trace(*trace_);
  trace_.reset();
}

bool client_connection::deliver_traced(routing::subscription& sub, const routing::message& m) {
  const auto fail = [&](std::string_view why) {
    trace_egress(sub, m, why);
    return false;
  };
  if (client_.is_open() && m.origin == this && !core_.echo()) return fail(routing::trace_text::no_echo);
  if (const std::string_view why = client_.refusal_of_traced(sub, m); !why.empty()) return fail(why);
  if (!m.trace->only()) {
    routing::message untraced = m;
    untraced.trace = nullptr;
    if (!deliver(sub, untraced)) return fail(routing::trace_text::closed);
  }
  trace_egress(sub, m, {});
  return true;
}

} // namespace troupe
