// The accounts and streams of the node.
//
// Thread: only the manager changes the catalog, under `mutex`, and it reads without. Monitoring and
// the meta actor read under `mutex`.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/jetstream/api/api_queue.hpp"
#include "actors/jetstream/manager/account_share.hpp"
#include "actors/jetstream/manager/slot_orders.hpp"
#include "actors/jetstream/manager/stream_registry.hpp"
#include "actors/jetstream/meta/meta_calls.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/jetstream/stream/usage_meter.hpp"
#include "actors/observe/jetstream_snapshot.hpp"

namespace troupe::jetstream {

class stream_link;

/// The files of a stream between its suspension and its next opening.
struct stream_succession {
  std::shared_ptr<storage::file_system> files{};
  unfiled_state_ptr unfiled{};                // nullptr once the files have it
  bool founds = false;                        // it is the only voter of a new group
  std::shared_ptr<prepared_store> prepared{}; // of a migration, for the first actor
};

/// The state that its `slot_core` has published last, and its actor.
struct stream_entry : local_stream {
  stream_handle actor; // null unless it has started
  std::shared_ptr<stream_link> link;
  std::chrono::steady_clock::time_point started;
  std::int64_t tier = 1; // the replicas of its configuration
  std::shared_ptr<stranded_board> standing = std::make_shared<stranded_board>();
  std::weak_ptr<storage::file_system> files; // of its actor
  stream_succession successor;

  std::int64_t replicas() const { return tier; }
  /// For a stream that gives no answer.
  std::string offline_reason() const {
    if (state == slot_state::restoring) return "it is being restored";
    return offline.empty() ? "it does not answer" : offline;
  }
  api_error offline_error() const {
    return make_api_error(api_errc::stream_offline_reason, offline_reason());
  }
};

struct account_entry {
  routing::account_ptr it; // nullptr: it has stored streams, and the node does not know it
  account_share share;
  bool is_open = false; // it has a share, all gates know that, and the node does not stop
  /// By the number of replicas, since each tier has its own limits.
  std::map<std::int64_t, std::shared_ptr<usage_meter>> usage{{1, std::make_shared<usage_meter>()}};
  std::shared_ptr<api_counters> api = std::make_shared<api_counters>();
  std::shared_ptr<std::atomic<std::int64_t>> consumers =
      std::make_shared<std::atomic<std::int64_t>>(0);
  stream_registry registry; // empty without a share
  std::map<std::string, stream_entry, std::less<>> streams;

  std::vector<usage_row> usage_rows() const;
  stream_entry* find(std::string_view stream) {
    const auto at = streams.find(stream);
    return at == streams.end() ? nullptr : &at->second;
  }
};

struct cold_tools;

/// Returns what an account lacks to use cold storage, or the empty text. `cold` may be nullptr.
std::string_view cold_obstacle_for(const cold_tools* cold, const std::string& account);

struct stream_catalog {
  mutable std::timed_mutex mutex;
  std::map<std::string, account_entry, std::less<>> accounts;
  config::jetstream_options options; // max_memory and max_storage are those in force
  std::int64_t max_payload = 0;
  std::weak_ptr<const cold_tools> cold; // of the storage, if that has one
  const std::shared_ptr<usage_meter> usage = std::make_shared<usage_meter>();

  /// For the manager. Entries of accounts stay for good.
  account_entry& enter(const std::string& account) {
    const std::lock_guard lock(mutex);
    return accounts[account];
  }
  /// For the manager.
  const stream_entry* find(std::string_view account, std::string_view stream) {
    const auto at = accounts.find(account);
    return at == accounts.end() ? nullptr : at->second.find(stream);
  }
  /// Takes `mutex`. nullptr if it is not loaded.
  routing::account_ptr account_named(std::string_view name) const;
  /// Without any usage.
  jetstream_account_info limits_of(const account_entry& account) const;
  /// Takes `mutex`. Of any domain if that is none.
  bool has_streams_of(raft::domain_id domain) const;
  jetstream_account_info info_of(const account_entry& account) const;
  jetstream_server_limits server_limits() const;
  stream_registry::rules rules_for(const account_entry& of, const jetstream_limits& account) const;
  unknown_fields strictness() const {
    return options.strict ? unknown_fields::refused : unknown_fields::ignored;
  }
  /// Without the directory and the API's counters. Takes `mutex`; see jetstream_depth for waiting.
  result<observe::jetstream_snapshot> report(caf::actor_system& system,
                                             const observe::jetstream_query& query) const;
};

/// Both add to the account's sums and to those of the tier. `config` may be nullptr.
void add_usage(jetstream_account_info& info, const usage_row& row);
void add_stream(jetstream_account_info& info, const stream_config* config);

} // namespace troupe::jetstream
