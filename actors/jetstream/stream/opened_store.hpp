// A stream's store, and what else of its messages counts when it is opened.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/stream/dedupe_table.hpp"
#include "actors/reactor/clock_trust.hpp"
#include "protocol/jetstream/sequence.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "protocol/result.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

/// The id of a message that was stored lately, or its `storage::hashed_id`.
struct known_id {
  std::string id;
  stream_seq seq{};
  std::int64_t time = 0;
};

/// A part of a stream's table of ids.
struct id_page {
  std::uint64_t begin = 0; // its position in the table; 0: no id is before it
  std::vector<known_id> ids;
};

struct opened_store {
  std::unique_ptr<storage::stream_store> store;
  dedupe_table ids;                        // with wall times
  std::string last_id;                     // of the last message, however old
  clock_trust trust = clock_trust::system; // in the time by which `ids` were chosen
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
                                id_form form = id_form::hash);

} // namespace troupe::jetstream
