// All other servers, as the shards of one account see them: one more shard, behind those of the
// reactors.
//
// The shards tell it their interest and send it their batches; what links read goes to them in the
// same forms. Interest leaves before messages, in both directions. Pinned to the account's reactor,
// where `link_directory` calls it directly.
#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/links/forecast_core.hpp"
#include "actors/links/leaf_imports.hpp"
#include "actors/links/line_writer.hpp"
#include "actors/links/link_directory.hpp"
#include "actors/links/link_stamps.hpp"
#include "actors/links/offer_core.hpp"
#include "actors/links/reply_core.hpp"
#include "actors/links/standby_core.hpp"
#include "actors/routing/cache_timer.hpp"
#include "actors/routing/remote_latency.hpp"
#include "protocol/peer/gateway_reply.hpp"

namespace troupe::links {

class link_shard final : public pinned<routing::shard_handle::base>, public turn_hook {
public:
  link_shard(caf::actor_config& cfg, routing::account_ptr account, const link_context& context);

  const char* name() const override { return "links"; }
  std::string fault_label() const { return account_ ? account_name() : ""; }
  const std::string& account_name() const { return account_->name(); }
  void describe_load(observe::actor_facts& facts) override {
    pinned::describe_load(facts);
    facts.kind = "link shard";
    if (account_) facts.name = facts.account = account_name();
  }

  /// Takes its place among the shards, and asks what they want. `on_informed` is called once: when
  /// all have answered, or in `close`.
  void open(std::function<void()> on_informed);
  /// The account is gone, or the node stops. No other call may follow.
  void close();

  /// The server's member, which joins at the first call.
  member& member_of(const remote_server& server, const server_link& link);
  member* find_member(const remote_server& server) const;
  /// The server has lost this link, and with it the interest that came by it.
  void detach(const remote_server& server, const server_link& link, bool was_last);

  /// False: a leaf connection has closed a loop.
  bool change_interest(member& from, const server_link& by, const peer_op& change);
  void deliver(member& from, server_link& by, const peer_op& op);

  /// Whoever ends claims here calls `publish_later`.
  interest_core& interest() { return interest_; }
  void publish_later();
  void at_turn_end() override;

protected:
  behavior_type make_behavior() override;

private:
  /// A message with what does not pass through the shards.
  struct passage {
    routing::message& m;
    reach how{};
    std::string_view origin{};       // the name of its leaf cluster
    std::string_view routed_reply{}; // `m.reply` with the gateway's prefix that it came with
    bool has_stamps = false;         // in `stamps_`
  };

  void take_interest(const routing::interest_batch& batch);
  void send_news();
  void send_all_news(reactor_index to);
  void share_interest();
  void follow_standby();
  void send_parked_pulls();
  bool stamp_on_entry(const passage& p);
  void follow_account();
  void take_batch(const routing::delivery_batch& batch);
  bool take_diverted(passage& p);
  void send_imported();
  void read_queues(const server_link& by, const peer_op& op, passage& p);
  void take_from_leaf(passage& p, server_link& by);
  void take_routed_reply(passage& p, const troupe::routed_reply& way);
  bool send_routed_reply(const passage& p);
  bool send_by_hash(const passage& p, link_kind kind, std::string_view hash);
  bool route(const passage& p);
  void send(const delivery_target& to, const passage& p);
  void expect_reply(const passage& p);
  void expect_interest(const passage& p, std::span<const delivery_target> targets);
  void send_batch(reactor_index target);
  void count_subscriptions(int64_t now_there);
  void wake_by(nanos when);
  static void timer_fired(void* self, nanos now);
  void on_timer(nanos now);

  routing::account_ptr account_; // nullptr once closed
  routing::shard_actor& local_;  // the account's shard on this reactor
  routing::shard_peers_ptr shards_;
  routing::exchange* const exchange_;                     // may be nullptr
  routing::remote_latency* const latency_;                // the same
  std::string cluster_hash_, server_hash_, reply_prefix_; // empty without gateways
  std::string loop_subject_;                              // from the first leaf connection on
  interest_core interest_;
  delivery_core delivery_;
  reply_core replies_;
  offer_core offers_;
  forecast_core forecasts_{interest_};
  standby_core standby_{interest_};
  link_stamps stamps_;
  line_writer writer_;
  std::unique_ptr<leaf_imports> imports_;
  std::vector<interest_source> reactors_;
  interest_source control_subjects_{.kind = source_kind::offer};
  std::unordered_map<const remote_server*, member*> members_;
  std::vector<routing::delivery_batch_ptr> outgoing_; // by reactor
  std::vector<server_link*> contributors_;            // which filled them
  std::vector<std::string_view> queues_;              // of the message at hand
  uint64_t awaited_reactors_ = 0;                     // for their whole interest
  std::function<void()> on_informed_;
  caf::strong_actor_ptr until_published_;
  int64_t counted_subscriptions_ = 0;
  routing::cache_timer cache_timer_{home(), interest_.index()};
  timer timer_;
  nanos timer_at_{}; // while it is armed
};

} // namespace troupe::links
