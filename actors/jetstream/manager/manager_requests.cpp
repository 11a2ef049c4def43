#include "actors/jetstream/manager/manager_requests.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <utility>
#include <vector>

#include "actors/jetstream/api/common_answers.hpp"
#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/jetstream/request_body.hpp"
#include "protocol/jetstream/stream_requests.hpp"

namespace troupe::jetstream {
namespace {

bool needs_cluster(api_call call) {
  using enum api_call;
  return call == stream_peer_remove || call == stream_peer_evacuate || call == stream_cancel_move
         || call == stream_leader_stepdown || call == consumer_leader_stepdown
         || call == consumer_peer_remove || call == consumer_peer_evacuate;
}

} // namespace

void manager_requests::serve(const api_request_ptr& request) {
  call c{request, parse_api_subject(request->subject)};
  std::optional<std::string> response;
  try {
    response = answer(c);
  } catch (const std::exception& e) {
    log::error("JetStream API request of account {} failed: {}", request->account->name(),
               e.what());
    response = c.refuse(api_errc::stream_general_error, e.what());
  }
  parts_.front->queue().leave(c.what.call, *request);
  if (response) parts_.front->respond(request, std::move(*response));
}

std::optional<std::string> manager_requests::answer(call& c) {
  const api_call asked = c.what.call;
  if (c.request->account->is_system()) return answer_system(c);
  if (needs_cluster(asked) && c.request->route.purpose <= request_purpose::alone)
    return c.refuse(api_errc::cluster_required);
  const auto at = catalog_.accounts.find(c.request->account->name());
  const bool has_jetstream = at != catalog_.accounts.end() && at->second.it == c.request->account
                             && !at->second.share.empty();
  if (auto response = refuse_caller(asked, c.request->headers, has_jetstream)) return response;
  c.of = &at->second;
  const request_purpose purpose = c.request->route.purpose;
  if (purpose == request_purpose::migration && asked != api_call::stream_restore)
    return c.refuse(api_errc::bad_request);
  if (purpose > request_purpose::alone && purpose != request_purpose::migration)
    return answer_routed(c);
  if (is_served_by_stream(asked)) return pass_to_stream(c);
  switch (asked) {
  case api_call::account_info:
    return account_info_response(catalog_.info_of(*c.of));
  case api_call::stream_create:
    return create(c);
  case api_call::stream_update:
    return update(c);
  case api_call::stream_delete:
    return remove(c);
  case api_call::stream_names:
  case api_call::stream_list:
    return list(c);
  case api_call::stream_snapshot:
    if (const auto why = backups_.snapshot(c.request, *c.of, c.what.stream)) return c.refuse(*why);
    return std::nullopt;
  case api_call::stream_restore:
    if (const auto why = backups_.restore(c.request, *c.of, c.what.stream)) return c.refuse(*why);
    return std::nullopt;
  default:
    return c.refuse(api_errc::bad_request);
  }
}

std::string manager_requests::answer_system(const call& c) {
  if (c.what.call == api_call::account_purge) return purge_account(c);
  if (is_system_call(c.what.call)) return c.refuse(api_errc::cluster_required);
  return refuse_system_account(c.what.call);
}

std::optional<std::string> manager_requests::answer_routed(const call& c) const {
  const request_route& route = c.request->route;
  const stream_entry* stream = c.of->find(c.what.stream);
  if (stream != nullptr && !stream->actor) {
    // Replicas of a later release may be electing a leader.
    const bool may_have_leader = stream->is_unsupported && stream->meta.group != 0
                                 && route.purpose != request_purpose::last_resort;
    if (may_have_leader && parts_.front->route_again(c.what.call, c.request)) return std::nullopt;
    return c.refuse(stream->offline_error());
  }
  if (route.purpose == request_purpose::last_resort) {
    if (stream == nullptr || c.what.call != api_call::stream_info)
      return c.refuse(api_errc::cluster_not_avail);
    return describe(c, *stream, [](const stream_info& info) { return stream_info_response(info); });
  }
  if (stream != nullptr && stream->link->is_attached()
      && (stream->meta.group != 0 ? stream->link->version() : stream->meta.version)
             >= route.version)
    return describe(c, *stream,
                    route.purpose == request_purpose::created ? stream_create_response
                                                              : stream_update_response);
  if (parts_.front->route_again(c.what.call, c.request)) return std::nullopt;
  return c.refuse(api_errc::cluster_not_avail);
}

std::string manager_requests::describe(const call& c, const stream_entry& stream,
                                       std::string (*response_of)(const stream_info&)) const {
  std::string response = c.refuse(stream.offline_error());
  report_streams(
      *parts_.system, {&stream.actor, 1}, {false},
      [&](std::size_t, const observe::stream_snapshot& s) { response = response_of(s.info); });
  return response;
}

std::optional<std::string> manager_requests::pass_to_stream(const call& c) const {
  if (const stream_entry* stream = c.of->find(c.what.stream)) {
    if (!stream->actor || !stream->link->is_attached()) return c.refuse(stream->offline_error());
    // It has started since the gate saw the request.
    stream->link->gate().post([request = c.request](api_gate& gate) { gate.dispatch(request); });
    return std::nullopt;
  }
  if (auto why = check_request_body(c.what, c.request->body, catalog_.strictness()))
    return c.refuse(*why);
  return c.refuse(api_errc::stream_not_found);
}

std::string manager_requests::create(const call& c) {
  stream_config_request asked;
  if (auto why = read_request(c.request->body, catalog_.strictness(), asked)) return c.refuse(*why);
  const jetstream_limits* limits = limits_for(c.of->share, asked.config.num_replicas);
  if (limits == nullptr) return c.refuse(api_errc::no_limits);
  const stream_entry* there = c.of->find(c.what.stream);
  if (there != nullptr && !there->actor) return c.refuse(there->offline_error());
  bool exists = false;
  if (const auto why = c.of->registry.check_create(c.what.stream, asked.config, asked.pedantic,
                                                   catalog_.rules_for(*limits), exists))
    return c.refuse(*why);
  if (there != nullptr) return describe(c, *there, stream_create_response);
  const auto stream = supervisor_.reserve(*c.of, asked.config, false);
  const auto info = stream ? supervisor_.launch(*c.of, **stream) : stream.error();
  if (!info && info.error().code == errc::limit_exceeded)
    return c.refuse(api_errc::insufficient_resources);
  if (!info) return c.refuse(api_errc::stream_create, info.error().context);
  parts_.front->advise_action(c.of->it, asked.config.name, stream_action::create);
  return stream_create_response(**info);
}

std::string manager_requests::update(const call& c) {
  stream_config_request asked;
  if (auto why = read_request(c.request->body, catalog_.strictness(), asked)) return c.refuse(*why);
  const jetstream_limits* limits = limits_for(c.of->share, asked.config.num_replicas);
  if (limits == nullptr) return c.refuse(api_errc::no_limits);
  stream_entry* stream = c.of->find(c.what.stream);
  if (stream != nullptr && !stream->actor) return c.refuse(stream->offline_error());
  if (const auto why = c.of->registry.check_update(c.what.stream, asked.config, asked.pedantic,
                                                   catalog_.rules_for(*limits)))
    return c.refuse(*why);
  stream = &c.of->streams.at(asked.config.name);
  if (asked.config.consumer_limits != c.of->registry.find(asked.config.name)->consumer_limits)
    if (const auto names = supervisor_.consumers_beyond(stream->actor, asked.config);
        !names.empty())
      return c.refuse(consumers_beyond_error(names));
  const auto info = supervisor_.update(*c.of, *stream, stream->meta, asked.config);
  if (!info && info.error().code == errc::limit_exceeded)
    return c.refuse(api_errc::insufficient_resources);
  if (!info) return c.refuse(api_errc::stream_update, info.error().context);
  parts_.front->advise_action(c.of->it, asked.config.name, stream_action::modify);
  return stream_update_response(**info);
}

std::string manager_requests::remove(const call& c) {
  if (const auto why = check_empty_request(c.request->body)) return c.refuse(*why);
  const std::string name(c.what.stream);
  if (c.of->find(name) == nullptr) return c.refuse(api_errc::stream_not_found);
  if (auto ok = supervisor_.remove(*c.of, {name}); !ok)
    return c.refuse(api_errc::stream_delete, ok.error().context);
  parts_.front->advise_action(c.of->it, name, stream_action::remove);
  return success_response(c.what.call);
}

std::string manager_requests::list(const call& c) const {
  stream_list_request asked;
  if (auto why = read_list_request(c.what.call, c.request->body, catalog_.strictness(), asked))
    return c.refuse(*why);
  const std::vector<std::string> all =
      asked.subject.empty() ? names_of(c.of->streams) : c.of->registry.names(asked.subject);
  api_page page;
  const auto names = page_of(all, c.what.call, asked, c.of->registry, page);
  if (c.what.call == api_call::stream_names) return stream_names_response(names, page);
  std::vector<stream_handle> actors;
  std::map<std::string, std::string> offline; // until they answer
  for (const std::string& name : names) {
    const stream_entry& stream = c.of->streams.at(name);
    offline[name] = stream.offline_reason();
    if (stream.actor) actors.push_back(stream.actor);
  }
  std::vector<stream_info> infos;
  report_streams(*parts_.system, actors, {false},
                 [&](std::size_t, const observe::stream_snapshot& s) {
                   offline.erase(s.info.config.name);
                   infos.push_back(s.info);
                 });
  return stream_list_response(infos, page, offline);
}

std::string manager_requests::purge_account(const call& c) {
  if (const auto why = check_account_purge(c.what)) return c.refuse(*why);
  if (const auto at = catalog_.accounts.find(c.what.account); at != catalog_.accounts.end()) {
    const std::vector<std::string> names = names_of(at->second.streams);
    log::info("Purge request for account {} (streams: {}, hasAccount: {})", at->first, names.size(),
              at->second.it != nullptr);
    if (auto ok = supervisor_.remove(at->second, names); !ok)
      return c.refuse(api_errc::stream_delete, ok.error().context);
    for (const std::string& name : names)
      parts_.front->advise_action(at->second.it, name, stream_action::remove);
  }
  return account_purge_response();
}

} // namespace troupe::jetstream
