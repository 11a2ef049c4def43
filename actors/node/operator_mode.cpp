#include "actors/node/operator_mode.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <chrono>
#include <system_error>

#include "actors/auth/account_sources.hpp"
#include "actors/auth/time_zones.hpp"
#include "actors/auth/url_source.hpp"
#include "actors/jetstream/manager/account_share.hpp"
#include "actors/observe/logger.hpp"
#include "actors/observe/snapshots.hpp"
#include "protocol/auth/jwt.hpp"

namespace troupe {

namespace {

constexpr int64_t longest_look_s = 60;

/// Offers the preloaded JWTs to the directory, and puts in force those that it takes. An entry
/// that differs from `running`, the preloads before a reload, counts as a push.
result<void> store_preloads(directory_source& directory, operator_accounts& accounts,
                            const std::map<std::string, std::string>& preloads,
                            const std::map<std::string, std::string>& running) {
  const auto trust = accounts.trust();
  result<void> outcome;
  for (const auto& [key, jwt] : preloads) {
    if (const auto claims = preview_account_jwt(jwt); claims && !trust->trusts(claims->data.issuer)) {
      log::warn("Skipping preloaded account [{}]: issuer {} is not trusted; sign its JWT with a key of the operator",
                key, claims->data.issuer);
      continue;
    }
    const auto before = running.find(key);
    const bool edited = before != running.end() && before->second != jwt;
    const auto saved = directory.save(key, jwt, edited ? jwt_origin::push : jwt_origin::preload, *trust);
    if (!saved) {
      outcome = error{saved.error().code, "preload account error for \"" + key + "\": " + saved.error().context};
    } else if (*saved == jwt_verdict::deleted) {
      log::warn("Skipping preloaded account [{}]: {}, or removed from resolver_preload", key, jwt_deleted_text);
    } else if (*saved == jwt_verdict::older) {
      log::info("Skipping preloaded account [{}]: the resolver holds a later JWT", key);
    } else if (const auto updated = accounts.update(key, jwt); !updated) {
      log::warn("Account {}: {}", key, updated.error().context);
    }
  }
  return outcome;
}

/// Preloads belong to a memory source, which is read anew since other keys may be trusted now. A
/// directory stays open for them: a second writer would race with the first and lack its state.
bool needs_new_source(config::resolver_options before, const config::resolver_options& after) {
  if (after.kind == config::resolver_kind::memory) return true;
  if (after.kind == config::resolver_kind::full || after.kind == config::resolver_kind::cache)
    before.preload = after.preload;
  return before != after;
}

} // namespace

void session_renewal::open(std::vector<hub_handle> hubs, std::shared_ptr<node_context> context) {
  std::lock_guard lock(mutex_);
  hubs_ = std::move(hubs);
  context_ = std::move(context);
}

void session_renewal::renew(const std::string& account) {
  std::lock_guard lock(mutex_);
  if (!context_) return;
  for (const hub_handle& hub : hubs_) caf::anon_send(hub, context_->policy());
  // Behind that message: who has to go for another reason makes room.
  if (auto changed = context_->accounts->find(account)) close_surplus(hubs_, changed);
}

void session_renewal::renew_all() {
  std::lock_guard lock(mutex_);
  // Each hub keeps its policy: one that is read here could arrive after that of a reload.
  for (const hub_handle& hub : hubs_) caf::anon_send(hub, node_policy_ptr());
}

void session_renewal::wait() {
  std::vector<hub_handle> hubs;
  {
    std::lock_guard lock(mutex_);
    hubs = hubs_;
  }
  wait_until_obeyed(hubs);
}

void session_renewal::close() {
  std::lock_guard lock(mutex_);
  hubs_.clear();
  context_.reset();
}

result<operator_parts> make_operator_accounts(
  const config::server_options& options, std::weak_ptr<node_context> context,
  std::shared_ptr<session_renewal> renewal, std::function<void(const std::string&)> on_rules) {
  auto trust = operator_trust::make(options.operators, options.system_account);
  if (!trust) return trust.error();
  trust->algorithms = options.allowed_algorithms;
  auto source = make_account_source(options.operators.resolver);
  if (!source) return source.error();
  // As the NATS server: somebody has to be there at the start.
  if (auto web = std::dynamic_pointer_cast<url_source>(*source))
    if (auto there = web->knock(); !there) return there.error();
  operator_environment env;
  env.now_s = observe::wall_seconds;
  env.zones = offset_in_zone;
  env.log_warning = [](const std::string& text) { log::warn("{}", text); };
  const std::string system = options.system_account;
  env.on_account = [context, system, on_rules = std::move(on_rules)](
                     const std::shared_ptr<const config::account_options>& rules) {
    auto c = context.lock();
    if (!c || !c->accounts) return;
    const bool is_system = rules->name == system;
    auto mapped = std::make_shared<config::account_options>(*rules);
    jetstream::add_domain_mappings(*mapped, *c->policy()->options);
    c->accounts->update(std::move(mapped), is_system);
    on_rules(rules->name);
  };
  env.on_changed = [renewal](const std::string& key) { renewal->renew(key); };
  operator_parts parts;
  const auto accounts = std::make_shared<std::weak_ptr<operator_accounts>>();  // set below
  parts.activations = std::make_shared<timed_task>(lane_id("activations"), [accounts] {
    const auto all = accounts->lock();
    const int64_t next = all ? all->end_activations() : INT64_MAX;
    // The clock may be set meanwhile.
    return std::chrono::seconds(std::clamp<int64_t>(next - observe::wall_seconds(), 1, longest_look_s));
  });
  env.on_activation = [watch = std::weak_ptr(parts.activations)] {
    if (auto there = watch.lock()) there->run_within({});
  };
  auto directory = std::dynamic_pointer_cast<directory_source>(*source);
  parts.accounts =
    std::make_shared<operator_accounts>(std::move(*trust), std::move(*source), std::move(env));
  *accounts = parts.accounts;
  if (directory)
    if (auto stored = store_preloads(*directory, *parts.accounts, options.operators.resolver.preload, {}); !stored)
      return stored.error();
  const bool is_cache = options.operators.resolver.kind == config::resolver_kind::cache;
  parts.claims = std::make_shared<claims_requests>(parts.accounts, std::move(directory), is_cache,
                                                   [renewal] { renewal->wait(); });
  return parts;
}

result<std::function<void()>> prepare_operator_reload(
  const config::server_options& before, const config::server_options& after,
  const operator_parts& running) {
  if (before.operators == after.operators && before.allowed_algorithms == after.allowed_algorithms)
    return std::function<void()>([] {});
  auto trust = operator_trust::make(after.operators, after.system_account);
  if (!trust) return trust.error();
  trust->algorithms = after.allowed_algorithms;
  const config::resolver_options& resolver = after.operators.resolver;
  std::shared_ptr<account_source> source;
  if (needs_new_source(before.operators.resolver, resolver)) {
    auto made = make_account_source(resolver);
    if (!made) return made.error();
    source = std::move(*made);
  }
  // What others keep is asked for when it is needed: accounts at hand stay, as in the NATS server.
  const bool look_again = resolver.kind == config::resolver_kind::memory;
  return std::function<void()>([=, trust = std::move(*trust), preloaded = before.operators.resolver.preload] {
    if (auto opened = std::dynamic_pointer_cast<directory_source>(source))
      running.claims->keep_in(std::move(opened), resolver.kind == config::resolver_kind::cache);
    running.accounts->replace(trust, source, look_again);
    // Also in the same directory: a new signing key may make a preload trusted.
    if (auto directory = std::dynamic_pointer_cast<directory_source>(running.accounts->source()))
      if (auto stored = store_preloads(*directory, *running.accounts, resolver.preload, preloaded); !stored)
        log::error("{}", stored.error().context);
    running.accounts->apply_trust();
  });
}

} // namespace troupe
