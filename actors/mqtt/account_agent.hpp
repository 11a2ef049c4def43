// An actor that takes part in the traffic of one account on the server's behalf: it subscribes,
// publishes, and works at the end of a turn or when its alarm rings. Lives on one reactor.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <string>
#include <string_view>
#include <vector>

#include "actors/mqtt/store/store_wire.hpp"
#include "actors/reactor/pinned_actor.hpp"
#include "actors/routing/account.hpp"

namespace troupe::mqtt {

struct agent_wake {};
/// The node stops: clients are to go while the streams still take their wills.
struct close_devices {};

using agent_handle = caf::typed_actor<caf::reacts_to<agent_wake>, caf::reacts_to<close_devices>>;

} // namespace troupe::mqtt

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::mqtt::agent_wake)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::mqtt::close_devices)

namespace troupe::mqtt {

class account_agent : public pinned<agent_handle::base>,
                      private turn_hook,
                      private routing::subscriber {
public:
  account_agent(caf::actor_config& cfg, routing::account_ptr account, client_id id);

  std::string fault_label() const { return has_ended_ ? "" : account_->name(); }
  void inject_failure() { on_failure(injected_failure()); }
  void describe_load(observe::actor_facts& facts) override {
    pinned::describe_load(facts);
    if (!has_ended_) facts.name = facts.account = account_->name();
  }

protected:
  /// Within a match.
  virtual bool take(const routing::message& m) = 0;
  /// Returns when it wants the next call at the latest. An exception ends the actor.
  virtual nanos work() = 0;
  virtual void on_close_devices() {}
  /// Called once, before it unsubscribes.
  virtual void on_end(bool has_failed) = 0;

  const routing::account_ptr& account() const { return account_; }
  routing::shard_actor& shard() const { return account_->shard(home().index()); }
  void subscribe(std::string_view filter, std::string_view queue = {});
  bool send(const message_parts& message, std::string_view reply);
  void soon() {
    if (!queued) schedule();
  }
  /// From outside of its message handlers.
  void retire(bool has_failed = false);

  behavior_type make_behavior() override;
  void on_exit() override { end(false); }

private:
  void schedule();
  void at_turn_end() override;
  void on_failure(const std::exception& e);
  void end(bool has_failed);

  bool deliver(routing::subscription& sub, const routing::message& m) override;
  void expired(routing::subscription&) override {}
  client_id id() const override { return id_; }
  connection_kind kind() const override { return connection_kind::system; }

  routing::account_ptr account_;
  client_id id_;
  std::vector<routing::subscription*> subscriptions_;
  std::string joined_;
  caf::strong_actor_ptr until_worked_; // the reactor knows hooks by their address
  timer alarm_;
  nanos alarm_at_{};
  bool is_working_ = false, has_ended_ = false;
};

} // namespace troupe::mqtt
