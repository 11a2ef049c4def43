// The pull requests that one exchange has carried into other accounts, and where their answers go.
//
// The exchange hears all answers by one wildcard, so a consumer sees interest in such a request for
// ever. It asks here instead whether the client still listens.
//
// Thread: changed on the exchange's reactor, asked on any.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

#include "actors/routing/account.hpp"

namespace troupe::routing {

class imported_pulls {
public:
  /// `subject`: of a request, in the exporting account.
  static bool is_pull(std::string_view subject) {
    return subject.starts_with("$JS.API.CONSUMER.MSG.NEXT.");
  }

  void add(uint64_t request, const account_ptr& importer, std::string_view reply,
           reactor_index here) {
    // Without interest now it is that of a server which tells none, and its end cannot be seen.
    if (!importer || !importer->shard(here).core().has_interest(reply)) return;
    importer->shard(here).send_interest(); // the consumer's reactor knows it before the request
    const std::lock_guard lock(mutex_);
    pulls_[request] = {importer, std::string(reply)};
  }

  void remove(uint64_t request) {
    if (pulls_.empty()) return;
    const std::lock_guard lock(mutex_);
    pulls_.erase(request);
  }

  bool is_abandoned(uint64_t request, reactor_index here) const {
    const std::lock_guard lock(mutex_);
    const auto at = pulls_.find(request);
    if (at == pulls_.end()) return false;
    const account_ptr importer = at->second.importer.lock();
    return !importer || !importer->shard(here).core().has_interest(at->second.reply);
  }

private:
  struct way_back {
    std::weak_ptr<account> importer;
    std::string reply;
  };

  mutable std::mutex mutex_;
  std::unordered_map<uint64_t, way_back> pulls_;
};

} // namespace troupe::routing
