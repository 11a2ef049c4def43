// All that is stored of one stream: its messages and its consumers.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/jetstream/stream/opened_store.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/consumer_log.hpp"
#include "storage/log/log_records.hpp"
#include "storage/replica/mending.hpp"

namespace troupe::jetstream {

struct stream_files {
  opened_store messages;
  std::unique_ptr<storage::consumer_log> consumers;
  storage::hole_kind hole = storage::hole_kind::none; // of a replica, as its folder notes
};

/// The part of a suspended stream that its files lack, and that its new files need.
struct unfiled_state {
  /// Of a stream without a group: its consumers and metadata. Those in its log have a number.
  std::optional<std::vector<storage::stored_consumer>> entries{};
  /// Of a replica: the commands that no log keeps. Some may be uncommitted.
  std::vector<raft::log_entry> commands{};

  /// Returns the entries of the stream's log together with those that it lacks.
  std::vector<storage::stored_consumer> complete(std::vector<storage::stored_consumer> logged,
                                                 storage::medium kind) const;
};

storage::extent_rule extent_rule_of(const stream_config& config, storage::medium kind,
                                    bool is_replica);

/// Opens the messages of a stream as its actor needs them. Logs the damage that it finds, under
/// `label`. Waits for the disk, and calls `on_segment` meanwhile.
result<opened_store> open_stream_store(storage::file_system& files, storage::store_options options,
                                       const stream_config& config, std::string_view label,
                                       bool is_replica, std::function<void()> on_segment = {});

/// Opens the messages in that way, and the consumers. It takes the messages out of `prepared`
/// instead, if those were opened for this role.
result<stream_files> open_stream_files(storage::file_system& files,
                                       const storage::store_options& options,
                                       const stream_config& config, std::string_view label,
                                       bool is_replica = false, prepared_store* prepared = nullptr);

} // namespace troupe::jetstream
