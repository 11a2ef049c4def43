// This node's member of the meta group: applies the catalog, keeps its file, copies it from the
// leader when it is behind the log, and while it leads answers the calls that need the leader.
//
// Part of the meta actor. Throws if it cannot go on; the actor then makes it anew from the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/jetstream/handover/succession.hpp"
#include "actors/jetstream/meta/call_port.hpp"
#include "actors/jetstream/meta/meta_core.hpp"
#include "actors/jetstream/meta/save_schedule.hpp"
#include "actors/jetstream/replica/note_pieces.hpp"
#include "actors/raft/group_member.hpp"

namespace troupe::jetstream {

/// The streams whose entries have changed, by account and name.
struct catalog_changes {
  bool is_all = false;
  std::set<std::pair<std::string, std::string>> streams;
};

class meta_replica {
public:
  meta_replica(const meta_context& context, raft::domain_id domain, stored_meta stored);
  /// The calls that wait end as `unknown`.
  ~meta_replica();
  meta_replica(const meta_replica&) = delete;
  meta_replica& operator=(const meta_replica&) = delete;

  void advance();
  nanos next_due() const;
  void set_view(domain_view view);
  /// A call to the meta leader, or a `seize_call`.
  void serve(raft::node_id from, call_body call, call_port::on_reply reply);

  /// See `member_core`.
  void on_return(raft::node_id node, bool is_empty);

  const raft::group_member& member() const { return member_; }
  void on_log_result(raft::log_result& what) { member_.take(what); }
  const meta_catalog& catalog() const { return catalog_; }
  /// Returns the term in which this node decides on changes, or 0.
  std::uint64_t leading_term() const { return leads() ? value(leader_term_) : 0; }
  const domain_view& view() const { return view_; }
  /// The catalog has all entries up to here.
  raft::log_index applied() const;
  /// Since its start the catalog has been current, so it is no older than the node's streams.
  bool has_been_current() const { return has_been_current_; }
  /// Of the newest entry that this node can have acted on before its start.
  raft::log_index index_at_start() const { return index_at_start_; }
  catalog_changes take_changes() { return std::exchange(changes_, {}); }

private:
  struct held_reply {
    raft::log_index after{};
    std::uint64_t round = 0;
    call_reply reply;
    call_port::on_reply send;
    call_shares::owner owner;
  };

  void load(found_catalog file);
  void apply_commands();
  void apply(const raft::log_entry& entry);
  void consider_handover();
  void check_leadership();
  void hold(held_reply reply);
  void stop_leading();
  bool leads() const { return leader_ && member_.is_leader() && member_.term() == leader_term_; }
  void want_voters();
  bool is_removing_voter() const;
  void seize(const seize_call& call, call_port::on_reply reply);
  call_reply decide(raft::node_id from, call_body call);
  std::string step_down(const step_down_call& call);
  void exchange_catalog();
  void send_catalog(raft::node_id to, const head_request& asked);
  void ask_for_catalog();
  void on_piece(const note_piece& piece);
  void on_snapshot(std::string bytes);
  void install(parsed_catalog theirs);
  void save_if_due();
  void checkpoint(raft::log_position saved);
  catalog_snapshot snapshot() const;

  const meta_context& context_;
  raft::domain_id domain_;
  raft::group_member member_;
  meta_catalog catalog_;
  raft::log_index loaded_{}; // the file's entry, which may be ahead of the log's checkpoint
  raft::log_index index_at_start_{};
  catalog_changes changes_{true, {}};
  domain_view view_;

  std::optional<meta_core> leader_;
  raft::term_number leader_term_{};
  std::deque<held_reply> held_;
  call_shares held_shares_;
  std::optional<std::pair<seize_call, call_port::on_reply>> seizure_; // until it leads
  std::optional<raft::node_id> successor_;
  disk_pace pace_;
  nanos hand_over_at_{}; // the earliest that nobody has asked for

  /// The copying of the catalog from one leader.
  struct catalog_copy {
    raft::term_number term{};
    piece_receiver pieces{};
    nanos began{}, timeout{}; // of the piece under way
  };
  catalog_copy copy_;
  piece_sender pieces_;
  std::set<raft::node_id> encoding_for_;
  save_schedule saves_;
  nanos checkpoint_at_ = nanos::max(), ask_at_{};
  std::optional<nanos> rests_until_; // no entry is applied before
  bool is_saving_ = false;           // or parsing a copy, in order to save it
  bool has_been_current_ = false;
  std::shared_ptr<void> alive_ = std::make_shared<char>();
};

} // namespace troupe::jetstream
