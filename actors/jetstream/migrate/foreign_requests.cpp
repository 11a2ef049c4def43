#include "actors/jetstream/migrate/foreign_requests.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <utility>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/migrate/migration_node.hpp"
#include "protocol/jetstream/client/api_query.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/jetstream/stream_requests.hpp"

namespace troupe::jetstream {
namespace {

/// A purge or the list of a large stream's consumers may take longer than most clients wait.
constexpr std::chrono::seconds forward_patience{15}, foreign_list_patience{3};

void refuse_without_foreign(const routed_request& r) {
  api_error why = make_api_error(api_errc::cluster_not_avail);
  why.description += ": nats-server does not answer, and `jetstream.migrate` is on";
  r.refuse(why);
}

} // namespace

bool foreign_requests::is_on() const { return node_.is_on(); }

void foreign_requests::ask(const routed_ptr& r, const std::string& subject, const std::string& body,
                           nanos patience, on_answer then, std::function<void()> otherwise) {
  if (!otherwise) otherwise = [r] { refuse_without_foreign(*r); };
  // This cluster's own gates would take the call, and give no answer.
  if (!node_.reaches_origin()) return otherwise();
  // The client's server may have `migrate` off.
  if (request_scope::of(r->request->headers))
    return r->refuse(forbidden_error(std::string(routing::scope_slot::migration_text)));
  const api_identity& self = r->front.identity();
  const std::string headers =
      foreign_call_headers(r->account(), self.server_name, context_.cluster(), r->request->headers);
  using answer = std::optional<routing::internal_message>;
  const auto back = [defer = context_.defer, alive = std::weak_ptr(alive_), then = std::move(then),
                     otherwise](const answer& m) {
    if (alive.expired()) return;
    defer([alive, then, otherwise, m] {
      if (alive.expired()) return;
      if (m && !m->body().empty()) then(*m);
      else otherwise();
    });
  };
  if (!r->front.gate_at(0).client().request(self.system_account, {subject, {}, headers, body},
                                            patience, [back](const routing::internal_message* m) {
                                              back(m != nullptr ? answer(*m) : std::nullopt);
                                            }))
    otherwise();
}

void foreign_requests::serve(const routed_ptr& r, const std::function<void()>& here) {
  // The session store of MQTT is never nats-server's, and reads only what has moved.
  if (r->what.stream.starts_with("$MQTT_")) return here();
  const auto take_own = [this, r, here] {
    if (!router_.find(r->account(), r->what.stream)) return false;
    if (r->what.call == api_call::stream_delete) remove_both(r, here);
    else here();
    return true;
  };
  if (take_own()) return;
  // An older catalog may lack a stream that has moved.
  router_.ask_leader(r, barrier_call{}, true, [this, r, take_own](const call_reply&) {
    const auto attempt = [this, r, take_own] {
      if (take_own()) return true;
      if (node_.desk().is_held(r->account(), r->what.stream)) return false;
      forward(r);
      return true;
    };
    router_.await(r, attempt, [r] { r->refuse(api_errc::cluster_not_avail); });
  });
}

void foreign_requests::forward(const routed_ptr& r) {
  const bool only_reads = api_queue::is_info(r->what.call) || r->what.call == api_call::message_get;
  const std::shared_ptr<void> change =
      only_reads ? nullptr : node_.desk().begin_change(r->account(), std::string(r->what.stream));
  // nats-server counts and audits the call.
  ask(r, r->request->subject, r->request->body, forward_patience,
      [r, change](const routing::internal_message& m) {
        const auto header_bytes =
            m.header_bytes > 0 ? static_cast<std::int32_t>(m.header_bytes) : -1;
        r->front.gate_of(r->request->producer)
            .post([request = r->request, payload = m.payload, header_bytes](api_gate& gate) {
              gate.send_answer(*request, payload, header_bytes);
            });
      });
}

/// Otherwise the next call would find the old stream at nats-server.
void foreign_requests::remove_both(const routed_ptr& r, const std::function<void()>& here) {
  ask(r, r->request->subject, r->request->body, foreign_list_patience,
      [r, here](const routing::internal_message& m) {
        const auto done = api_response(m.body()).outcome();
        if (done || done.error().code == errc::not_found) here();
        else r->respond(std::string(m.body()));
      });
}

struct foreign_requests::name_list {
  std::string subject;
  std::function<void(std::vector<std::string>)> then;
  api_pager pager{};
  std::vector<std::string> found{};
};

void foreign_requests::names(const routed_ptr& r, const std::string& subject,
                             std::function<void(std::vector<std::string>)> then) {
  ask_page(r, std::make_shared<name_list>(name_list{subject, std::move(then)}));
}

void foreign_requests::ask_page(const routed_ptr& r, const std::shared_ptr<name_list>& list) {
  const api_query query = stream_names_query(list->pager.offset(), list->subject);
  ask(r, query.subject(), query.body, foreign_list_patience,
      [this, r, list](const routing::internal_message& m) {
        const api_response page(m.body());
        const auto entries = list->pager.take(page);
        if (!entries) return refuse_without_foreign(*r);
        for (const json_value name : *entries)
          list->found.emplace_back(name.text());
        if (list->pager.is_done()) list->then(std::move(list->found));
        else ask_page(r, list);
      });
}

void foreign_requests::infos(const routed_ptr& r, const std::vector<std::string>& names,
                             std::function<void(stream_infos)> then) {
  if (names.empty()) return then({});
  const auto all = std::make_shared<stream_infos>();
  const auto add = [all, wanted = names.size(), then = std::move(then)](const std::string& name,
                                                                        std::string_view info) {
    all->emplace(name, api_response(info).is_ok() ? info : "");
    if (all->size() == wanted) then(std::move(*all));
  };
  for (const std::string& name : names)
    ask(
        r, stream_info_query(name).subject(), {}, foreign_list_patience,
        [add, name](const routing::internal_message& m) { add(name, m.body()); },
        [add, name] { add(name, {}); });
}

} // namespace troupe::jetstream
