#include "actors/jetstream/manager/manager_requests.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <utility>
#include <vector>

#include "actors/jetstream/api/stream_link.hpp"
#include "actors/jetstream/manager/ask_streams.hpp"
#include "actors/observe/logger.hpp"
#include "config/version.hpp"
#include "protocol/jetstream/advisory.hpp"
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

bool is_system_call(api_call call) { return call >= api_call::meta_leader_stepdown; }

std::vector<std::string> stream_names_of(const account_entry& of) {
  std::vector<std::string> names;
  names.reserve(of.streams.size());
  for (const auto& [name, stream] : of.streams)
    names.push_back(name);
  return names;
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
  if (asked == api_call::unknown || is_system_call(asked))
    return error_response(api_call::unknown, make_api_error(api_errc::bad_request));
  if (needs_cluster(asked)) return c.refuse(api_errc::cluster_required);
  if (const auto why = check_required_api_level(c.request->headers, config::jetstream_api_level))
    return c.refuse(*why);
  const auto at = catalog_.accounts.find(c.request->account->name());
  if (at == catalog_.accounts.end() || at->second.it != c.request->account
      || at->second.share.empty())
    return c.refuse(api_errc::not_enabled_for_account);
  c.of = &at->second;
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
  return error_response(c.what.call == api_call::account_info ? c.what.call : api_call::unknown,
                        make_api_error(api_errc::not_enabled_for_account));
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

void manager_requests::advise(const account_entry& of, const std::string& stream,
                              std::string_view event, const char* action) const {
  if (!of.it) return;
  parts_.front->advise(
      of.it, {advisory_subject(event, stream), "stream_action", [stream, action](json_writer& w) {
                w.member("stream", stream);
                w.member("action", action);
              }});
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
  if (there != nullptr) {
    std::string response = c.refuse(there->offline_error());
    report_streams(*parts_.system, {&there->actor, 1}, false,
                   [&](std::size_t, const observe::stream_snapshot& s) {
                     response = stream_create_response(s.info);
                   });
    return response;
  }
  const auto stream = supervisor_.reserve(*c.of, asked.config, false);
  const auto info = stream ? supervisor_.launch(*c.of, **stream) : stream.error();
  if (!info && info.error().code == errc::limit_exceeded)
    return c.refuse(api_errc::insufficient_resources);
  if (!info) return c.refuse(api_errc::stream_create, info.error().context);
  advise(*c.of, asked.config.name, "STREAM.CREATED", "create");
  return stream_create_response(**info);
}

std::string manager_requests::consumers_beyond(const account_entry& of,
                                               const stream_config& next) const {
  const auto& limits = next.consumer_limits;
  std::string names;
  if (limits == of.registry.find(next.name)->consumer_limits) return names;
  const auto exceeds = [](auto value, auto limit) {
    return limit > decltype(limit){} && value > limit;
  };
  const auto check = [&](std::size_t, const observe::stream_snapshot& stream) {
    for (const consumer_info& one : stream.consumers)
      if (exceeds(one.config.inactive_threshold, limits.inactive_threshold)
          || exceeds(one.config.max_ack_pending, limits.max_ack_pending))
        names.append(names.empty() ? "" : ", ").append(one.name);
  };
  report_streams(*parts_.system, {&of.streams.at(next.name).actor, 1}, true, check);
  return names;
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
  if (const std::string names = consumers_beyond(*c.of, asked.config); !names.empty())
    return c.refuse(api_errc::stream_update, "change to limits violates consumers: " + names);
  const auto info = supervisor_.update(*c.of, c.of->streams.at(asked.config.name), asked.config);
  if (!info && info.error().code == errc::limit_exceeded)
    return c.refuse(api_errc::insufficient_resources);
  if (!info) return c.refuse(api_errc::stream_update, info.error().context);
  advise(*c.of, asked.config.name, "STREAM.UPDATED", "modify");
  return stream_update_response(**info);
}

std::string manager_requests::remove(const call& c) {
  if (const auto why = check_empty_request(c.request->body)) return c.refuse(*why);
  const std::string name(c.what.stream);
  if (c.of->find(name) == nullptr) return c.refuse(api_errc::stream_not_found);
  if (auto ok = supervisor_.remove(*c.of, {name}); !ok)
    return c.refuse(api_errc::stream_delete, ok.error().context);
  advise(*c.of, name, "STREAM.DELETED", "delete");
  return success_response(c.what.call);
}

std::string manager_requests::list(const call& c) const {
  const bool only_names = c.what.call == api_call::stream_names;
  stream_list_request asked;
  stream_names_request asked_names;
  if (const auto why = only_names
                           ? read_request(c.request->body, catalog_.strictness(), asked_names)
                           : read_request(c.request->body, catalog_.strictness(), asked))
    return c.refuse(*why);
  if (only_names) asked = {asked_names.page, asked_names.subject};
  const std::vector<std::string> all =
      asked.subject.empty() ? stream_names_of(*c.of) : c.of->registry.names(asked.subject);
  api_page page;
  page.total = static_cast<std::int64_t>(all.size());
  page.offset = std::min(asked.page.offset, page.total);
  page.limit = only_names ? names_per_page : infos_per_page;
  const auto names = std::span(all).subspan(
      static_cast<std::size_t>(page.offset),
      static_cast<std::size_t>(std::min(page.limit, page.total - page.offset)));
  if (only_names) return stream_names_response(names, page);
  std::vector<stream_handle> actors;
  std::map<std::string, std::string> offline; // until they answer
  for (const std::string& name : names) {
    const stream_entry& stream = c.of->streams.at(name);
    offline[name] = stream.offline_reason();
    if (stream.actor) actors.push_back(stream.actor);
  }
  std::vector<stream_info> infos;
  report_streams(*parts_.system, actors, false,
                 [&](std::size_t, const observe::stream_snapshot& s) {
                   offline.erase(s.info.config.name);
                   infos.push_back(s.info);
                 });
  return stream_list_response(infos, page, offline);
}

std::string manager_requests::purge_account(const call& c) {
  if (c.what.account.find_first_of("\\/") != std::string_view::npos)
    return c.refuse(api_errc::stream_general_error, "account name can not contain path separators");
  if (const auto at = catalog_.accounts.find(c.what.account); at != catalog_.accounts.end()) {
    const std::vector<std::string> names = stream_names_of(at->second);
    log::info("Purge request for account {} (streams: {}, hasAccount: {})", at->first, names.size(),
              at->second.it != nullptr);
    if (auto ok = supervisor_.remove(at->second, names); !ok)
      return c.refuse(api_errc::stream_delete, ok.error().context);
    for (const std::string& name : names)
      advise(at->second, name, "STREAM.DELETED", "delete");
  }
  return R"({"type":")" + response_type(c.what.call) + R"(","initiated":true})";
}

} // namespace troupe::jetstream
