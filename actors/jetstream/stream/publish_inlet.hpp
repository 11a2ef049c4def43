// A stream's subscriptions to its subjects, and its side of stamped publishes: keeps the
// `sender_table` in the log, answers probes and sends receipts.
//
//   plain -> announcing   a catalog has adopted the running stream; it joins its publish group too
//         -> stamped      it takes the messages of that group instead
//
// Its stream imports then go through the same steps, and become `import_feeds`.
//
// Part of `stream_service`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/jetstream/commit/commit_log.hpp"
#include "actors/jetstream/stream/import_feeds.hpp"
#include "actors/jetstream/stream/sender_log.hpp"
#include "actors/jetstream/stream/stream_bus.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"

namespace troupe::jetstream {

class publish_inlet {
public:
  /// `on_message` also gets the probes, so that they keep their place. `on_imported` gets those
  /// and the messages of the feeds.
  publish_inlet(stream_setup& setup, stream_bus& bus, stream_turns& turns,
                const bus_subscriptions::handler& on_message, import_feeds::handler on_imported,
                const bus_subscriptions::handler& on_traced);

  /// `log`: nullptr without a group. `follows_relay`: the last leader may still subscribe.
  void load(commit_log& commits, storage::consumer_log* log, const storage::stream_metadata& stored,
            bool follows_relay);
  /// Publishers do not wait for a next leader on the subjects that this ends.
  void set_subjects(const std::vector<std::string>& subjects);
  /// They do wait after this. May be called repeatedly.
  void close();
  /// As `close`, but keeps the subscriptions, and the senders for the next `load`.
  void pause();
  /// In each turn, unless a relay is busy. Returns when it is due next.
  nanos advance();

  /// False: it is not its sender's next message.
  bool accept(const publish_stamp& stamp) {
    return table_ && (stamp.tag == 0 || stamp.tag == leadership_) && table_->accept(stamp, now());
  }
  void on_unstamped(const routing::message& m) {
    has_far_publishers_ |=
        table_ && m.producer.is_remote() && !m.reply.empty() && bus_.has_leaf_connections();
  }
  /// A hub may have sent it messages, and a handover has to wait for those under way.
  bool has_far_publishers() const { return has_far_publishers_; }
  void on_probe(const publish_stamp& probe) {
    if (table_ && probe.number != 0) asked_[probe.sender] = probe;
  }
  /// Adds this turn's receipts to the answers, and answers the probes. `records`: false if nothing
  /// was stored and the log has no room.
  void seal(bool records = true);
  /// For an answer of the kind `receipt`. `refusal`: not empty if the write has failed.
  void send_receipt(std::string_view body, std::string_view refusal);

  /// Returns whether the inlet subscribes to the probe's subject, which makes senders stamp.
  bool invites_stamps() const { return table_ && invites_stamps_; }
  /// Returns whether the inlet will invite further stamps within a second, or after its next
  /// commit.
  bool is_about_to_stamp() const {
    return table_ ? !invites_stamps_ || !has_feeds_ : setup_.place.id != 0;
  }
  /// Returns whether it takes imported messages from feeds.
  bool has_feeds() const { return has_feeds_ && invites_stamps(); }
  /// nullptr unless it takes stamps.
  const std::shared_ptr<sender_table>& senders() const { return table_; }
  /// The group of its subscriptions.
  std::string_view queue() const { return table_ ? group_ : bus_.queue(); }

  /// Counts a message as taken that is not stored here. False: it is not its sender's next one.
  bool take_over(const publish_stamp& stamp);
  /// Sends the receipts for the messages that a relay has taken over, so that their senders neither
  /// repeat them nor give them up if the move is disturbed.
  void confirm_taken_over();
  /// After a clean handover to a replica that the senders cannot reach, once the relay has
  /// unsubscribed.
  void announce_move();

private:
  void load_table(commit_log& commits, storage::consumer_log* log,
                  const storage::stream_metadata& stored, bool follows_relay);
  nanos advance_feeds();
  void take_imported(const routing::message& m, const publish_stamp& stamp);
  void forget_route(std::uint64_t sender);
  void begin_stamps(std::shared_ptr<sender_table> table, bool is_logged);
  void subscribe(const std::set<std::string>& filters);
  void send(std::uint64_t sender, std::vector<publish_receipt> receipts);
  nanos now() const { return turns_.home().now(); }

  stream_setup& setup_;
  stream_bus& bus_;
  stream_turns& turns_;
  bus_subscriptions subjects_, probes_, ignored_;
  routing::stream_subjects::entry answered_{bus_.stored_subjects()}; // without a publish group
  import_feeds::handler on_imported_;
  import_feeds feeds_;
  std::map<std::uint64_t, import_route> routes_; // of the senders of feeds
  bool has_feeds_ = false;
  nanos feeds_at_ = nanos::max(); // while it announces them
  std::set<std::string> filters_; // they outlast `close`
  std::string group_, ack_start_;
  commit_log* commits_ = nullptr; // while it is open
  std::shared_ptr<sender_table> table_;
  std::optional<sender_log> log_;
  std::map<std::uint64_t, publish_stamp> asked_; // the probes of this turn, by sender
  std::uint64_t leadership_ = 0;
  nanos stamps_at_ = nanos::max(); // while it announces
  bool has_far_publishers_ = false, is_paused_ = false;
  /// Set once the table is committed. A successor without the table may take plain publishes, and
  /// would store a sender's repeats twice.
  bool invites_stamps_ = false;
};

} // namespace troupe::jetstream
