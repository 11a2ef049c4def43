// One leadership of a replica: runs the stream's service ahead of the commit, proposes the effects
// of each turn as one entry, and sends a turn's output once the group has confirmed it.
//
// The configuration in force is an entry of `stream_metadata`, so that no later leader
// applies limits which the stream has left behind. A leader with a paged store does not stage an
// update that ends paging. It serves on while the followers reopen their files, and leaves the
// update to the first of them.
//
// Part of `stream_replica`. Its owner checks `still_leads` before each call.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "actors/jetstream/replica/replica_follower.hpp"
#include "actors/jetstream/replica/replicated_log.hpp"
#include "actors/jetstream/replica/waiting_pulls.hpp"
#include "actors/jetstream/stream/stream_role.hpp"

namespace troupe::jetstream {

using replica_parts = role_parts;

struct leader_parts {
  raft::group_member& member;
  storage::replica_files& files;
  storage::consumer_log& log;
  commit_core& commits;
  replica_follower& follower;
  waiting_pulls& pulls;
};

/// Sends the pulls of earlier terms that a follower knows to its leader, once in a term.
void hand_in_pulls(waiting_pulls& pulls, raft::group_member& member);

class replica_leader final : private routing::producer, private link_waiter {
public:
  /// Starts the service. The member may serve.
  replica_leader(const replica_parts& stream, const leader_parts& group);
  /// Ends the service. API calls that wait are told that their outcome is unknown; publishers hear
  /// nothing, since their entries may yet be committed.
  ~replica_leader();
  replica_leader(const replica_leader&) = delete;
  replica_leader& operator=(const replica_leader&) = delete;

  bool still_leads() const { return g_.member.is_leader() && g_.member.term() == term_; }
  /// The service's turn, and its entry.
  void work();
  /// The next `work` proposes an entry, even without a change.
  void force_entry() { owes_entry_ = true; }
  /// Sends the output of the turns that are confirmed.
  void release();

  /// The service takes nothing more; what it has staged is proposed with the next `work`.
  void drain();
  bool is_draining() const { return is_draining_; }
  /// Not before the turn that `drain` asks for, which may have notices.
  bool is_drained() const {
    return is_draining_ && log_.next_due() != nanos::min() && log_.is_empty() && is_clean();
  }
  /// The files have no change that is not committed.
  bool is_clean() const;
  /// The stream is deleted: its waiting clients hear that at once.
  void end_requests();
  nanos stalled_since() const { return log_.stalled_since(); }
  /// Of the configuration; 0 while a newer one is not committed.
  std::uint64_t committed_version() const { return version_after_ ? 0 : version_; }
  /// Returns whether the catalog has a newer configuration than the log.
  bool has_unstaged_update() const { return s_.setup.place.version > version_; }
  /// Returns whether it has postponed an update, and a follower that is ready should take over.
  bool wants_successor() const { return s_.turns.home().now() >= wants_successor_at_; }
  /// Returns until when its followers may be reopening. They stop to confirm entries if too many
  /// wait for that.
  nanos awaits_followers_until() const {
    return reopens_at_ == nanos::max() ? nanos{} : reopens_at_;
  }
  /// Returns whether it has to drain and reopen its files, even without a successor.
  bool must_reopen() const {
    return s_.core.awaits_resident_store() || s_.turns.home().now() >= reopens_at_;
  }

private:
  void load_config(const storage::stream_metadata& stored);
  /// Stages the stream's configuration if the catalog has a newer one than the log.
  void update_config();
  void postpone_update();
  /// Proposes the store's changes within a turn. Returns false if they must not be committed.
  bool end_entry();
  void seal();
  void count_traffic(std::size_t messages, std::size_t entry_bytes);
  void tell_pulls();
  void tell_voters(pulls_note note);
  // Of an earlier leader.
  void take_pulls(const std::string& reply, const pull_inbox& inbox);
  void end_pulls(const std::string& reply, const pull_inbox& inbox);
  /// Subscribes to the repeats of the workers' servers, once the stream has a consumer.
  void ask_for_repeats();
  /// Within a match.
  void take_repeats(const routing::message& m);

  routing::requester_text describe_requester(const routing::requester_view&) const override {
    return {};
  }
  void pause_for_link(reactor_index target) override;
  void link_opened(reactor_index target) override;

  replica_parts s_;
  leader_parts g_;
  raft::term_number term_;
  replicated_log log_;
  const std::string repeat_group_;
  bus_subscriptions repeats_;
  std::optional<nanos> asked_at_; // for the repeats
  storage::metadata_writer config_entry_{storage::metadata_kind::config};
  std::uint64_t version_ = 0;                    // of the staged configuration
  std::optional<raft::log_index> version_after_; // the entry that has it, until that is committed
  std::uint64_t full_links_ = 0;                 // by reactor
  nanos wants_successor_at_ = nanos::max(), reopens_at_ = nanos::max(); // see `postpone_update`
  bool is_draining_ = false, has_passed_pulls_ = false, owes_entry_ = false;
};

} // namespace troupe::jetstream
