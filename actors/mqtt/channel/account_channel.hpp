// All that the MQTT connections of one account on one reactor share: the way to the session store
// and to retained messages, the takeover notices of other servers, and an inbox for answers.
//
// Pure, over `channel_port`. Messages come in by `on_message`, and `work` does the rest.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "actors/mqtt/channel/channel_core.hpp"
#include "actors/mqtt/channel/channel_member.hpp"
#include "actors/mqtt/channel/store_finder.hpp"
#include "actors/mqtt/retained/retained_page.hpp"

namespace troupe::mqtt {

/// For monitoring.
struct channel_status {
  uint64_t connections = 0;
  std::string_view state{};
  std::string reason{}, domain{};

  bool operator==(const channel_status&) const = default;
};

class account_channel {
public:
  account_channel(channel_port& port, channel_id id);
  account_channel(const account_channel&) = delete;
  account_channel& operator=(const account_channel&) = delete;

  // -- for the actor

  /// Tells other servers of the client id.
  channel_member& join(member_client& client);
  /// May be called within a match.
  bool on_message(const routing::message& m);
  /// True: there is more to do.
  bool work();
  nanos next_due() const;
  /// The configuration has changed.
  void on_new_terms();
  /// Other servers have come or gone.
  void on_new_census() { finder_.expect_change(); }
  /// It has clients, and JetStream may yet come.
  bool awaits_jetstream() const { return next_search() != nanos::max(); }
  void close_clients(closed_reason why);
  /// No member is left, and nothing is under way.
  bool is_idle() const { return members_.empty() && api_.is_idle() && ending_leases_.empty(); }
  /// The last call.
  void end(closed_reason why);
  bool has_clients() const { return connections_ > 0; }
  channel_status status() const;

  // -- for members and connections

  channel_port& port() const { return port_; }
  api_calls& api() { return api_; }
  const std::string& domain() const { return finder_.domain(); }
  bool has_store() const { return finder_.verdict() == store_verdict::found && link_.is_known(); }
  /// For now; a search may be under way.
  bool lacks_store() const { return finder_.verdict() == store_verdict::none; }
  bool has_no_store() const { return lacks_store() && !finder_.is_searching(); }
  const std::string& why_no_store() const { return finder_.why(); }
  /// It knows where messages and retained messages go.
  bool is_settled() const { return has_store() || (lacks_store() && has_memory_); }
  bool takes_sessions() const;
  /// The store is about to give this channel up, and to publish its wills.
  bool is_cut_off() const { return is_cut_off_; }
  bool has_heard_store_since(nanos time) const { return link_.heard_at() > time; }
  channel_id id() const { return id_; }
  bool has_go_sessions() const { return finder_.has_go_sessions(); }
  bool awaits_copies() const { return finder_.has_go_consumers(); }
  /// Connections with waiting steps are not read; beyond that, messages are refused.
  bool is_congested() const { return held_bytes + link_.backlog_bytes() > congested_bytes; }
  bool is_overrun() const { return held_bytes + link_.backlog_bytes() > 8 * congested_bytes; }

  bool has_many_leavers() const { return members_.size() - connections_ > 65'536; }

  /// Returns its number.
  uint64_t submit(const operation& op);
  void submit(const operation& op, const channel_member& from, awaited_by who, uint64_t serial = 0);
  /// The header block with `Nmqtt-Live` for a message with QoS 1 or 2. Empty: it needs none.
  std::string mark_live_groups(const message_parts& message);
  /// Publishes a message with QoS 1 or 2 for nats-server and the stores of other domains.
  void copy_for_others(const message_parts& message) {
    if (makes_copies_) copy(message);
  }
  /// False: nobody has taken the request.
  bool ask_for_page(const channel_member& from, page_request what);
  std::string reply_for(char kind, member_id member, uint64_t number) const;
  std::string inbox_for(member_id member, uint64_t number);
  void search_again() { finder_.search(std::chrono::seconds(2)); }
  /// Its `advance` is called in this turn.
  void touch(channel_member& member);
  void on_left(channel_member& member);
  /// In the next turn, when the messages of this one have left for other reactors.
  void end_lease(std::shared_ptr<void> lease) { ending_leases_.push_back(std::move(lease)); }

  size_t held_bytes = 0; // in the steps of its members

private:
  static constexpr size_t congested_bytes = size_t{16} << 20;

  struct awaited_outcome {
    uint64_t number = 0;
    member_id member{};
    uint64_t serial = 0;
    awaited_by who = awaited_by::step;
  };
  struct received {
    std::string subject, body;
  };

  channel_member* find(member_id id);
  void take(const received& in);
  void take_parcel(std::string_view bytes);
  void take_answers(std::string_view bytes);
  void take_outcomes(const outcomes& done);
  void take_pub_ack(channel_member& member, uint64_t ticket, std::string_view json);
  void announce(channel_member& member);
  void take_notice(std::string_view hash, std::string_view json);
  void copy(const message_parts& message);
  void follow_verdict();
  nanos next_search() const;
  void reset();
  void tick(nanos now);
  void let_clients_go();
  void advance_touched();
  const std::string& retained_domain() const;

  channel_port& port_;
  const channel_id id_;
  const std::string subject_, inbox_;
  api_calls api_;
  store_finder finder_;
  channel_core link_;
  std::unordered_map<member_id, std::unique_ptr<channel_member>> members_;
  channel_member* last_found_ = nullptr;
  std::set<std::pair<uint64_t, member_id>> by_hash_;
  std::vector<member_id> touched_;
  std::set<member_id> ticking_;
  std::vector<std::shared_ptr<void>> ending_leases_;
  std::deque<awaited_outcome> awaited_;
  std::deque<received> inputs_;
  size_t input_bytes_ = 0;
  json_reader reader_;
  std::string store_subject_, store_queue_, copy_subject_;
  uint64_t last_member_ = 0, connections_ = 0;
  nanos tick_at_{}, reported_at_{}, troubled_since_{};
  bool has_memory_ = false, makes_copies_ = false, has_copied_ = false, is_cut_off_ = false;
  bool store_obeys_marks_ = false;
  bool hears_notices_ = false, has_inbox_ = false, was_ready_ = false, is_troubled_ = false;
};

} // namespace troupe::mqtt
