// The `key_refresh_core` of one issuer, shared by logins, fetches and the `key_refresh_actor`.
// It outlives that actor, so a restart loses no key and no waiting login.
//
// Any thread. A waiting login holds a reference to the slot, so its owner has to call `stop`.
#pragma once

#include <functional>
#include <mutex>
#include <stop_token>
#include <string>

#include "actors/auth/key_refresh_core.hpp"
#include "config/identity_options.hpp"
#include "protocol/result.hpp"

namespace troupe {

class issuer_slot final : public key_port {
public:
  /// `wake` asks for a call of `advance`.
  issuer_slot(std::string name, config::issuer_options issuer, std::function<void()> wake);

  std::shared_ptr<const issuer_keys> current() const override;
  void refresh(callback done) override;

  /// Whether that issuer's keys come from the same place, with the same trust.
  bool serves(const config::issuer_options& issuer) const;
  void on_reload(const config::issuer_options& issuer);
  /// Cancels its fetch, and releases its logins.
  void stop();

  key_refresh_core::effects advance();
  key_refresh_core::time deadline() const;
  /// Waits for the issuer; not for a reactor.
  result<issuer_keys> fetch() const;
  void on_fetched(result<issuer_keys> fetched);

private:
  void report(const result<issuer_keys>& fetched);

  const std::string name_;
  const config::issuer_options issuer_;
  const std::function<void()> wake_;
  std::stop_source stops_;
  mutable std::mutex mutex_; // of what follows
  key_refresh_core core_;
  bool is_failing_ = false;
};

} // namespace troupe
