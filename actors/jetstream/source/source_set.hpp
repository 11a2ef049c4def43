// The mirror or the sources of one stream.
//
// A mirror goes on behind the stream's last sequence. A source's position stands in the header of
// each message that it has copied. Those messages may be removed, so a checkpoint in the consumer
// log has all positions too; a start reads the checkpoint, then the messages behind it. A
// checkpoint is written with the removal of a source's newest copy at the latest.
//
// A source that an edit has changed takes the position of the one that it replaces. A start finds
// such an edit by comparing the checkpoint with the configuration, so the two need not be written
// together.
//
// A stream that was imported or restored may have neither for a source. If it has removed messages,
// that source goes on at the time of the stream's last message, as in nats-server.
//
// Pure; arguments and results are wall times.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/requests/stream_requests.hpp"
#include "actors/jetstream/source/source_core.hpp"
#include "actors/jetstream/stream/wall_time.hpp"
#include "storage/consumer_log.hpp"
#include "storage/source_checkpoint.hpp"

namespace troupe::jetstream {

class source_set {
public:
  /// `log` is nullptr for a stream in memory.
  source_set(source_host host, storage::consumer_log* log) : host_(std::move(host)), log_(log) {}

  /// Follows the stream's configuration.
  void configure();
  /// After the first configure().
  void load(const storage::metadata_text& checkpoint);
  void on_stream_deleted();

  /// `to`: the inbox. Called in the middle of a match.
  void on_message(std::string_view to, const published_message& m, std::int64_t wall,
                  held_answers& out);
  bool has_backlog() const { return !waiting_.empty(); }
  /// Takes a bounded part of the deliveries that have had to wait for a read or for room.
  request_step drain_backlog(std::int64_t wall, held_answers& out);
  /// A bounded part of the other work that is due.
  request_step advance(std::int64_t wall);
  std::int64_t next_deadline() const {
    return host_.stream.clock().wall(
        std::min({std::max(deadline_, rests_until_), checkpoint_at_, drain_due()}));
  }
  /// Call it after a turn's removals. True if it has staged a checkpoint, which has to be written
  /// with them.
  bool checkpoint(std::int64_t wall);
  /// Adds the checkpoint as it would be now, for a stream without a log that gets one.
  void add_checkpoint_to(std::vector<storage::stored_consumer>& out);
  /// The text of such a checkpoint, for a backup. Empty for a mirror: its sequences say it all.
  std::string positions() const;

  /// By the last advance(): each inbox that has come (true) or gone, in order.
  const std::vector<std::pair<std::string, bool>>& inbox_changes() const { return inbox_changes_; }
  /// True once if those do not tell all: after the opening, or if serves_direct_gets() may have
  /// changed.
  bool take_change() {
    const bool has_other_deletions = host_.consumers.take_change_of_inboxes();
    return std::exchange(changed_, false) || has_other_deletions;
  }
  std::set<std::string> inboxes() const;
  /// The mirror answers direct gets of its origin.
  bool serves_direct_gets() const;
  void describe(stream_info& info, std::int64_t wall) const;

private:
  using inbox_index = std::multimap<std::string, source_core*, std::less<>>;
  using inbox_entry = std::optional<inbox_index::iterator>;
  struct indexed_source : source_core {
    using source_core::source_core;
    inbox_entry of_inbox, of_probe;
  };

  /// A source that an update has removed, until those that it has added are placed.
  struct removed_source {
    source_state state;
    bool is_checkpointed = false; // only newer messages change its position
    bool starts_by_time = false;  // at `start_time_`, since it has no position
  };
  using wanted_sources = std::map<std::string, const stream_source*>;

  void remove_unwanted(const wanted_sources& wanted);
  /// Places the added sources that replace removed ones.
  void place_successors();
  /// Calls `step`, and notes what it has changed in the source.
  template <class F>
  void run_source(source_core& source, std::int64_t now, F step);
  std::int64_t drain_due() const;
  /// Returns the number of sequences without a message, which rises with each removal.
  std::uint64_t removals() const;
  void delete_unused_consumers(std::int64_t now);
  void forget_replaced_sources();
  /// An empty inbox has no entry.
  void index_inbox(source_core& source, inbox_entry& entry, std::string_view inbox);
  request_step scan();
  void finish_scan();
  /// Calls `visit` for each unplaced key that this one names, until it returns false.
  template <class F>
  void for_unplaced(const std::string& key, F visit);
  void note_saved(const source_state& saved);
  void note_copy(std::string_view header, bool is_newer);
  void load_line(std::string_view line);
  std::string checkpoint_text(stream_seq last) const;

  source_host host_;
  storage::consumer_log* log_;
  std::map<std::string, indexed_source> sources_; // by source_key(); the mirror has the empty key
  inbox_index by_inbox_;
  std::list<source_core*> waiting_; // they have a backlog, and take turns
  std::int64_t drain_at_ = 0;       // steady; a removal ends that pause
  std::uint64_t removals_at_refusal_ = 0;
  read_attempts backlog_reads_;
  std::vector<std::pair<std::string, bool>> inbox_changes_;
  std::set<std::string> unplaced_;     // their positions are being searched
  std::set<std::string> unknown_;      // of those, the ones that the stream had when it was opened
  std::set<std::string> checkpointed_; // of those, the ones that the checkpoint has placed
  std::set<std::string> has_newer_copy_; // of those, the ones with a copy behind the checkpoint
  std::map<std::string, removed_source> removed_; // by key
  std::int64_t start_time_ = 0;                   // for those that stay unknown
  std::vector<const source_core*> unsaved_;       // they have stored copies since the checkpoint
  std::string saved_identity_;                    // of the mirror's origin
  std::string loaded_text_ = "0", added_lines_;   // of the checkpoint, while recovering
  stream_seq scan_from_{}, scan_end_{}, loaded_until_{}, saved_until_{};
  storage::metadata_writer checkpoint_entry_{storage::metadata_kind::sources};
  std::int64_t deadline_ = never, checkpoint_at_ = never; // steady
  std::int64_t rests_until_ = 0, checkpointed_at_ = 0;    // the same
  bool changed_ = false, is_open_ = false, has_passed_ = false;
  bool is_recovering_ = false; // the search for the positions at the opening is under way
};

} // namespace troupe::jetstream
