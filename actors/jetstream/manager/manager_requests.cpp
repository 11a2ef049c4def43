#include "actors/jetstream/manager/manager_requests.hpp"

#include <exception>
#include <utility>
#include <vector>

#include "actors/jetstream/api/common_answers.hpp"
#include "actors/jetstream/api/stream_link.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/confinement.hpp"
#include "protocol/jetstream/move_report.hpp"
#include "protocol/jetstream/request_body.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/jetstream/stream_requests.hpp"

namespace troupe::jetstream {
namespace {

bool needs_cluster(api_call call) {
  using enum api_call;
  return call == stream_peer_remove || call == stream_peer_evacuate || call == stream_cancel_move
         || call == stream_leader_stepdown || call == consumer_leader_stepdown
         || call == consumer_peer_remove || call == consumer_peer_evacuate;
}

/// Only a leader lists subjects and deleted messages, and reports moves.
bool needs_leader(api_call call, const api_request& request) {
  stream_info_request asked;
  return call != api_call::stream_info || read_request(request.body, unknown_fields::ignored, asked)
         || asked.deleted_details || !asked.subjects_filter.empty()
         || find_header(request.headers, moves_header);
}

} // namespace

// Turns.

template <class F>
auto manager_requests::guarded(const call_ptr& c, F work) {
  return [this, c, work = std::move(work)](const auto&... results) {
    try {
      work(results...);
    } catch (const std::exception& e) {
      log::error("JetStream API request of account {} failed: {}", c->account(), e.what());
      refuse(c, make_api_error(api_errc::stream_general_error, e.what()));
    }
  };
}

void manager_requests::take(const api_request_ptr& request) {
  const auto c =
      std::make_shared<call>(call{request, parse_api_subject(request->subject), joinings_});
  if (is_stopped_) return give_back(c);
  std::deque<call_ptr>& lane = lanes_[c->account()];
  lane.push_back(c);
  if (lane.size() == 1) to_manager_({c->account()});
}

void manager_requests::on_turn(const account_turn& turn) {
  const call_ptr c = lanes_.at(turn.account).front();
  c->holds_lane = !c->is_routed();
  if (!c->holds_lane) advance_lane(turn.account);
  // A restore is checked against the streams here, of which a deleted one may still be going.
  const bool is_for_stream = c->is_routed() && c->what.call != api_call::stream_restore;
  if (is_stopped_
      || (is_for_stream && supervisor_.is_stalled(turn.account, std::string(c->what.stream))))
    return give_back(c);
  const continuation at_stream = [this, c] {
    supervisor_.when_settled(c->account(), {std::string(c->what.stream)},
                             guarded(c, [this, c] { serve(c); }));
  };
  accounts_.when_steady(turn.account, guarded(c, [this, c, at_stream, is_for_stream] {
                          if (is_for_stream) return at_stream();
                          supervisor_.when_settled(
                              c->account(), supervisor_.busy_streams(c->account()), at_stream);
                        }));
}

void manager_requests::advance_lane(const std::string& account) {
  std::deque<call_ptr>& lane = lanes_.at(account);
  lane.pop_front();
  if (lane.empty()) lanes_.erase(account);
  else to_manager_({account});
}

void manager_requests::end(const call_ptr& c, std::optional<std::string> response) {
  if (std::exchange(c->has_ended, true)) return;
  parts_.front->queue().leave(c->what.call, *c->request);
  if (c->holds_lane) advance_lane(c->account());
  if (response) parts_.front->respond(c->request, std::move(*response));
}

void manager_requests::give_back(const call_ptr& c) {
  api_request_ptr again = c->request;
  if (!c->is_routed()) {
    auto fresh = std::make_shared<api_request>(*again);
    fresh->route.purpose = request_purpose::as_asked;
    again = std::move(fresh);
  }
  // The router would look for the stream of a restore, or pass the request here again.
  const bool has_way = c->is_routed() ? c->what.call != api_call::stream_restore
                                            && again->route.purpose != request_purpose::last_resort
                                      : !is_stopped_;
  if (has_way && parts_.front->route_again(c->what.call, again)) return end(c);
  refuse(c, api_errc::cluster_not_avail);
}

// Requests.

void manager_requests::serve(const call_ptr& c) {
  const api_call asked = c->what.call;
  const request_purpose purpose = c->request->route.purpose;
  if (is_stopped_ || (!c->is_routed() && c->joinings != joinings_)) return give_back(c);
  if (c->request->account->is_system()) return serve_system(c);
  if (needs_cluster(asked) && purpose <= request_purpose::alone)
    return refuse(c, api_errc::cluster_required);
  const auto at = catalog_.accounts.find(c->account());
  const bool has_jetstream =
      at != catalog_.accounts.end() && at->second.it == c->request->account && at->second.is_open;
  if (auto response = refuse_caller(asked, c->request->headers, has_jetstream))
    return end(c, std::move(response));
  c->of = &at->second;
  if (purpose == request_purpose::migration && asked != api_call::stream_restore)
    return refuse(c, api_errc::bad_request);
  if (purpose > request_purpose::alone && purpose != request_purpose::migration)
    return serve_routed(c);
  if (is_served_by_stream(asked)) return pass_to_stream(c);
  serve_account(c);
}

void manager_requests::serve_account(const call_ptr& c) {
  switch (c->what.call) {
  case api_call::account_info:
    return end(c, account_info_response(catalog_.info_of(*c->of)));
  case api_call::stream_create:
    return create(c);
  case api_call::stream_update:
    return update(c, false);
  case api_call::stream_delete:
    return remove(c);
  case api_call::stream_names:
  case api_call::stream_list:
    return list(c);
  case api_call::stream_snapshot:
    if (const auto why = backups_.snapshot(c->request, *c->of, c->what.stream))
      return refuse(c, *why);
    return end(c);
  case api_call::stream_restore:
    if (const auto why = backups_.restore(c->request, *c->of, c->what.stream))
      return refuse(c, *why);
    return end(c);
  default:
    return refuse(c, api_errc::bad_request);
  }
}

void manager_requests::serve_system(const call_ptr& c) {
  if (c->what.call == api_call::account_purge) return purge_account(c);
  if (is_system_call(c->what.call)) return refuse(c, api_errc::cluster_required);
  end(c, refuse_system_account(c->what.call));
}

void manager_requests::serve_routed(const call_ptr& c) {
  const request_route& route = c->request->route;
  const stream_entry* stream = c->of->find(c->what.stream);
  if (stream != nullptr && !stream->actor) {
    // Replicas of a later release may be electing a leader.
    const bool may_have_leader = stream->is_unsupported && stream->meta.group != 0
                                 && route.purpose != request_purpose::last_resort;
    return may_have_leader ? give_back(c) : refuse(c, stream->offline_error());
  }
  if (route.purpose == request_purpose::last_resort) {
    if (stream == nullptr || needs_leader(c->what.call, *c->request))
      return refuse(c, api_errc::cluster_not_avail);
    return describe(c, *stream, [](const stream_info& info) { return stream_info_response(info); });
  }
  if (stream != nullptr && stream->link->is_attached()
      && (stream->meta.group != 0 ? stream->link->version() : stream->meta.version)
             >= route.version)
    return describe(c, *stream,
                    route.purpose == request_purpose::created ? stream_create_response
                                                              : stream_update_response);
  give_back(c);
}

void manager_requests::describe(const call_ptr& c, const stream_entry& stream,
                                std::string (*response_of)(const stream_info&)) {
  const auto then = [this, c, response_of,
                     silent = stream.offline_error()](const stream_answer& got) {
    if (got.report) return end(c, response_of(got.report->info));
    // The catalog's next change may have ended the actor.
    return c->is_routed() ? give_back(c) : refuse(c, silent);
  };
  supervisor_.calls().call(c->account(), stream.actor, report_stream{}, guarded(c, then));
}

void manager_requests::pass_to_stream(const call_ptr& c) {
  if (const stream_entry* stream = c->of->find(c->what.stream)) {
    if (!stream->actor || !stream->link->is_attached()) return refuse(c, stream->offline_error());
    // It has started since the gate saw the request.
    stream->link->gate().post([request = c->request](api_gate& gate) { gate.dispatch(request); });
    return end(c);
  }
  if (auto why = check_request_body(c->what, c->request->body, catalog_.strictness()))
    return refuse(c, *why);
  refuse(c, api_errc::stream_not_found);
}

void manager_requests::create(const call_ptr& c) {
  stream_config_request asked;
  if (auto why = read_request(c->request->body, catalog_.strictness(), asked))
    return refuse(c, *why);
  const jetstream_limits* limits = limits_for(c->of->share, asked.config.num_replicas);
  if (limits == nullptr) return refuse(c, api_errc::no_limits);
  const stream_entry* there = c->of->find(c->what.stream);
  if (there != nullptr && !there->actor) return refuse(c, there->offline_error());
  confine_stream(asked.config, c->request->headers);
  bool exists = false;
  if (const auto why = c->of->registry.check_create(c->what.stream, asked.config, asked.pedantic,
                                                    catalog_.rules_for(*c->of, *limits), exists))
    return refuse(c, *why);
  if (there != nullptr) return describe(c, *there, stream_create_response);
  supervisor_.create(*c->of, asked.config, false, 0,
                     guarded(c, [this, c](const slot_result& done) { on_configured(c, done); }));
}

void manager_requests::update(const call_ptr& c, bool has_checked) {
  stream_config_request asked;
  if (auto why = read_request(c->request->body, catalog_.strictness(), asked))
    return refuse(c, *why);
  const jetstream_limits* limits = limits_for(c->of->share, asked.config.num_replicas);
  if (limits == nullptr) return refuse(c, api_errc::no_limits);
  stream_entry* stream = c->of->find(c->what.stream);
  if (stream != nullptr && !stream->actor) return refuse(c, stream->offline_error());
  confine_stream(asked.config, c->request->headers);
  if (const auto why = c->of->registry.check_update(c->what.stream, asked.config, asked.pedantic,
                                                    catalog_.rules_for(*c->of, *limits)))
    return refuse(c, *why);
  if (has_checked
      || asked.config.consumer_limits == c->of->registry.find(asked.config.name)->consumer_limits)
    return supervisor_.update(*c->of, asked.config, guarded(c, [this, c](const slot_result& done) {
      on_configured(c, done);
    }));
  // Other accounts may take the space meanwhile, so the rules are checked again.
  const auto then = [this, c, next = asked.config](const stream_answer& got) {
    const std::string names = consumers_beyond(got.report, next);
    if (!names.empty()) return refuse(c, consumers_beyond_error(names));
    return is_stopped_ || c->joinings != joinings_ ? give_back(c) : update(c, true);
  };
  supervisor_.calls().call(c->account(), c->of->streams.at(asked.config.name).actor,
                           report_stream{true}, guarded(c, then));
}

void manager_requests::on_configured(const call_ptr& c, const slot_result& done) {
  const bool creates = c->what.call == api_call::stream_create;
  if (!done.how && is_stopped_) return refuse(c, api_errc::cluster_not_avail);
  if (storage::is_no_space(done.how)) return refuse(c, api_errc::insufficient_resources);
  if (!done.how)
    return refuse(c, make_api_error(creates ? api_errc::stream_create : api_errc::stream_update,
                                    done.how.error().context));
  invariant(done.info != nullptr);
  if (creates && parts_.on_unlisted) parts_.on_unlisted();
  parts_.front->advise_action(c->request->account, done.info->config.name,
                              creates ? stream_action::create : stream_action::modify);
  end(c, creates ? stream_create_response(*done.info) : stream_update_response(*done.info));
}

void manager_requests::remove(const call_ptr& c) {
  if (const auto why = check_empty_request(c->request->body)) return refuse(c, *why);
  const std::string name(c->what.stream);
  if (c->of->find(name) == nullptr) return refuse(c, api_errc::stream_not_found);
  const auto then = [this, c, name](const slot_result& done) {
    if (!done.how)
      return refuse(c, make_api_error(api_errc::stream_delete, done.how.error().context));
    parts_.front->advise_action(c->request->account, name, stream_action::remove);
    end(c, success_response(c->what.call));
  };
  supervisor_.submit(c->account(), name, slot_orders::remove{}, guarded(c, then));
}

void manager_requests::list(const call_ptr& c) {
  stream_list_request asked;
  if (auto why = read_list_request(c->what.call, c->request->body, catalog_.strictness(), asked))
    return refuse(c, *why);
  std::vector<std::string> all =
      asked.subject.empty() ? names_of(c->of->streams) : c->of->registry.names(asked.subject);
  keep_visible_streams(all, c->request->headers);
  api_page page;
  const auto names = page_of(all, c->what.call, asked, c->of->registry, page);
  if (c->what.call == api_call::stream_names) return end(c, stream_names_response(names, page));
  std::vector<stream_handle> actors;
  std::map<std::string, std::string> reasons; // for those that give no answer
  for (const std::string& name : names)
    if (const stream_entry* stream = c->of->find(name)) {
      reasons[name] = stream->offline_reason();
      actors.push_back(stream->actor);
    }
  const auto then = [this, c, page, reasons](const std::vector<stream_snapshot_ptr>& reports) {
    std::map<std::string, std::string> offline = reasons;
    std::vector<stream_info> infos;
    for (const stream_snapshot_ptr& one : reports)
      if (one) offline.erase(infos.emplace_back(one->info).config.name);
    end(c, stream_list_response(infos, page, offline));
  };
  supervisor_.calls().report(c->account(), actors, {}, guarded(c, then));
}

void manager_requests::purge_account(const call_ptr& c) {
  if (const auto why = check_account_purge(c->what)) return refuse(c, *why);
  const auto at = catalog_.accounts.find(c->what.account);
  if (at == catalog_.accounts.end()) return end(c, account_purge_response());
  const std::vector<std::string> names = names_of(at->second.streams);
  log::info("Purge request for account {} (streams: {}, hasAccount: {})", at->first, names.size(),
            at->second.it != nullptr);
  const auto then = [this, c, names, in = at->second.it](const slot_result& done) {
    if (!done.how)
      return refuse(c, make_api_error(api_errc::stream_delete, done.how.error().context));
    for (const std::string& name : names)
      parts_.front->advise_action(in, name, stream_action::remove);
    end(c, account_purge_response());
  };
  supervisor_.submit_to_all(at->first, slot_orders::remove{}, guarded(c, then));
}

} // namespace troupe::jetstream
