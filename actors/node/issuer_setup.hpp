// The node's `issuer_slot` for each issuer. Keys outlive a reload that keeps their source.
//
// Thread: `prepare` and `commit` on the one that reads the configuration; the rest on any.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "actors/auth/issuer_core.hpp"
#include "actors/auth/issuer_slot.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe {

class issuer_service {
public:
  using slots = std::map<std::string, std::shared_ptr<issuer_slot>>; // by name

  explicit issuer_service(std::function<void()> renew) : renew_sessions(std::move(renew)) {}

  /// Asks no issuer. Error: a `jwks_file` is unusable.
  result<issuer_environment> prepare(const config::identity_options& identity);
  /// The options of the last `prepare` are in force.
  void commit(const config::identity_options& identity);
  /// Releases the waiting logins, and waits for the cancelled fetches.
  void stop();

  slots running() const;
  issuer_endpoints endpoints_of(const std::string& name) const;

  /// For the `key_refresh_actor`. nullptr: none runs.
  void wake_by(std::function<void()> call);
  void wake() const;
  void start_fetch(const std::string& name, const std::shared_ptr<issuer_slot>& issuer);
  const std::function<void()> renew_sessions;

private:
  std::shared_ptr<issuer_slot> find(const std::string& name) const;

  slots prepared_;
  mutable std::mutex mutex_; // of the next three
  slots running_;
  std::function<void()> wake_;
  bool is_stopped_ = false;
  work_lane fetches_{"issuer"}; // last: its jobs use the rest
};

} // namespace troupe
