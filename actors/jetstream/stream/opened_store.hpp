// A stream's store, and what else of its messages counts when it is opened.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "actors/jetstream/stream/dedupe_table.hpp"
#include "actors/reactor/clock_trust.hpp"
#include "protocol/jetstream/sequence.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/result.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

struct opened_store {
  /// Appends a message that another server has stored, and notes its id as an opening would.
  void append(std::string_view subject, std::string_view headers, std::string_view body,
              std::int64_t time);
  /// Uses up sequences without a message.
  void skip(std::uint64_t count, std::int64_t time);

  std::unique_ptr<storage::stream_store> store;
  dedupe_table ids;                        // with wall times
  std::string last_id;                     // of the last message, however old
  clock_trust trust = clock_trust::system; // in the time by which `ids` were chosen
};

/// A store that was opened and filled before its stream has an actor. The actor takes it over, so
/// its start reads none of the messages and indexes again.
struct prepared_store {
  std::shared_ptr<storage::file_system> files; // outlives `messages`
  opened_store messages;
  bool is_replica = false; // it serves only in the role for which it was opened
};

/// The ids that a stream no longer needs. Freeing many takes too long for a reactor.
struct retired_ids {
  dedupe_table table;
  storage::id_ledger ledger;
};

/// Returns whether the index of old messages may stay on the disk. The other streams remove or look
/// up old messages within a publish or an ack, which cannot wait for a page.
bool may_page(const stream_config& config);

/// Opens or begins it. Waits for the disk. `window`: of how long ids count, before `now`.
result<opened_store> open_store(storage::file_system& files, storage::store_options options,
                                std::chrono::nanoseconds window, std::int64_t now,
                                clock_trust trust = clock_trust::system,
                                std::function<void()> on_segment = {});

} // namespace troupe::jetstream
