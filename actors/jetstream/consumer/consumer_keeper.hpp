// Carries a `durables_core`: lets the durable consumers of a memory stream outlive the memory of
// all its replicas.
//
// An edit leaves only once the stream has committed the turn that made it. So it shows committed
// consumers, and a deposed leader cannot build on a revision of its successor.
//
// Part of the stream's service. Idle until the stream is in a catalog.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/consumer/consumer_set.hpp"
#include "actors/jetstream/consumer/durables_core.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"
#include "actors/jetstream/stream/stream_turns.hpp"
#include "actors/reactor/inbox.hpp"

namespace troupe::jetstream {

struct keeper_parts {
  const stream_setup& setup;
  stream_turns& turns;
  alarm_timer& alarm;
  consumer_set& consumers;
  commit_log& commits;
  storage::consumer_log* log; // nullptr without a group
};

class consumer_keeper final : private durable_watcher, private durables_port {
public:
  /// After the stored consumers are loaded, and before the first publish: restores the consumers.
  consumer_keeper(const keeper_parts& parts, const storage::stream_metadata& stored);
  ~consumer_keeper() { p_.consumers.watch(nullptr); }
  consumer_keeper(const consumer_keeper&) = delete;
  consumer_keeper& operator=(const consumer_keeper&) = delete;

  void begin_turn();
  void end_turn();
  /// The `keeper_signal` of `end_turn` has left the commit log.
  void on_committed();

  std::uint64_t last_change() const { return core_.last_change(); }
  bool is_kept(const std::string& name, std::uint64_t change) const {
    return core_.is_kept(name, change);
  }
  /// Adds its metadata as staged, for a stream without a log that gets one.
  void add_marker_to(std::vector<storage::stored_consumer>& out) const;

private:
  void start();
  void stage_marker();
  void on_reply(const std::string& failure);
  consumer_board& board() const { return *p_.setup.tools->cluster->consumers; }
  consumer_edit empty_edit() const;
  nanos now() const { return p_.turns.home().now(); }

  void on_changed(const std::string& name) override { core_.on_changed(name); }
  std::optional<api_error> check_room() const override;
  std::vector<std::string> names() const override;
  kept_ptr find(const std::string& name) const override;
  void restore(const kept_consumer& one) override;
  void remove(const std::string& name) override { p_.consumers.remove(name); }

  keeper_parts p_;
  storage::metadata_text marker_; // `durables_core::reached`, as staged
  durables_core core_;
  consumer_edit staged_;
  /// Takes the reply to the edit under way, which may outlive this object.
  std::shared_ptr<mpsc_inbox<std::string>> reply_ = std::make_shared<mpsc_inbox<std::string>>();
  nanos retry_at_{};
  unsigned failures_ = 0; // in a row
  bool has_started_ = false;
};

} // namespace troupe::jetstream
