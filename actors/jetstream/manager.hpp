// Knows all streams of the server: creates, changes, lists and deletes them, as accounts ask for it
// by the API, and opens what is stored when the server starts.
//
// Runs on a thread of its own, since it waits for the disk and for streams. What concerns one
// stream alone goes to that stream's actor directly; the manager answers only if there is none.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/manager_link.hpp"
#include "actors/jetstream/stream_actor.hpp"
#include "actors/jetstream/stream_registry.hpp"
#include "actors/observe/jetstream_snapshot.hpp"
#include "actors/reactor/driver_pool.hpp"
#include "actors/routing/internal_client.hpp"
#include "config/options.hpp"
#include "protocol/jetstream/account_info.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "storage/store_directory.hpp"

namespace troupe::jetstream {

/// An account has JetStream from now on, or other limits; nothing: it has it no more.
struct account_change {
  routing::account_ptr account;
  std::optional<jetstream_limits> limits;
};
using account_change_ptr = std::shared_ptr<const account_change>;

struct report_streams {};
/// All streams write what they have and end; then the manager does.
struct finish_all {};

using manager_handle =
    caf::typed_actor<caf::reacts_to<api_request_ptr>, caf::reacts_to<account_change_ptr>,
                     caf::replies_to<report_streams>::with<observe::jetstream_snapshot_ptr>,
                     caf::reacts_to<finish_all>>;

struct manager_parts {
  caf::actor_system* system = nullptr;
  driver_pool* drivers = nullptr;
  std::shared_ptr<const stream_tools> tools;
  std::shared_ptr<storage::file_system> disk;
  std::unique_ptr<storage::store_directory> directory;
  routing::internal_handle answers; // publishes what the manager says
  std::atomic<std::uint64_t>* next_id = nullptr;
  config::jetstream_options options;
  std::string server_name, cluster, store_dir;
  std::int64_t max_direct_bytes = 0;
  std::int64_t max_memory = 0, max_storage = 0;        // of all streams together
  std::shared_ptr<std::atomic<std::uint64_t>> waiting; // requests on their way
  std::function<void()> on_finished;
};

class manager {
public:
  explicit manager(manager_parts parts);

  /// Before reactors are driven: opens what is stored, with subscriptions in place.
  void open_stored(const std::function<routing::account_ptr(const std::string&)>& find_account);

  void change_account(const account_change& what);
  void serve(const api_request& request);
  observe::jetstream_snapshot_ptr report();
  void finish();

private:
  struct stream {
    storage::stream_meta meta; // id 0: in memory alone
    stream_handle actor;
  };
  struct account {
    routing::account_ptr it;
    std::optional<jetstream_limits> limits; // nothing: it has no JetStream now
    std::shared_ptr<usage_meter> usage = std::make_shared<usage_meter>();
    stream_registry registry;
    std::map<std::string, stream> streams;
    std::uint64_t requests = 0, errors = 0;
  };
  struct spawned {
    stream_handle handle;
    stream_actor* direct;
  };

  account& entry(const routing::account_ptr& of);
  std::string answer(account& of, const api_subject& what, const api_request& request);
  std::string create(account& of, const api_subject& what, const api_request& request);
  std::string update(account& of, const api_subject& what, const api_request& request);
  std::string remove(account& of, const api_subject& what, const api_request& request);
  std::string list(account& of, const api_subject& what, const api_request& request);
  jetstream_account_info info_of(const account& of) const;
  stream_registry::rules rules_for(const account& of) const;
  /// Begins a stream, or opens one that is stored.
  result<spawned> spawn(account& of, const stream_config& config, const storage::stream_meta& meta);
  stream_info_ptr ask(const stream_handle& stream) const;
  unknown_fields strictness() const {
    return parts_.options.strict ? unknown_fields::refused : unknown_fields::ignored;
  }

  manager_parts parts_;
  std::shared_ptr<usage_meter> usage_ = std::make_shared<usage_meter>();
  std::map<std::string, account> accounts_;
};

/// To be spawned detached.
manager_handle::behavior_type manager_actor(manager_handle::pointer self,
                                            std::shared_ptr<manager> state);

} // namespace troupe::jetstream

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::api_request_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::account_change_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::observe::jetstream_snapshot_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::report_streams)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::jetstream::finish_all)
