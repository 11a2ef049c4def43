#include "actors/auth/call_guard.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "actors/auth/permission_core.hpp"
#include "actors/auth/role_subjects.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/direct_get.hpp"
#include "protocol/jetstream/own_consumers.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/jetstream/stream_requests.hpp"
#include "protocol/json/syntax.hpp"
#include "protocol/subject/inbox.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe {
namespace {

/// One call; the members without arguments are the rules of the table.
struct guarded_call {
  const role_checks& checks;
  std::string_view stream{}, consumer{}, rest{}, body{};
  const role_rights& rights = checks.rights;

  static guard_verdict unreadable() {
    return {"the request is invalid or too large, so no role allows it"};
  }

  /// The API reads a body alike or refuses it, whatever `jetstream.strict` is.
  template <class Request>
  bool parse(Request& out) const {
    if (is_oversized_request(body) && is_oversized_request(body, checks.port.size_factor()))
      return false;
    return !read_request(body, unknown_fields::ignored, out);
  }

  /// Returns the scope of the user's own consumers.
  std::string own_scope(const std::vector<std::string>& names = {},
                        bool implies_filters = false) const {
    const std::string_view account = checks.port.account_name();
    const std::string owner = scope_owner(account, checks.user.identity, rights.read_text(stream));
    const scope_terms terms{
        {scope_user(account, checks.user.identity)}, rights.read_filters(stream), implies_filters};
    return scope_value(owner, names) + terms.text();
  }

  guard_verdict scoped(std::string scope) const {
    return {std::string(checks.port.scope_objection()), std::move(scope)};
  }

  /// No filter means all messages.
  std::string read_all(std::string_view from, const std::vector<std::string>& filters) const {
    for (const std::string& filter : filters)
      if (std::string why = checks.read(from, filter); !why.empty()) return why;
    return filters.empty() ? checks.read(from, any_tail) : std::string();
  }

  guard_verdict anyone() const { return {}; }
  guard_verdict nobody() const { return {"no role allows this call"}; }
  guard_verdict manager() const { return {checks.manage(stream)}; }

  // -- streams

  guard_verdict list_streams() const {
    if (rights.sees(any_token)) return {};
    std::vector<std::string> names;
    names.reserve(rights.streams.size());
    for (const stream_grant& grant : rights.streams)
      names.push_back(grant.stream);
    return scoped(scope_value({}, names));
  }

  guard_verdict info() const {
    if (!rights.sees(stream)) return {role_checks::lacks("read", {}, stream)};
    if (rights.reads(stream, any_tail)) return {};
    stream_info_request asked;
    if (!parse(asked)) return unreadable();
    if (asked.subjects_filter.empty()) return {};
    return {checks.read(stream, asked.subjects_filter)};
  }

  /// Clients purge the chunks of a replaced object, and the description of a renamed one.
  guard_verdict purge() const {
    stream_purge_request asked;
    const bool is_of_one_object = stream.starts_with("OBJ_") && rights.sees(stream) && parse(asked)
                                  && stream_of_store_subject(asked.filter) == stream
                                  && is_valid_publish_subject(asked.filter)
                                  && rights.publishes(asked.filter);
    return is_of_one_object ? guard_verdict{} : manager();
  }

  guard_verdict get_by(message_get_request asked) const {
    std::vector<std::string> filters = std::move(asked.multi_last);
    if (!asked.last_by_subj.empty()) filters.push_back(asked.last_by_subj);
    if (!asked.next_by_subj.empty()) filters.push_back(asked.next_by_subj);
    return {read_all(stream, filters)};
  }

  guard_verdict get() const {
    if (rights.reads(stream, any_tail)) return {};
    message_get_request asked;
    if (!parse(asked)) return unreadable();
    asked.multi_last.clear(); // this call ignores it
    return get_by(std::move(asked));
  }

  guard_verdict get_directly() const {
    if (!rest.empty()) return {checks.read(stream, rest)};
    if (rights.reads(stream, any_tail)) return {};
    message_get_request asked;
    if (read_direct_get(body, asked, checks.port.size_factor())) return unreadable();
    return get_by(std::move(asked));
  }

  /// No check of deliveries keeps a stream from the subjects that a wildcard does not cover.
  std::string capture(std::string_view filter) const {
    if (stream_of_store_subject(filter) == stream && !has_wildcard(token_at(filter, 2))) return {};
    if (begins_with_wildcard(filter))
      return "no role allows the leading wildcard of " + quoted_excerpt(filter);
    if (!rights.subscribes(filter)) return role_checks::lacks("subscribe", filter);
    if (has_any_inbox_prefix(filter) && !grants_inbox(rights, filter) && !rights.manages(any_token))
      return "no wildcard of a role lets a stream store the inboxes " + quoted_excerpt(filter);
    const permission_set* const listed = checks.user.permissions.get();
    if (!listed || (listed->subscribes(filter, {}) && !listed->needs_delivery_filter(filter, {})))
      return {};
    return "the permissions lack subscribe " + quoted_excerpt(filter);
  }

  std::string copy_from(const stream_source& origin) const {
    if (origin.external) return std::string(foreign_api_refusal);
    if (origin.consumer) { // the stream resets it, and subscribes to its deliveries
      const std::string why = checks.manage(origin.name);
      return why.empty() ? capture(origin.consumer->deliver_subject) : why;
    }
    std::vector<std::string> filters;
    if (!origin.filter_subject.empty()) filters.push_back(origin.filter_subject);
    for (const transform_config& one : origin.subject_transforms)
      filters.push_back(one.src);
    return read_all(origin.name, filters);
  }

  /// A mirror answers direct gets for its origin, so a reader must not choose its contents.
  std::string mirror_of(const stream_source& origin, bool is_restore) const {
    const bool renames = std::ranges::any_of(origin.subject_transforms, [](const auto& one) {
      return !one.dest.empty() && one.dest != one.src;
    });
    const std::string why = copy_from(origin);
    return why.empty() && (renames || is_restore) ? checks.manage(origin.name) : why;
  }

  std::vector<std::string> subjects_of(const stream_config& config) const {
    const bool takes_name = config.subjects.empty() && !config.mirror && config.sources.empty();
    return takes_name ? std::vector{std::string(stream)} : config.subjects;
  }

  std::string check_subjects(const stream_config& config) const {
    for (const std::string& subject : subjects_of(config))
      if (std::string why = capture(subject); !why.empty())
        return role_checks::for_field("subjects", std::move(why));
    return {};
  }

  /// Checks all but the subjects.
  std::string check_config(const stream_config& config, bool is_restore) const {
    std::string why = config.name.empty() ? std::string() : checks.manage(config.name);
    for (const stream_source& source : config.sources)
      if (why.empty()) why = role_checks::for_field("sources", copy_from(source));
    if (why.empty() && config.mirror)
      why = role_checks::for_field("mirror", mirror_of(*config.mirror, is_restore));
    if (!why.empty() || !config.republish) return why;
    const std::string targets = filter_of_destination(config.republish->dest);
    return role_checks::for_field("republish", checks.destination(targets));
  }

  /// See protocol/jetstream/confinement.hpp.
  std::string confining_scope() const {
    std::vector<std::string> names;
    for (const stream_grant& grant : rights.streams)
      if (grant.manages) names.push_back(grant.stream);
    return scope_value({}, names);
  }

  bool needs_confinement(const stream_config& config) const {
    const auto only_reads = [this](const stream_source& of) { return !rights.manages(of.name); };
    return (config.republish && !rights.manages(any_token))
           || (config.mirror && only_reads(*config.mirror))
           || std::ranges::any_of(config.sources, only_reads);
  }

  guard_verdict create_stream() const {
    if (!rights.manages(stream)) return manager();
    stream_config_request asked;
    if (!parse(asked)) return unreadable();
    if (std::string why = check_subjects(asked.config); !why.empty()) return {std::move(why)};
    if (std::string why = check_config(asked.config, false); !why.empty()) return {std::move(why)};
    return needs_confinement(asked.config) ? scoped(confining_scope()) : guard_verdict{};
  }

  /// Checks an update. Subjects that the role may not capture go into the scope, and the catalog
  /// allows them only if the stream already has them.
  guard_verdict update_stream() const {
    if (!rights.manages(stream)) return manager();
    stream_config_request asked;
    if (!parse(asked)) return unreadable();
    if (std::string why = check_config(asked.config, false); !why.empty()) return {std::move(why)};
    const std::vector<std::string> subjects = subjects_of(asked.config);
    scope_terms terms;
    for (size_t i = 0; i < subjects.size(); ++i)
      if (!capture(subjects[i]).empty()) terms.kept_subjects.push_back(i);
    if (needs_confinement(asked.config)) return scoped(confining_scope() + terms.text());
    if (terms.kept_subjects.empty()) return {};
    return scoped(std::string(ownerless_scope) + terms.text());
  }

  guard_verdict snapshot() const {
    if (!rights.manages(stream)) return manager();
    snapshot_request asked;
    if (!parse(asked)) return unreadable();
    return {role_checks::for_field("deliver_subject", checks.destination(asked.deliver_subject))};
  }

  /// The archive's consumers pass no guard. Under a scope the receiver refuses those that publish.
  guard_verdict restore() const {
    if (!rights.manages(stream)) return manager();
    restore_request asked;
    if (is_oversized_restore(body, checks.port.size_factor())
        || read_request(body, unknown_fields::ignored, asked))
      return unreadable();
    if (std::string why = check_subjects(asked.config); !why.empty()) return {std::move(why)};
    if (std::string why = check_config(asked.config, true); !why.empty()) return {std::move(why)};
    return scoped(confining_scope());
  }

  // -- consumers

  guard_verdict list_consumers() const {
    if (rights.manages(stream)) return {};
    if (!rights.sees(stream)) return {role_checks::lacks("read", {}, stream)};
    return scoped(own_scope(rights.consumer_names(stream)));
  }

  guard_verdict use() const {
    if (rights.uses_consumer(stream, consumer)) return {};
    if (rights.reads_some(stream)) return scoped(own_scope());
    return {role_checks::lacks("consumers", consumer, stream)};
  }

  guard_verdict remove() const {
    if (!rights.reads_some(stream)) return {role_checks::lacks("read", {}, stream)};
    return use();
  }

  guard_verdict steer() const {
    const bool may_be_own = rights.reads_some(stream) && !rights.uses_consumer(stream, consumer);
    return may_be_own ? scoped(own_scope()) : manager();
  }

  guard_verdict create() const {
    if (!rights.reads_some(stream)) return {role_checks::lacks("read", {}, stream)};
    create_consumer_request asked;
    if (!parse(asked)) return unreadable();
    const consumer_config& config = asked.config;
    // Only the leader knows whether `read` covers the subjects of the stream.
    const bool implies_filters = is_unfiltered(config) && !rights.reads(stream, any_tail);
    std::string why;
    // These two pass the limits of a stream and the rules of a work queue.
    if (config.direct || config.sourcing) why = checks.manage(stream);
    else if (!implies_filters) why = read_all(stream, config.filters());
    if (why.empty())
      why = role_checks::for_field("deliver_subject", checks.destination(config.deliver_subject));
    if (why.empty())
      why = role_checks::for_field(dead_letter_key,
                                   checks.destination(options_of(config).dead_letter));
    if (!why.empty() || rights.manages(any_token)) return {std::move(why)};
    const bool publishes = config.is_push() && !is_inbox_subject(config.deliver_subject);
    std::string scope(ownerless_scope);
    if (implies_filters) scope += scope_terms{{}, rights.read_filters(stream), true}.text();
    auto ownerless = publishes || implies_filters ? scoped(std::move(scope)) : guard_verdict{};
    if (rights.manages(stream)) return ownerless;
    if (config.is_durable() && !is_pager_name(config.durable_name)
        && !rights.uses_consumer(stream, config.durable_name))
      return {role_checks::lacks("consumers", config.durable_name, stream)};
    const std::string_view name = consumer.empty() ? std::string_view(config.name) : consumer;
    if (!name.empty() && rights.uses_consumer(stream, name)) return ownerless;
    return scoped(own_scope({}, implies_filters));
  }
};

struct call_rule {
  api_call call;
  std::string_view action;
  guard_verdict (guarded_call::*check)() const;
  bool is_changing = true;
};

const call_rule& rule_of_call(api_call call) {
  using a = api_call;
  using c = guarded_call;
  static constexpr call_rule rules[] = {
      {a::unknown, "", &c::nobody, false},
      {a::consumer_next, "consumer.next", &c::use, false},
      {a::direct_get, "message.direct_get", &c::get_directly, false},
      {a::message_get, "message.get", &c::get, false},
      {a::message_delete, "message.delete", &c::manager},
      {a::account_info, "account.info", &c::anyone, false},
      {a::stream_names, "stream.names", &c::list_streams, false},
      {a::stream_list, "stream.list", &c::list_streams, false},
      {a::stream_info, "stream.info", &c::info, false},
      {a::stream_create, "stream.create", &c::create_stream},
      {a::stream_update, "stream.update", &c::update_stream},
      {a::stream_delete, "stream.delete", &c::manager},
      {a::stream_purge, "stream.purge", &c::purge},
      {a::stream_snapshot, "stream.snapshot", &c::snapshot}, // audited, since it copies all
      {a::stream_restore, "stream.restore", &c::restore},
      {a::stream_peer_remove, "stream.peer_remove", &c::manager},
      {a::stream_peer_evacuate, "stream.peer_evacuate", &c::manager},
      {a::stream_cancel_move, "stream.cancel_move", &c::manager},
      {a::stream_leader_stepdown, "stream.stepdown", &c::manager},
      {a::stream_redrive, "stream.redrive", &c::nobody},
      {a::consumer_names, "consumer.names", &c::list_consumers, false},
      {a::consumer_list, "consumer.list", &c::list_consumers, false},
      {a::consumer_info, "consumer.info", &c::use, false},
      {a::consumer_create, "consumer.create", &c::create},
      {a::consumer_durable_create, "consumer.create", &c::create},
      {a::consumer_delete, "consumer.delete", &c::remove},
      {a::consumer_pause, "consumer.pause", &c::steer},
      {a::consumer_unpin, "consumer.unpin", &c::steer},
      {a::consumer_reset, "consumer.reset", &c::steer},
      {a::consumer_leader_stepdown, "consumer.stepdown", &c::manager},
      {a::consumer_peer_remove, "consumer.peer_remove", &c::manager},
      {a::consumer_peer_evacuate, "consumer.peer_evacuate", &c::manager},
      {a::meta_leader_stepdown, "meta.stepdown", &c::nobody},
      {a::meta_rescue, "meta.rescue", &c::nobody},
      {a::server_remove, "server.remove", &c::nobody},
      {a::server_evacuate, "server.evacuate", &c::nobody},
      {a::account_purge, "account.purge", &c::nobody},
      {a::account_stream_move, "account.stream_move", &c::nobody},
      {a::account_stream_cancel_move, "account.stream_cancel_move", &c::nobody},
  };
  const auto found = std::ranges::find(rules, call, &call_rule::call);
  return found == std::end(rules) ? rules[0] : *found;
}

} // namespace

guard_verdict guard_jetstream(const role_checks& checks, std::string_view subject,
                              std::string_view body) {
  if (const auto ack = parse_ack_names(subject))
    return guarded_call{checks, ack->stream, ack->consumer}.use();
  if (subject.starts_with("$JS.FC.")) {
    const token_buffer tokens(subject);
    const size_t n = tokens.size();
    const guarded_call call{checks, tokens[n - 3], tokens[n - 2]};
    return n == 5 || n == 7 ? call.use() : call.nobody();
  }
  if (checks.port.is_imported_api(subject)) return {std::string(foreign_api_refusal)};
  if (subject.starts_with("$JS.SNAPSHOT.ACK.") || subject.starts_with("$JS.SNAPSHOT.RESTORE."))
    return {checks.manage(token_at(subject, 4))};
  const api_subject what = parse_api_subject(subject);
  // A mapping has removed the node's own domain.
  if (!what.domain.empty()) return {std::string(foreign_api_refusal)};
  if (body.size() > max_request_bytes) body = trimmed_request(body); // as the API's gate does
  const guarded_call call{checks, what.stream, what.consumer, what.rest, body};
  return (call.*rule_of_call(what.call).check)();
}

std::string_view action_of(api_call call) { return rule_of_call(call).action; }

bool is_changing_call(api_call call) { return rule_of_call(call).is_changing; }

} // namespace troupe
