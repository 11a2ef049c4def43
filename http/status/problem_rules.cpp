#include "http/status/problem_rules.hpp"

#include <algorithm>
#include <format>
#include <span>
#include <utility>

#include "http/render.hpp"
#include "http/status/backup_status.hpp"
#include "http/status/lane_status.hpp"
#include "http/status/replica_rules.hpp"
#include "http/status/store_rules.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/asset_options.hpp"

namespace troupe::http {
namespace {

constexpr std::chrono::seconds client_patience{2}, link_patience{2};
/// An origin, or the stream of dead letters, that scales or moves is away for a moment.
constexpr std::chrono::seconds origin_patience{2};
constexpr std::chrono::seconds stall_patience{30}, lag_patience{60};
constexpr std::chrono::days certificate_notice{14};
constexpr uint64_t lag_messages = 10'000;

bool nine_tenths_used(uint64_t used, uint64_t limit) {
  return limit > 0 && used >= limit - limit / 10;
}

std::string client_title(const std::string& name) {
  return name.empty() ? "A client" : "Client " + go_quote(name.substr(0, 200));
}

std::string consumer_title(const std::string& name, const std::string& stream) {
  return "Consumer " + go_quote(name) + " of stream " + go_quote(stream);
}

std::string link_title(std::string_view kind, const std::string& peer) {
  return std::format("The {} link to {}", kind, go_quote(peer));
}

/// nats-server's reasons speak of a client, also for a link.
std::string link_error_text(const std::string& error) {
  if (error == "Client Closed") return "the other side closed the connection";
  if (error == "Stale Connection") return "the other side stopped answering pings";
  return error.empty() ? "no connection yet" : error;
}

/// Changes when the consumer completes a message; a redelivery is no progress.
uint64_t progress_of(const consumer_info& c) {
  // A mirror or source acks once for a window of deliveries, which ends without that ack.
  if (c.config.ack == ack_policy::flow_control) return c.delivered.consumer_seq;
  if (c.config.filters().empty() && !options_of(c.config).order_by)
    return c.delivered.stream_seq - static_cast<uint64_t>(c.num_ack_pending);
  // `delivered` also passes messages of other subjects, and those that wait for their keys.
  const int64_t acked_at = c.ack_floor.last_active ? c.ack_floor.last_active->unix_ns() : 0;
  return c.ack_floor.stream_seq + static_cast<uint64_t>(acked_at);
}

/// An ordered consumer whose reader has gone. It holds no message back, and soon ends by itself.
bool is_abandoned_reader(const consumer_info& c, const stream_config& stream) {
  constexpr std::chrono::minutes threshold_of_clients{5};
  return stream.retention == retention_policy::limits && !c.config.is_durable()
         && c.config.ack == ack_policy::none && c.num_waiting == 0 && !c.push_bound
         && c.config.inactive_threshold.count() > 0
         && c.config.inactive_threshold <= threshold_of_clients;
}

nanoseconds stall_patience_of(const consumer_info& c) {
  nanoseconds longest = stall_patience;
  if (c.num_ack_pending == 0) return longest;
  // A back-off explains no backlog that waits for a client.
  if (c.num_pending == 0 || c.num_waiting > 0 || c.push_bound)
    for (const nanoseconds wait : c.config.backoff)
      longest = std::max(longest, wait);
  return std::max(longest, c.config.ack_wait);
}

class problem_finder {
public:
  explicit problem_finder(const survey& node) : node_(node) {}

  std::vector<finding> run() && {
    check_process();
    check_incidents();
    check_actor(node_.actors);
    for (const auto& certificate : node_.process.certificates)
      check_certificate(certificate);
    for (const auto& trusted : node_.process.operators)
      check_operator(trusted.data);
    for (const auto& client : node_.lagging)
      check_client(client);
    for (const auto& link : node_.links)
      check_link(link);
    for (const std::string& server : node_.leavers)
      excuse_closed_route(server);
    if (node_.jetstream) check_jetstream(*node_.jetstream);
    find_lane_problems(node_.process.lanes, node_.at, found_);
    find_store_problems(node_, found_);
    find_backup_problems(node_, found_);
    find_replica_problems(node_, found_);
    return std::move(found_);
  }

private:
  using kind = problem_kind;

  /// The reference is valid until the next call.
  finding& add(kind what, std::string title, std::string reason) {
    finding& f = found_.emplace_back();
    f.kind = what;
    f.title = std::move(title);
    f.reason = std::move(reason);
    return f;
  }

  void add_counter(kind what, uint64_t value, std::string title, std::string reason) {
    finding& f = add(what, std::move(title), std::move(reason));
    f.when = finding::trigger::counter;
    f.value = value;
  }

  /// Says of the findings from `first` on what they concern.
  void attribute(size_t first, std::string problem::* field, const std::string& name) {
    for (size_t i = first; i < found_.size(); ++i)
      found_[i].*field = name;
  }

  void check_process() {
    const process_facts& p = node_.process;
    if (!node_.failure.empty())
      add(kind::unresponsive, "A part of the server does not answer", node_.failure);
    if (nine_tenths_used(p.descriptors + p.descriptors_reserved, p.descriptors_max))
      add(kind::descriptors_low, "File descriptors are running out",
          std::format("{} of {} are open", p.descriptors, p.descriptors_max)
              + (p.descriptors_reserved == 0
                     ? ""
                     : std::format("; {} are reserved for JetStream", p.descriptors_reserved)));
    if (p.log_lines_lost > 0)
      add_counter(kind::log_lines_lost, p.log_lines_lost, "The log loses lines",
                  "its queue was full, or its file or syslog server did not take them");
    const auto& reloads = p.incidents[observe::incident_kind::reload_failed].entries;
    if (node_.last_reload_failed && !reloads.empty())
      add(kind::reload_failed, "The last reload was refused", reloads.back().reason).since =
          reloads.back().last;
  }

  void check_incidents() {
    using event = observe::incident_kind;
    const observe::incident_table& all = node_.process.incidents;
    for (const auto& e : all[event::audit_lines_lost].entries)
      add_incident(kind::audit_lines_lost, e, "The audit log loses lines");
    for (const auto& e : all[event::issuer_failed].entries)
      add_incident(kind::issuer_failed, e,
                   "The keys of issuer " + go_quote(e.reason) + " cannot be fetched");
    for (const auto& e : all[event::login_failed].entries)
      add_incident(kind::login_failed, e,
                   e.user.empty() ? "Logins without a user fail"
                                  : "Logins of user " + go_quote(e.user) + " fail");
    for (const auto& e : all[event::tls_failed].entries)
      add_incident(kind::tls_failed, e, "TLS handshakes fail");
    for (const auto& e : all[event::slow_consumer].entries)
      add_incident(kind::slow_consumer, e,
                   client_title(e.client_name) + " was closed for not reading");
    for (const auto& e : all[event::connection_limit].entries)
      add_incident(kind::connection_limit, e, "A connection limit refuses clients");
    for (const auto& e : all[event::line_refused].entries)
      add_incident(kind::line_refused, e, "Messages or subscriptions do not fit a protocol line");
    for (const auto& e : all[event::mqtt_left_out].entries)
      add_incident(kind::mqtt_left_out, e, "MQTT clients miss messages or parts of them");
    for (const auto& e : all[event::mqtt_store].entries)
      add_incident(kind::mqtt_store, e,
                   e.category == "share" ? "An MQTT session nears its size limit"
                   : e.category == "will"
                       ? "MQTT wills came too late, and were dropped"
                       : "MQTT sessions or retained messages are not stored or served");
    for (const auto& e : all[event::acks_dropped].entries)
      add_dropped_acks(e);
    for (const auto& e : all[event::publishes_dropped].entries)
      add_incident(kind::handover_failed, e, "Publishes without a reply subject were given up");
    for (const auto& e : all[event::dead_letters].entries)
      add_of_asset(kind::dead_letters, e, ": dead letters " + e.reason);
    for (const auto& e : all[event::option_removed].entries)
      add_of_asset(kind::option_removed, e, " has lost " + e.reason);
    for (const auto& e : all[event::rate_limited].entries)
      add_paced(e);
    for (const auto& e : all[event::tag_ignored].entries)
      add_incident(
          kind::option_ignored, e,
          (e.user.empty() ? "The JWT of an account" : "The JWT of user " + go_quote(e.user))
              + " has a tag without effect");
    for (const auto& e : all[event::old_store].entries)
      add_incident(kind::old_store, e, e.reason);
    for (const auto& e : all[event::read_failed].entries)
      add_of_asset(kind::read_failed, e, " cannot read messages");
    for (const auto& e : all[event::ids_lost].entries)
      add_incident(kind::ids_lost, e, "Stream " + go_quote(e.reason) + " may lack message ids");
    for (const auto& e : all[event::possible_loss].entries)
      add_of_asset(kind::possible_loss, e, " may have lost confirmed messages");
    for (const auto& e : all[event::replication_refused].entries)
      add_incident(kind::replication_refused, e, "Replication refuses messages of another server");
    for (const auto& e : all[event::duplicate_server].entries)
      add_incident(kind::duplicate_server, e, "Two running JetStream servers have one identity");
  }

  void add_paced(const observe::incident& e) {
    const bool goes_by_user = e.client_name.empty() && !e.user.empty();
    add_incident(kind::rate_limited, e,
                 (goes_by_user ? "User " + go_quote(e.user) : client_title(e.client_name))
                     + (e.category == "unread"
                            ? " may have lost messages that waited for a rate limit"
                        : e.category == "refused" ? " is refused by a rate limit"
                                                  : " is paced by a rate limit"));
  }

  void add_dropped_acks(observe::incident e) {
    e.detail = "they waited for reads from the disk, and were too many or the consumer ended";
    add_of_asset(kind::acks_dropped, e, " drops acks");
  }

  void add_of_asset(kind what, const observe::incident& e, const std::string& predicate) {
    const size_t first = found_.size();
    const std::string owner =
        e.consumer.empty() ? "Stream " + go_quote(e.stream) : consumer_title(e.consumer, e.stream);
    add_incident(what, e, owner + predicate);
    attribute(first, &problem::stream, e.stream);
    attribute(first, &problem::consumer, e.consumer);
  }

  void add_incident(kind what, const observe::incident& e, std::string title) {
    if (node_.at - e.last > event_window) return;
    const std::string client = e.client_name.empty() ? "" : go_quote(e.client_name) + " at ";
    finding& f = add(what, std::move(title),
                     e.detail.empty() ? e.reason + "; last from " + client + e.ip : e.detail);
    f.variant = e.reason + '\0' + e.user;
    f.account = e.account;
    f.user = e.user;
    f.cid = e.cid;
    f.count = e.count;
    f.since = e.first;
    f.last = e.last;
  }

  void check_actor(const observe::actor_snapshot& actor) {
    if (actor.restarts > 0 && !actor.link)
      add_counter(kind::actor_restarted, actor.restarts,
                  "Actor " + go_quote(actor.name) + " was restarted", actor.last_error);
    for (const auto& child : actor.children)
      check_actor(child);
  }

  void check_certificate(const certificate_facts& c) {
    // In seconds: nanoseconds end in the year 2262.
    const auto now = std::chrono::floor<std::chrono::seconds>(node_.at);
    if (c.not_after - now > certificate_notice) return;
    const wall_time end = std::max(c.not_after, std::chrono::sys_seconds{});
    const bool expired = c.not_after < now;
    finding& f = add(expired ? kind::certificate_expired : kind::certificate_expiring,
                     "The certificate for " + c.use + " connections "
                         + (expired ? "has expired" : "expires soon"),
                     c.file + (expired ? " was" : " is") + " valid until " + format_time(end));
    f.variant = c.file;
    if (expired) f.since = end;
  }

  void check_operator(const claims_data& jwt) {
    const std::chrono::sys_seconds end{std::chrono::seconds(jwt.expires)};
    const auto now = std::chrono::floor<std::chrono::seconds>(node_.at);
    if (jwt.expires <= 0 || end - now > certificate_notice) return;
    const bool expired = end <= now;
    finding& f = add(expired ? kind::operator_expired : kind::operator_expiring,
                     "The JWT of operator " + go_quote(jwt.name.substr(0, 200))
                         + (expired ? " has expired: logins and pushes fail" : " expires soon"),
                     jwt.subject + (expired ? " was" : " is") + " valid until " + format_time(end));
    f.variant = jwt.subject;
    if (expired) f.since = end;
  }

  /// Empty if it holds none.
  std::string held_by(const observe::connection_snapshot& reader) const {
    std::string list;
    const auto list_also = [&](const std::string& more) {
      list += (list.empty() ? "" : ", ") + more;
    };
    const size_t named = std::min(reader.held_cids.size(), most_named_publishers);
    for (const uint64_t cid : std::span(reader.held_cids).first(named)) {
      const auto known = node_.held_names.find(cid);
      if (known == node_.held_names.end() || known->second.empty())
        list_also(std::format("cid {}", cid));
      else list_also(std::format("{} (cid {})", go_quote(known->second.substr(0, 200)), cid));
    }
    if (reader.held_cids.size() > named)
      list_also(std::format("{} more", reader.held_cids.size() - named));
    if (reader.held_consumers > 0)
      list_also(std::format("{} in this server's JetStream", reader.held_consumers));
    if (reader.held_elsewhere > 0)
      list_also(std::format("{} on other servers", reader.held_elsewhere));
    return list.empty() ? list : "; publishers that it holds: " + list;
  }

  void check_client(const observe::connection_snapshot& c) {
    finding& f =
        add(kind::client_lagging, client_title(c.name) + " does not read its messages fast enough",
            format_bytes(static_cast<double>(c.pending_bytes)) + " wait for it at " + c.ip
                + held_by(c));
    f.variant = std::to_string(c.cid);
    f.patience = client_patience;
    f.account = c.account;
    f.user = nkey_id(c.authorized_user);
    f.cid = c.cid;
  }

  void check_origin(const stream_source_info& origin, const std::string& stream) {
    if (origin.error)
      add(origin.is_blocked ? kind::source_blocked : kind::source_failed,
          stream + (origin.is_blocked ? " cannot store the messages of " : " cannot read from ")
              + go_quote(origin.name),
          origin.error->description)
          .patience = origin_patience;
    if (origin.new_histories == 0) return;
    add_counter(kind::origin_rewound, origin.new_histories,
                stream + " has found a new history in its origin " + go_quote(origin.name),
                origin.last_new_history);
    found_.back().variant = origin.external.value_or(external_stream{}).api + origin.filter_subject;
  }

  void check_link(const link_state& link) {
    const size_t first = found_.size();
    const std::string name = link_title(link.kind, link.peer);
    const std::string why = link.address + ": " + link_error_text(link.last_error);
    if (link.connections == 0)
      add(kind::link_down, name + " is down", why).patience =
          link.kind == "route" && node_.has_left(link.peer) ? planned_absence : link_patience;
    if (link.losses > link.planned_losses)
      add_counter(kind::link_lost, link.losses - link.planned_losses, name + " was interrupted",
                  why);
    // A link that was never up goes by its address, and vanishes when the peer tells its name.
    if (link.connections > 0 || link.losses > 0)
      add(kind::link_closed, name + " has closed", link.address + " is no longer connected").when =
          finding::trigger::absence;
    attribute(first, &problem::link, link.peer);
    attribute(first, &problem::account, link.account);
  }

  /// Replaces the finding that would become a problem when the route is no longer listed.
  void excuse_closed_route(const std::string& server) {
    add(kind::link_closed, link_title("route", server) + " has closed", {}).patience =
        nanoseconds::max();
  }

  void check_quota(std::string_view what, std::string_view owner, uint64_t used, int64_t max) {
    const auto limit = static_cast<uint64_t>(std::max<int64_t>(max, 0));
    if (!nine_tenths_used(used, limit)) return;
    const bool full = used >= limit - limit / 100; // a limit refuses the message that would pass it
    add(full ? kind::storage_full : kind::storage_low,
        std::format("The {} storage of {} is {}", what, owner, full ? "full" : "nearly full"),
        "streams use " + format_bytes(static_cast<double>(used)) + " of a limit of "
            + format_bytes(static_cast<double>(limit)));
  }

  void check_quotas(std::string_view owner, const account_usage& usage) {
    check_quota("file", owner, usage.storage, usage.limits.max_storage);
    check_quota("memory", owner, usage.memory, usage.limits.max_memory);
  }

  void check_jetstream_peer(const observe::jetstream_peer& peer) {
    using enum observe::jetstream_peer::relation;
    if (peer.is == replicates || node_.migration.origins.contains(peer.server_id)) return;
    add(peer.is == nats_server && peer.is_foreign ? kind::foreign_jetstream
                                                  : kind::second_jetstream,
        "JetStream also runs on " + go_quote(peer.name), observe::describe_separation(peer))
        .link = peer.name;
  }

  void check_leaf_jetstreams(const observe::jetstream_snapshot& all) {
    // A server that lags behind its meta group may not know all members.
    if (all.is_clustered() && !all.meta->counts_as_current) return;
    for (const std::string& name : node_.second_jetstreams)
      add(kind::hub_not_extended, "JetStream also runs on " + go_quote(name),
          "streams are not replicated: that server is behind a leaf connection, has the same "
          "domain, and keeps streams of its own")
          .link = name;
  }

  void check_jetstream(const observe::jetstream_snapshot& all) {
    const process_facts& p = node_.process;
    for (const observe::jetstream_peer& peer : node_.jetstream_peers)
      check_jetstream_peer(peer);
    check_leaf_jetstreams(all);
    if (p.disk_bytes > 0 && p.disk_free_bytes < std::max(p.disk_bytes / 20, all.headroom * 3 / 2))
      add(kind::storage_low, "The disk of the store is nearly full",
          all.directory + " has " + format_bytes(static_cast<double>(p.disk_free_bytes))
              + " free of " + format_bytes(static_cast<double>(p.disk_bytes)));
    check_quota("file", "the server", all.storage, all.options.max_storage);
    check_quota("memory", "the server", all.memory, all.options.max_memory);
    if (all.meta && all.meta->restarted.restarts > 0)
      add_counter(kind::actor_restarted, all.meta->restarted.restarts,
                  "The member of the meta group was restarted", all.meta->restarted.last_error);
    for (const auto& [account, streams] : all.closed_streams)
      add(kind::streams_closed, "The streams of account " + go_quote(account) + " stay closed",
          std::format("the account is unknown or has no JetStream; stored here: {}", streams))
          .account = account;
    for (const auto& account : all.accounts) {
      const size_t first = found_.size();
      const std::string owner = "account " + go_quote(account.name);
      if (account.info.tiers.empty()) check_quotas(owner, account.info.usage);
      for (const auto& [tier, usage] : account.info.tiers)
        check_quotas(tier == "R1" ? owner : std::format("{} in tier {}", owner, tier), usage);
      for (const auto& status : account.statuses)
        check_supervision(status);
      for (const auto& stream : account.streams)
        if (!stream.is_follower()) check_stream(stream);
      attribute(first, &problem::account, account.name);
    }
  }

  void check_supervision(const observe::stream_status& s) {
    const size_t first = found_.size();
    const auto title = [&](const char* rest) { return "Stream " + go_quote(s.name) + rest; };
    if (!s.offline.empty()) add(kind::stream_failed, title(" is offline"), s.offline);
    else if (!s.write_error.empty())
      add(kind::stream_failed, title(" cannot write"), s.write_error);
    if (s.restarts > 0)
      add_counter(kind::actor_restarted, s.restarts, title(" was restarted"), s.last_error);
    attribute(first, &problem::stream, s.name);
  }

  void check_stream(const observe::stream_snapshot& stream) {
    const size_t first = found_.size();
    const stream_config& config = stream.info.config;
    const stream_state& state = stream.info.state;
    const auto title = [&](const std::string& rest) {
      return "Stream " + go_quote(config.name) + rest;
    };
    const auto exceeds = [](uint64_t n, int64_t limit) {
      return limit > 0 && std::cmp_greater(n, limit);
    };
    if (config.discard == discard_policy::new_messages && state.messages > 0) {
      const bool by_count = exceeds(state.messages + 1, config.max_msgs);
      if (by_count || exceeds(state.bytes + state.bytes / state.messages, config.max_bytes))
        add(kind::stream_full, title(" is full and refuses new messages"),
            by_count ? std::format("it has reached max_msgs of {}", config.max_msgs)
                     : std::format("it has reached max_bytes of {}", config.max_bytes));
    }
    const std::string plain_title = title("");
    if (stream.info.mirror) check_origin(*stream.info.mirror, plain_title);
    for (const stream_source_info& origin : stream.info.sources)
      check_origin(origin, plain_title);
    check_options(options_of(config).ignored, plain_title);
    for (const consumer_info& consumer : stream.consumers) {
      const size_t of_consumer = found_.size();
      const std::string name = consumer_title(consumer.name, config.name);
      check_options(options_of(consumer.config).ignored, name);
      if (const auto jobs = stream.jobs.find(consumer.name); jobs != stream.jobs.end())
        check_jobs(jobs->second, consumer.config, config, name);
      if (!is_abandoned_reader(consumer, config)) check_progress(consumer, name);
      attribute(of_consumer, &problem::consumer, consumer.name);
    }
    for (const auto& [name, reason] : stream.offline_consumers) {
      add(kind::stream_failed, consumer_title(name, config.name) + " is offline", reason);
      attribute(found_.size() - 1, &problem::consumer, name);
    }
    for (const auto& [name, one] : stream.restarted_consumers) {
      const size_t of_consumer = found_.size();
      add_counter(kind::actor_restarted, one.restarts,
                  consumer_title(name, config.name) + " was restarted", one.last_error);
      attribute(of_consumer, &problem::consumer, name);
    }
    attribute(first, &problem::stream, config.name);
  }

  void check_options(const std::vector<ignored_option>& ignored, const std::string& owner) {
    if (ignored.empty()) return;
    std::string why = go_quote(ignored.front().key.substr(0, 200)) + " " + ignored.front().why;
    if (ignored.size() > 1) why += std::format(", and {} more have no effect", ignored.size() - 1);
    add(kind::option_ignored, owner + " has an option without effect", std::move(why));
  }

  void check_jobs(const observe::job_snapshot& jobs, const consumer_config& config,
                  const stream_config& stream, const std::string& owner) {
    const auto setting = [&](std::string_view key) {
      return std::format("{} is {}", key,
                         go_quote(config.metadata.at(std::string(key)).substr(0, 200)));
    };
    // Letters that wait are a problem of their own.
    if (jobs.lacks_letter_target && jobs.waiting_letters == 0)
      add(kind::option_ignored, owner + " has no stream for its dead letters",
          setting(dead_letter_key)
              + ", and no other stream takes that subject, or it has no leader")
          .patience = origin_patience;
    if (!jobs.has_seen_key && (jobs.has_missed_key || lacks_key_tokens(config, stream)))
      add(kind::option_ignored, owner + " orders by a token that its subjects lack",
          setting(order_by_key) + ", so each subject is a key of its own");
  }

  void check_progress(const consumer_info& c, const std::string& name) {
    if (c.paused || (c.num_pending == 0 && c.num_ack_pending == 0)) return;
    const std::string why = std::format(
        "{} messages are undelivered, {} unacknowledged{}", c.num_pending, c.num_ack_pending,
        c.num_waiting == 0 && !c.push_bound ? "; no client asks for more" : "");
    finding& stalled = add(kind::consumer_stalled, name + " makes no progress", why);
    stalled.value = progress_of(c);
    stalled.patience = stall_patience_of(c);
    if (c.num_pending >= lag_messages)
      add(kind::consumer_lagging, name + " lags", why).patience = lag_patience;
  }

  const survey& node_;
  std::vector<finding> found_;
};

} // namespace

std::vector<finding> find_problems(const survey& node) { return problem_finder(node).run(); }

} // namespace troupe::http
