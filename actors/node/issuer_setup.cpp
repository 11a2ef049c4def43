#include "actors/node/issuer_setup.hpp"

#include <utility>

#include "actors/auth/issuer_fetch.hpp"
#include "actors/observe/snapshots.hpp"

namespace troupe {

result<issuer_environment> issuer_service::prepare(const config::identity_options& identity) {
  issuer_environment env{{}, observe::wall_seconds};
  prepared_.clear();
  for (const auto& [name, issuer] : identity.issuers) {
    if (!issuer.jwks_file.empty())
      if (const auto keys = fetch_issuer_keys(issuer, {}); !keys)
        return error{keys.error().code,
                     "jwks_file of issuer " + go_quote(name) + ": " + keys.error().context};
    auto kept = find(name);
    if (!kept || !kept->serves(issuer))
      kept = std::make_shared<issuer_slot>(name, issuer, [this] { wake(); });
    env.keys[name] = prepared_[name] = kept;
  }
  return env;
}

void issuer_service::commit(const config::identity_options& identity) {
  slots others = std::exchange(prepared_, {});
  std::unique_lock lock(mutex_);
  if (!is_stopped_) others.swap(running_); // a node that fails does not wait for its reload
  lock.unlock();
  for (const auto& [name, issuer] : others) {
    if (issuer == find(name)) issuer->on_reload(identity.issuers.at(name));
    else issuer->stop();
  }
  wake();
}

void issuer_service::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  const slots last = std::exchange(running_, {});
  lock.unlock();
  for (const auto& entry : last)
    entry.second->stop();
  fetches_.stop();
}

issuer_service::slots issuer_service::running() const {
  const std::lock_guard lock(mutex_);
  return running_;
}

std::shared_ptr<issuer_slot> issuer_service::find(const std::string& name) const {
  const std::lock_guard lock(mutex_);
  const auto found = running_.find(name);
  return found == running_.end() ? nullptr : found->second;
}

issuer_endpoints issuer_service::endpoints_of(const std::string& name) const {
  const auto issuer = find(name);
  return issuer ? issuer->current()->endpoints : issuer_endpoints{};
}

void issuer_service::wake_by(std::function<void()> call) {
  const std::lock_guard lock(mutex_);
  wake_ = std::move(call);
}

void issuer_service::wake() const {
  const std::lock_guard lock(mutex_);
  if (wake_) wake_();
}

void issuer_service::start_fetch(const std::string& name,
                                 const std::shared_ptr<issuer_slot>& issuer) {
  fetches_.run({{.name = name},
                [issuer] { issuer->on_fetched(issuer->fetch()); },
                [issuer](const error& why) { issuer->on_fetched(why); }});
}

} // namespace troupe
