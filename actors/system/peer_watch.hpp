// Hears the other servers of the cluster on the system account, so that an account's limit of
// connections is one for all of them.
//
// Belongs to the system service, whose internal client it uses. On that client's reactor, unless it
// says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "actors/observe/cluster_snapshot.hpp"
#include "actors/routing/internal_client.hpp"
#include "actors/session/node_context.hpp"
#include "actors/session/session_messages.hpp"
#include "actors/system/leaf_jetstreams.hpp"
#include "actors/system/remote_sessions.hpp"

namespace troupe {

/// Whether the account has clients or leaf nodes on this server. Any thread.
inline bool is_in_use(const routing::account& account) {
  return account.connections() > 0 || account.leafs() > 0;
}

class peer_watch {
public:
  /// `on_new_server`: another one was heard for the first time, and may not know this one.
  peer_watch(std::string server_id, std::shared_ptr<node_context> context,
             std::function<void()> on_new_server);
  ~peer_watch() { late_.cancel(); }

  /// Subscribes. The client outlives the watch.
  void open(routing::internal_client& client, routing::account_ptr system,
            std::vector<hub_handle> hubs);
  /// No timer fires any more.
  void close() { late_.cancel(); }
  /// Asks the others how many connections the account has there.
  void ask(const std::string& account);
  /// Forgets servers that ended without a word.
  void sweep(nanos now);

  /// Adds up what the others count for a request about subscribers; `done` gets the sum with
  /// `here`.
  void count_everywhere(const std::string& account, std::string_view request, uint64_t here,
                        std::function<void(uint64_t)> done);

  /// Any thread.
  int64_t servers() const { return servers_.load(std::memory_order_relaxed); }
  /// Any thread.
  std::vector<observe::jetstream_peer> jetstream_peers() const {
    return context_->census()->jetstream_peers;
  }
  /// Any thread. See `leaf_jetstreams`.
  std::vector<std::string> second_jetstreams() const;

private:
  struct poll {
    uint64_t sum = 0;
    size_t awaited = 0;
    nanos ends{};
    std::function<void(uint64_t)> done;
  };

  void on_word(const routing::internal_message& m);
  bool note_jetstream(const remote_word& word);
  void note_second_jetstream(const remote_word& word);
  void on_end(const routing::internal_message& m);
  void on_count(const routing::internal_message& m);
  void forget(const std::string& server_id);
  void settle(const std::string& account);
  void finish(std::map<uint64_t, poll>::iterator it);
  static void late_fired(void* self, nanos now);

  const std::string server_id_;
  const std::string inbox_;
  std::shared_ptr<node_context> context_;
  std::function<void()> on_new_server_;
  routing::internal_client* client_ = nullptr;
  routing::account_ptr system_;
  std::vector<hub_handle> hubs_;
  remote_sessions remote_;
  std::atomic<int64_t> servers_{0};
  std::map<uint64_t, poll> polls_; // in the order of their ends
  uint64_t last_poll_ = 0;
  timer late_;
  nanos warn_again_{};
  mutable std::mutex behind_leafs_mutex_;
  leaf_jetstreams behind_leafs_;
};

} // namespace troupe
