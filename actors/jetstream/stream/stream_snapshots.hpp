// The snapshots that a stream has under way.
//
// A snapshot takes the staged messages and consumers at one instant, and is confirmed like any
// answer: once the commit log has committed that turn, and in a group once a quorum has shown that
// this replica still led. From then on it needs only the store, so it goes on at a follower.
// It fails when the node needs the space that it keeps.
//
// Part of the stream's actor.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "storage/store_snapshot.hpp"

namespace troupe::jetstream {

struct snapshot_head {
  std::optional<api_error> refusal{};
  snapshot_id id{};
  stream_info info{};
  std::vector<storage::stored_consumer> consumers{};
  std::string source_positions{};
  std::uint64_t lost = 0; // messages, to damage
};

/// All gaps come before the first batch.
struct snapshot_piece {
  std::optional<error> failure{}; // `io_failed`: the next message is unreadable
  std::vector<storage::sequence_range> gaps{};
  std::optional<storage::snapshot_batch> batch{};
};

class stream_snapshots {
public:
  using on_head = std::function<void(snapshot_head)>;

  explicit stream_snapshots(const stream_setup& setup) : setup_(setup) {}

  /// `head` has the info and the consumers of this instant. `answer` is called once.
  void begin(const begin_snapshot& order, snapshot_head head, storage::stream_store& store,
             commit_log& commits, on_head answer);
  /// The `snapshot_signal` with this body has left the commit log.
  void on_signal(std::string_view body, bool is_committed);
  /// The commit log has gone.
  void refuse_unconfirmed();
  /// For a stream that cannot commit.
  api_error refusal() const;

  snapshot_piece read(const read_snapshot& order);
  void end(snapshot_id id);
  void end_all();

  bool empty() const { return running_.empty(); }
  /// After each turn's write. True: call it again soon, also without a turn.
  bool check(bool has_sound_files, const storage_meter& node);

private:
  struct running {
    running(storage::stream_store& store, stream_seq from, space_meter& node)
        : messages(store, from), kept(node.kept) {}

    storage::store_snapshot messages;
    space_meter::part kept;
    // Until it is confirmed:
    on_head answer;
    snapshot_head head;
    const std::atomic<bool>* stopping = nullptr;
  };

  bool is_in_memory() const { return setup_.store.kind == storage::medium::memory; }
  space_meter& space() const;
  bool is_space_needed(const storage_meter& node) const;
  void release_space(running& one);

  const stream_setup& setup_;
  std::map<snapshot_id, running> running_;
  std::uint64_t begun_ = 0;
};

} // namespace troupe::jetstream
