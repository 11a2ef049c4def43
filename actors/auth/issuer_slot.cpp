#include "actors/auth/issuer_slot.hpp"

#include <exception>
#include <tuple>
#include <utility>

#include "actors/auth/issuer_fetch.hpp"
#include "actors/observe/incidents.hpp"
#include "actors/observe/logger.hpp"
#include "actors/reactor/reactor.hpp"
#include "protocol/auth/key_set.hpp"

namespace troupe {
namespace {

observe::incident issuer_incident(const std::string& name, const std::string& failure) {
  observe::incident event;
  event.kind = observe::incident_kind::issuer_failed;
  event.reason = name;
  event.detail = failure;
  return event;
}

} // namespace

issuer_slot::issuer_slot(std::string name, config::issuer_options issuer,
                         std::function<void()> wake)
    : name_(std::move(name)), issuer_(std::move(issuer)), wake_(std::move(wake)),
      core_(issuer_.refresh) {}

std::shared_ptr<const issuer_keys> issuer_slot::current() const {
  const std::lock_guard lock(mutex_);
  return core_.keys();
}

void issuer_slot::refresh(callback done) {
  std::unique_lock lock(mutex_);
  const bool waits = core_.await(done, steady_now());
  lock.unlock();
  if (waits) wake_();
  else done(false);
}

bool issuer_slot::serves(const config::issuer_options& issuer) const {
  const auto source_of = [](const config::issuer_options& o) {
    return std::tie(o.url, o.jwks_file, o.tls, o.kubernetes, o.service_account_dir);
  };
  return source_of(issuer) == source_of(issuer_);
}

void issuer_slot::on_reload(const config::issuer_options& issuer) {
  const std::lock_guard lock(mutex_);
  core_.on_reload(issuer.refresh);
}

void issuer_slot::stop() {
  stops_.request_stop();
  std::unique_lock lock(mutex_);
  const key_refresh_core::effects last = core_.stop();
  if (std::exchange(is_failing_, false)) observe::withdraw_incident(issuer_incident(name_, {}));
  lock.unlock();
  for (const key_refresh_core::waiter& login : last.released)
    login.done(login.is_fresh);
}

key_refresh_core::effects issuer_slot::advance() {
  const std::lock_guard lock(mutex_);
  return core_.advance(steady_now());
}

key_refresh_core::time issuer_slot::deadline() const {
  const std::lock_guard lock(mutex_);
  return core_.deadline();
}

result<issuer_keys> issuer_slot::fetch() const {
  try {
    return fetch_issuer_keys(issuer_, stops_.get_token());
  } catch (const std::exception& e) {
    return error{errc::unavailable, e.what()};
  }
}

void issuer_slot::on_fetched(result<issuer_keys> fetched) {
  std::unique_lock lock(mutex_);
  if (stops_.stop_requested()) return;
  report(fetched); // under the lock: a login that follows the log's line finds the keys
  core_.on_fetched(std::move(fetched), steady_now());
  lock.unlock();
  wake_();
}

void issuer_slot::report(const result<issuer_keys>& fetched) {
  const bool was_failing = std::exchange(is_failing_, !fetched || fetched->set->size() == 0);
  if (is_failing_) {
    const std::string why = fetched ? "no login works: the key set has no signing key of RSA from "
                                      "2048 bits, P-256, P-384 or P-521"
                                    : fetched.error().context;
    if (!was_failing) log::warn("Issuer {}: cannot fetch its keys: {}", go_quote(name_), why);
    observe::record_incident(issuer_incident(name_, why));
    return;
  }
  const auto& before = core_.keys()->set;
  if (was_failing || !before || before->size() != fetched->set->size()
      || !before->contains_all(*fetched->set))
    log::info("Issuer {}: signing keys: {}", go_quote(name_), fetched->set->size());
  if (was_failing) observe::withdraw_incident(issuer_incident(name_, {}));
}

} // namespace troupe
