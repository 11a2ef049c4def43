#include "actors/mqtt/channel_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/manager/account_share.hpp"
#include "actors/jetstream/stream/imported_service.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/cluster_clock.hpp"
#include "actors/reactor/machine_port.hpp"
#include "actors/routing/live_marker.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/subject/account_functions.hpp"

namespace troupe::mqtt {

namespace {

constexpr nanos channel_idle_life = std::chrono::seconds(30);
constexpr nanos terms_check_every = std::chrono::seconds(1);
constexpr int64_t usual_store_replicas = 3;

void choose_replicas(channel_terms& terms, const config::server_options& options, bool is_local,
                     const link_census& census) {
  terms.may_have_fewer = options.mqtt.stream_replicas <= 0;
  const auto known = static_cast<int64_t>(1 + census.raft_peers.size() + census.awaited.size());
  if (!terms.may_have_fewer) terms.replicas = options.mqtt.stream_replicas;
  else if (!is_local) terms.replicas = usual_store_replicas;
  else terms.replicas = can_replicate(options) ? std::min(known, usual_store_replicas) : 1;
  terms.awaits_peers = is_local && known >= terms.replicas;
}

} // namespace

channel_terms terms_of(const routing::account& account, const node_policy& policy,
                       const mqtt_service& service) {
  const config::server_options& options = *policy.options;
  channel_terms terms;
  terms.is_linked = service.has_links(options);
  terms.patience = options.mqtt.store_patience();
  terms.max_payload = options.max_payload;
  terms.node_hash = account_hash(policy.info.server_name);
  terms.memory_domain = service.memory_domain();
  const bool has_share = !jetstream::share_of(*account.rules(), options).empty();
  const auto fallback = options.default_js_domain.find(account.name());
  const bool has_fallback = !has_share && fallback != options.default_js_domain.end();
  const std::string& named = has_fallback ? fallback->second : options.mqtt.js_domain;
  terms.domain = named.empty() && !has_fallback ? options.js.domain : named;
  terms.api_prefix = named.empty() ? "$JS.API." : "$JS." + named + ".API.";
  const bool is_local = options.jetstream && !has_fallback && terms.domain == options.js.domain;
  terms.why_none = options.jetstream ? "the account has no JetStream: enable it there"
                                     : "JetStream is off: start with -js, or set mqtt.js_domain";
  if (account.is_system()) terms.outlook = store_outlook::none;
  else if (is_local) terms.outlook = has_share ? store_outlook::expected : store_outlook::none;
  else if (has_fallback || !named.empty()) terms.outlook = store_outlook::expected;
  else if (terms.is_linked) terms.outlook = store_outlook::possible;
  terms.stores_wills = is_local || terms.outlook != store_outlook::expected
                       || (options.leafnodes.port == 0 && options.leafnodes.remotes.empty());
  choose_replicas(terms, options, is_local, *service.node().census());
  return terms;
}

channel_actor::channel_actor(caf::actor_config& cfg, std::shared_ptr<mqtt_service> service,
                             routing::account_ptr account)
    : account_agent(cfg, std::move(account), client_id{}), service_(std::move(service)) {}

account_channel* channel_actor::for_new_client() {
  if (is_closing_) return nullptr;
  follow_terms();
  if (!channel_) channel_.emplace(static_cast<channel_port&>(*this), channel_id{random_seed()});
  idle_since_ = now();
  return &*channel_;
}

void channel_actor::follow_terms() {
  checked_at_ = now();
  node_policy_ptr policy = service_->node().policy();
  routing::account::rules_ptr rules = account()->rules();
  link_census_ptr census = service_->node().census();
  if (policy == policy_ && rules == rules_ && census == census_) return;
  policy_ = std::move(policy);
  rules_ = std::move(rules);
  if (census != census_ && channel_) channel_->on_new_census();
  census_ = std::move(census);
  const channel_terms before = std::exchange(terms_, terms_of(*account(), *policy_, *service_));
  // The streams of such an API are in another account, where no parcel of this one arrives.
  if (terms_.outlook == store_outlook::possible
      && jetstream::is_imported_service(shard(), "$JS.API.INFO"))
    terms_.outlook = store_outlook::none;
  if (channel_ && (before.outlook != terms_.outlook || before.api_prefix != terms_.api_prefix))
    channel_->on_new_terms();
}

nanos channel_actor::work() {
  if (!channel_) return nanos::max();
  if (now() - checked_at_ >= terms_check_every) {
    follow_terms();
    if (!channel_->has_clients()
        && service_->node().accounts->find(account()->name()) != account()) {
      retire();
      return nanos::max();
    }
  }
  const bool has_more = channel_->work();
  show();
  if (!channel_->is_idle()) idle_since_ = now();
  else if (is_closing_ || now() - idle_since_ >= channel_idle_life) retire();
  if (has_more) return now();
  return std::min(channel_->next_due(), channel_->awaits_jetstream()
                                            ? checked_at_ + terms_check_every
                                            : idle_since_ + channel_idle_life);
}

void channel_actor::show() {
  channel_status status = channel_->status();
  if (status == shown_) return;
  shown_ = std::move(status);
  observe::mqtt_account row;
  row.name = account()->name();
  row.domain = shown_.domain;
  row.connections = shown_.connections;
  row.state = shown_.state;
  row.reason = shown_.reason;
  service_->board().set(this, std::move(row));
}

void channel_actor::on_close_devices() {
  is_closing_ = true;
  if (channel_) channel_->close_clients(closed_reason::server_shutdown);
  soon();
}

void channel_actor::on_end(bool has_failed) {
  service_->on_channel_end(*account(), home().index(), this);
  if (memory_watch_ != 0) shard().core().clear_notification(memory_watch_);
  if (channel_)
    channel_->end(has_failed ? closed_reason::session_store_failure
                             : closed_reason::server_shutdown);
}

bool channel_actor::has_interest(std::string_view subject, std::string_view own_queue) {
  const routing::match_result& found = shard().core().match(subject);
  return !found.plain.empty() || found.remote_plain != 0
         || std::ranges::any_of(found.queues, [&](const routing::queue_match& group) {
              return group.name != own_queue;
            });
}

std::vector<std::string> channel_actor::live_groups(std::string_view subject) {
  return routing::live_groups_in(shard().core(), subject);
}

bool channel_actor::has_retained_memory() {
  if (memory_watch_ == 0)
    memory_watch_ = shard().core().register_notification(
        store_prefix_of(terms_.memory_domain).append(pages_token), {}, [this](bool is_there) {
          has_memory_ = is_there;
          soon();
        });
  if (!has_memory_) service_->keep_retained(account());
  return has_memory_;
}

int64_t channel_actor::unix_us() const { return cluster_time() / 1000; }

void channel_actor::log_info(std::string_view text) {
  log::info("MQTT in account {}: {}", go_quote(account()->name()), text);
}

void channel_actor::report(std::string_view category, std::string text) {
  report_trouble(account()->name(), category, std::move(text));
}

} // namespace troupe::mqtt
