// What crosses the routes to nats-server's JetStream while its streams move here.
//
// Any thread. Only a message of JetStream, or one with a status, takes the lock.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/jetstream/stream_traffic.hpp"

namespace troupe {

/// The private subjects on which nats-server sends its snapshots and answers to a migration.
inline constexpr std::string_view migration_inbox_prefix = "$NRG.T.N.";

class migration_border {
public:
  /// Whether this cluster is known to lack a stream of an account.
  using stream_lookup = std::function<bool(std::string_view, std::string_view)>;

  /// Without a lookup nothing of JetStream leaves.
  void configure(std::string system_account, stream_lookup lacks) {
    const std::lock_guard lock(mutex_);
    system_account_ = std::move(system_account);
    lacks_ = std::move(lacks);
    muted_.clear();
  }

  /// Calls leave in the system account only, and none that would change nats-server's cluster.
  bool lets_out(std::string_view account, std::string_view subject) const {
    const std::string_view stream = stream_of_traffic(subject);
    if (stream.empty() && !subject.starts_with("$JS.API.")) return true;
    const std::lock_guard lock(mutex_);
    if (!stream.empty()) return lacks_ && lacks_(account, stream);
    return account == system_account_
           && (subject.starts_with("$JS.API.STREAM.") || subject.starts_with("$JS.API.CONSUMER.")
               || subject == "$JS.API.INFO");
  }

  /// A paused consumer of nats-server goes on sending heartbeats, which contradict its successor's.
  void mute(std::string account, std::string deliver_subject, std::string stream) {
    const std::lock_guard lock(mutex_);
    muted_[{std::move(account), std::move(deliver_subject)}] = std::move(stream);
  }
  bool lets_in(std::string_view account, std::string_view subject, std::string_view headers) const {
    if (!headers.starts_with("NATS/1.0 100")) return true;
    const std::lock_guard lock(mutex_);
    const auto at = muted_.find({std::string(account), std::string(subject)});
    return at == muted_.end() || !lacks_ || lacks_(account, at->second); // it may have gone back
  }

private:
  mutable std::mutex mutex_;
  std::string system_account_;
  stream_lookup lacks_;
  std::map<std::pair<std::string, std::string>, std::string> muted_; // with their streams
};

} // namespace troupe
