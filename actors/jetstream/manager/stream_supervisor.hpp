// Starts, changes, restarts and ends the actors of streams, and keeps the catalog and the store
// directory in step with them. The caller has checked the rules.
//
// Thread: the manager's. Waits for the disk and for reactors.
#pragma once

#include <caf/actor_system.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/manager/node_storage.hpp"
#include "actors/jetstream/manager/stream_catalog.hpp"

namespace troupe::jetstream {

class migration_port;

/// The actor of a stream has ended with an error.
struct stream_failed {
  std::string account, stream, reason;
  caf::actor_id actor = 0;
};

/// Shared by the manager's components. Immutable once the manager runs.
struct manager_parts {
  caf::actor_system* system = nullptr;
  std::shared_ptr<node_storage> storage;
  std::shared_ptr<api_front> front;
  std::shared_ptr<stream_catalog> catalog;
  std::shared_ptr<const stream_tools> tools;
  stream_facts facts;                        // common to all streams
  std::shared_ptr<migration_port> migration; // nullptr: the node cannot join a JetStream cluster
  std::function<void()> stop_commands;       // of operators; waits for their threads
  /// Has an account of operator mode loaded, without waiting.
  std::function<void(const std::string&)> fetch_account;
  /// A stream was started that the catalog of a cluster may not have. May be empty.
  std::function<void()> on_unlisted;
  /// At the end, when no request has to find the successor of a stream here. May be empty.
  std::function<void()> on_streams_closed;
};

struct stream_place {
  std::shared_ptr<storage::file_system> files;
  storage::store_options store;
};

struct stream_ref {
  account_entry* of = nullptr;
  stream_entry* stream = nullptr;
};

class stream_supervisor {
public:
  /// `on_failure` is called on any thread, and leads to `restart`.
  stream_supervisor(const manager_parts& parts, std::function<void(stream_failed)> on_failure);

  /// Opens the stored streams of these accounts in parallel; those that fail are offline.
  void open_all(std::span<account_entry* const> accounts, node_phase phase);
  void open_entries(std::span<const stream_ref> streams, node_phase phase);
  /// Ends their streams. File streams stay stored; memory streams lose their messages.
  void close_all(std::span<account_entry* const> accounts);
  /// Tells the account's streams the limits that are in force now.
  void update_limits(const account_entry& of) const;
  consumer_limits limits_of(const account_entry& of, std::int64_t replicas = 1) const;
  /// The names of the consumers that exceed the `consumer_limits` of an update.
  std::string consumers_beyond(const stream_handle& stream, const stream_config& next) const;

  /// Takes the name, the subjects and a directory for a new stream; `launch` or `remove` follows.
  /// A crash removes a stream that is still `restoring`. `created` 0: now.
  result<stream_entry*> reserve(account_entry& of, const stream_config& config, bool restoring,
                                std::int64_t created = 0);
  /// Removes the stream if it fails. `files`: the content of a restored memory stream.
  result<stream_info_ptr> launch(account_entry& of, stream_entry& stream,
                                 std::shared_ptr<storage::file_system> files = nullptr);
  /// Closes the stream and stores the text as it is: this release cannot read it, or the one
  /// before.
  result<void> replace_config(stream_entry& stream, const std::string& config) const;
  /// `changed`: its meta, but for the configuration. The info is nullptr if it does not run.
  result<stream_info_ptr> update(account_entry& of, stream_entry& stream,
                                 storage::stream_meta changed, const stream_config& config);
  /// The directory of a stream that is `restoring` is left to its restore.
  result<void> remove(account_entry& of, const std::vector<std::string>& names);
  /// Ends the stream, and moves it to the quarantine.
  result<void> put_aside(account_entry& of, const std::string& name, std::string_view reason);
  /// Ends its actor, and keeps in `successor` what the next one needs.
  void suspend(stream_entry& stream) const;
  void restart(const stream_failed& failure);
  /// A memory stream gets new, empty files unless `memory` has some.
  result<stream_place> place_of(const storage::stream_meta& meta, const stream_config& config,
                                std::shared_ptr<storage::file_system> memory = nullptr) const;

private:
  struct opening {
    account_entry* of = nullptr;
    stream_entry* stream = nullptr;
    std::shared_ptr<storage::file_system> files{};
    stream_info_ptr info{}; // not in the starting phase
    std::function<void()> open_now{};
  };

  void open(std::span<opening> streams, node_phase phase);
  /// Any thread, several at a time.
  result<void> spawn(opening& what) const;
  /// Registers the configuration, and the meter of its tier.
  void enroll(account_entry& of, stream_entry& stream, const stream_config& config) const;
  void join_group(stream_entry& stream, stream_setup& setup) const;
  void set_offline(stream_entry& stream, const std::string& reason,
                   errc kind = errc::unavailable) const;
  void finish(std::span<const stream_handle> streams, bool deleted) const;

  const manager_parts& parts_;
  stream_catalog& catalog_;
  std::function<void(stream_failed)> on_failure_;
};

} // namespace troupe::jetstream
