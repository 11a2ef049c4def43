// Carries out the steps of `offload_core` for one stream, and reports the stream's cold figures.
//
//   upload, rewrite   commit the name -> build from a snapshot -> PUT -> commit the row
//   order             commit it
//   deletion          list the claims -> DELETE -> commit that
//
// Lanes do all that waits, and the store is changed only within work(). Part of the service of a
// stream that uses cold storage, so it ends with the leadership. Thread: the stream's reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/cold/cold_upload.hpp"
#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"

namespace troupe::jetstream {

struct offloader_parts {
  const stream_setup& setup;
  stream_core& core;
  commit_log& commits;
  stream_turns& turns;
  alarm_timer& alarm;
};

class stream_offloader {
public:
  explicit stream_offloader(const offloader_parts& parts);
  ~stream_offloader();
  stream_offloader(const stream_offloader&) = delete;
  stream_offloader& operator=(const stream_offloader&) = delete;

  /// Takes over the stream's new configuration.
  void on_change();
  /// Goes on with the present step, or begins one. Call it in each turn.
  void work(std::int64_t wall);
  /// Takes the `cold_signal`.
  void on_committed();

private:
  using call = std::function<void()>;
  struct upload_state;

  /// Totals and worn rows of the cold segments, cached between looks.
  struct row_survey {
    std::uint64_t messages = 0, objects = 0, object_bytes = 0;
    std::vector<offload_view::worn_row> worn{};
  };

  void look(std::int64_t wall);
  const row_survey& survey_rows();
  /// Removes the expired part of the first cold segment, if that outlasts `max_age`.
  void cut_expired(std::int64_t wall);
  /// Prefetches, and then looks again. `is_reading` is set meanwhile.
  void read_and_look(stream_seq missing, bool& is_reading);
  /// Returns why this node may not change the cold store; empty if it may.
  std::string claim_obstacle(const cold_claims::view& claims) const;
  void check_listing();
  /// Goes on with a request of `troupe cold`. Returns false while that holds up further steps.
  bool answer_operator();

  void begin(const offload_core::upload& due);
  void begin(const offload_core::rewrite& of);
  void begin(const offload_core::order& all) {
    commit(all.changes, [this] { end_step({}); });
  }
  void begin(const offload_core::deletion& of);
  /// `make` runs once the store answers, and the node has the memory for one more upload.
  void begin_upload(const std::function<std::optional<cold_upload>()>& make);
  void read_batch();
  void put_object();
  void store_object();
  void end_step(const result<void>& how);

  /// Stages the orders. `then` follows their commit.
  void commit(const std::vector<storage::cold_order>& orders, call then);
  void after_commit(call then);
  /// Runs `work` in the lane. `then` follows if that succeeds; otherwise the step fails.
  void elsewhere(work_lane& lane, std::function<result<void>()> work, call then);
  /// Returns a call that has the next work() run `then`, unless this object has ended.
  call resuming(call then);
  storage::stream_store& store() const { return s_.core.store(); }
  cold_stream stream() const;
  nanos now() const { return s_.turns.home().now(); }

  offloader_parts s_;
  cold_tools& tools_;
  offload_core core_;
  const std::shared_ptr<const void> life_ = std::make_shared<char>();
  call next_, committed_; // of the present step
  nanos next_at_{}, look_at_{}, list_at_;
  std::shared_ptr<upload_state> upload_;
  std::optional<storage::store_snapshot> snapshot_;
  std::optional<cold_inquiry> inquiry_;
  std::string failure_; // of the last upload
  std::optional<row_survey> survey_;
  stream_seq old_until_{}; // cut_expired() has found no young message before it
  bool is_reading_local_ = false, is_reading_cold_ = false;
};

} // namespace troupe::jetstream
