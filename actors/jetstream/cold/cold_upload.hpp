// Makes the next cold object of a stream from the batches of a snapshot.
//
// One thread at a time. Only add() waits, for the disk or, in a rewrite, for the cold store.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "actors/jetstream/cold/cold_tools.hpp"
#include "actors/jetstream/cold/offload_core.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/store_snapshot.hpp"

namespace troupe::jetstream {

struct cold_stream {
  std::uint64_t id = 0;
  const std::string& account;
  const stream_config& config;
};

offload_rules offload_rules_of(const stream_config& config, const cold_setup& setup);
/// Returns why the account may store nothing more; empty if it may.
std::string share_obstacle(const cold_tools& tools, const std::string& account,
                           std::uint64_t uncounted_bytes = 0);
/// Describes the local messages for the core. A miss leaves the amounts too low.
storage::attempt<offload_view> view_local_messages(const storage::stream_store& store,
                                                   const offload_rules& rules, std::int64_t wall);

class cold_upload {
public:
  static constexpr storage::snapshot_limits snapshot_sizes{
      .slots_per_step = 32'768, .batch_bytes = 2 << 20, .lists_gaps = false};

  /// Takes the oldest local messages while they are due.
  cold_upload(const cold_tools& tools, const cold_stream& stream,
              const storage::stream_store& store, const offload_core::upload& due);
  /// Takes the messages that are left of an object.
  cold_upload(const cold_tools& tools, const cold_stream& stream, const storage::cold_row& old);

  const std::string& name() const { return name_; }
  /// Returns where the next batch has to begin; after an error, the unread message.
  stream_seq next() const { return next_; }
  bool is_full() const { return next_ >= end_; }
  bool is_rewrite() const { return !due_; }
  result<void> add(storage::snapshot_batch& batch);
  /// Leaves out the message that add() could not read.
  void skip() { ++next_; }
  /// Ends the upload's part, and frees its memory. Errors: `not_found` if it has no message.
  result<storage::built_object> finish();

private:
  void begin(const cold_tools& tools, const cold_stream& stream, storage::cold_row row,
             storage::object_limits limits);
  bool is_due(const storage::message_view& message) const;

  std::optional<offload_core::upload> due_;
  std::string name_;
  storage::data_key_ptr cluster_key_;
  stream_seq next_{}, end_{}, last_{};
  std::optional<storage::object_builder> builder_;
};

/// Uploads the full objects that are due in a store that is being restored. Waits for the disk and
/// the cold store. If the store takes none, the messages stay local.
result<void> offload_here(cold_tools& tools, const cold_stream& stream,
                          storage::stream_store& store, std::int64_t wall);

} // namespace troupe::jetstream
