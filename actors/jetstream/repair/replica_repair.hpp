// Leads a replica from the damage that a start, a read, a digest or the scrubber has found, to
// whole files. It votes and acks all the time, but serves nothing.
//
//   found     the files are opened again, and the suspect segments are read in full
//   mending   it fetches the missing messages and writes those segments anew; then as `found`
//   mended    it applies entries, and asks a peer for its removals. Without its consumers, or with
//             files that differ, it takes a transfer instead
//   closing   once files and checkpoint are durable, the file `hole` goes
//
// It also replaces the cold part by a peer's, between two openings: if `cold.log` is damaged, if
// missing messages are cold at the peer, and for a transfer.
//
// Part of `stream_replica`.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/repair/cold_fetch.hpp"
#include "actors/jetstream/repair/patch_search.hpp"
#include "actors/jetstream/repair/scrubber.hpp"
#include "actors/jetstream/replica/replica_leader.hpp"
#include "actors/jetstream/report/replica_report.hpp"
#include "actors/reactor/restart_budget.hpp"

namespace troupe::jetstream {

class replica_repair {
public:
  replica_repair(const replica_parts& stream, raft::group_member& member,
                 const raft::raft_port& port, replica_report& report);

  /// The files were opened, and nothing has changed them. `noted`: by their file `hole`.
  void examine(const storage::file_marks& marks, storage::hole_kind noted);
  /// The files are given up.
  void on_dropped();
  /// Notes the damage that reads have met.
  void look_at_reads();
  /// An entry does not fit the files. Throws unless a repair can help.
  void on_difference(const std::string& text);

  /// The files have to be opened again, after this order.
  const std::optional<storage::mending_order>& order() const { return order_; }
  storage::hole_kind hole() const { return hole_; }
  /// Nothing may be written: a new frame would make the missing messages removed ones.
  bool has_flaws() const { return !flaws_.empty() || lacked_cold_.has_value(); }
  const std::vector<storage::sequence_range>& unknown() const { return unknown_; }
  /// No client has met that damage, so a leader has the time to hand over.
  bool has_scrubbed_damage() const { return scrubbed_damage_.has_value(); }

  /// While it serves. True once all segments were read and found intact since the first call for
  /// this `occasion`.
  bool verify(std::int64_t occasion);

  void on_note(raft::node_id from, patch_note note);
  void on_note(raft::node_id from, cold_note note);
  /// Reads some of the lists that a peer asks for, and sends them.
  void send_lists(raft::node_id to, const cold_request& asked);
  /// Returns the transfer that has waited for this opening.
  std::optional<transfer_receiver> take_transfer() { return std::exchange(paused_, std::nullopt); }
  /// In each turn while it has flaws.
  void mend();
  /// In each turn otherwise.
  void advance(replica_follower& follower, storage::replica_files& files, bool is_serving);

private:
  void begin(storage::hole_kind kind);
  /// Takes a step to get a cold part that reaches the entry. Returns it once it can be installed.
  std::shared_ptr<const storage::cold_record> fetch_cold(raft::log_index after);
  void help_transfer(replica_follower& follower);
  void write_flaw();
  [[noreturn]] void give_up() const;
  void end_sweep();
  void sweep(replica_follower& follower, storage::replica_files& files);
  bool apply_removals(storage::replica_files& files);
  void await_read(stream_seq missing);
  void close(const replica_follower& follower);
  void scrub(replica_follower& follower, bool is_serving);
  void ask(const std::optional<addressed_request>& request, nanos again_at);
  patch_peers peers() const;
  /// `then` is left out if the files are given up meanwhile.
  bool work_on_files(std::function<result<void>(const storage::stream_files&)> work,
                     std::function<void(const result<void>&)> then);
  nanos now() const { return s_.turns.home().now(); }

  replica_parts s_;
  raft::group_member& member_;
  const raft::raft_port& port_;
  replica_report& report_;
  scrubber scrubber_;
  restart_budget differences_;

  storage::hole_kind hole_ = storage::hole_kind::none;
  std::optional<storage::mending_order> order_;
  std::uint64_t fetched_ = 0;                  // messages, in this repair
  raft::log_index anticipated_{};              // patches may show the entries up to here
  nanos paused_until_{};                       // after a failure of the disk
  bool is_reported_ = false;                   // as having a hole
  std::uint64_t opening_ = 0;                  // counts them
  std::optional<raft::log_index> lacked_cold_; // a flaw until the cold part reaches this entry
  std::optional<transfer_receiver> paused_;

  // These hold for one opening.
  std::vector<storage::segment_flaw> flaws_; // the first is at the back
  std::vector<storage::sequence_range> unknown_;
  std::vector<std::uint64_t> mended_;
  std::optional<std::int64_t> verified_for_;
  std::unique_ptr<message_fetch> fetch_;
  std::unique_ptr<cold_fetch> cold_fetch_;
  std::unique_ptr<removal_sweep> sweep_;
  raft::log_index
      swept_cold_{};     // the entries up to here check the messages that are cold at a peer
  std::string removals_; // of a patch, not applied yet
  std::uint64_t removals_done_ = 0;
  std::optional<std::pair<std::uint64_t, nanos>> scrubbed_damage_; // segment; time for a handover
  bool is_working_ = false;                                        // on another thread
};

} // namespace troupe::jetstream
