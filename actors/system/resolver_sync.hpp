// Connects a resolver of type full or cache to those of the other servers, over the system account.
//
// A resolver that lacks an account looks it up at the others, or at a client that answers. A full
// one also sends the hash of its directory to one other server, each `interval` and whenever a
// server joins, and merges the JWTs and deletions that come back. Each is verified first.
//
// Belongs to the system service and runs on the reactor of its internal client, except where noted.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <string>

#include "actors/auth/claims_requests.hpp"
#include "actors/routing/internal_client.hpp"
#include "actors/session/node_context.hpp"
#include "actors/workers/work_lane.hpp"

namespace troupe {

inline constexpr char resolver_inbox_prefix[] = "$SYS._INBOX.resolver.";

class resolver_sync : public std::enable_shared_from_this<resolver_sync> {
public:
  resolver_sync(std::shared_ptr<claims_requests> claims, std::shared_ptr<node_context> context,
                routing::spawned_internal_client client, routing::account_ptr system);

  /// Subscribes, and lets the resolver look up accounts through this object.
  void open();
  /// Asks another server for the accounts that differ, unless such a request is being prepared.
  void sync();
  /// Cancels the timer and fails the pending lookups.
  void close();
  /// Any other thread: returns when no merge runs any more.
  void stop() { merges_.stop(); }

private:
  struct lookup {
    std::shared_ptr<std::promise<std::string>> jwt; // empty text: no server has it
    int awaited = 0;
  };

  /// Blocks for at most the resolver's `timeout`; never on a reactor.
  result<std::string> look_up(const std::string& key);
  void send_lookup(uint64_t number, const std::string& key, lookup pending);
  void on_lookup_reply(const routing::internal_message& m);
  void on_pack(const routing::internal_message& m);
  // On the thread of `merges_`.
  void request_pack();
  void merge(std::string_view pack);
  static void timer_fired(void* self, nanos now);

  const std::shared_ptr<claims_requests> claims_;
  const std::shared_ptr<node_context> context_;
  const routing::spawned_internal_client client_;
  const routing::account_ptr system_;
  const std::string inbox_; // packs come to it, the replies of lookup n to "<inbox_>.<n>"
  std::map<uint64_t, lookup> lookups_;
  timer timer_;
  nanos synced_at_{};
  std::atomic<uint64_t> last_lookup_{0};
  std::atomic<size_t> unmerged_bytes_{0};
  std::atomic<bool> preparing_{false}, closed_{false};
  work_lane merges_{"resolver-sync"}; // last: its thread uses the rest
};

} // namespace troupe
