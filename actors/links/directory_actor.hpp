// The links' routing on one reactor: carries a `link_directory` with the link shards of the
// accounts that live there, and a proxy of each link that carries one of them.
//
// Messages of links and accounts take effect at the end of the turn. Only then have the link shards
// taken all that came before those messages: they have mailboxes of their own. A link on this
// reactor gives its input straight to its proxy.
#pragma once

#include <map>
#include <memory>
#include <variant>
#include <vector>

#include "actors/links/link_proxy.hpp"

namespace troupe::links {

class directory_actor final : public pinned<directory_handle::base>,
                              private turn_hook,
                              public proxy_owner {
public:
  directory_actor(caf::actor_config& cfg, link_context context);
  const char* name() const override { return "link directory"; }

  // For actors on this reactor.

  /// nullptr: the link is not attached. Valid until the turn ends.
  link_proxy* proxy_of(link_number link) const;
  /// A consumer makes a producer behind a link wait, or go on.
  void pace(client_id producer, const pace_notice& notice);

protected:
  behavior_type make_behavior() override;
  void on_exit() override;

private:
  /// A description follows the earlier orders, so that a reload can wait for them.
  using report_promise = caf::typed_response_promise<actor_report_ptr>;
  using order = std::variant<routing::account_opened, routing::account_ended, link_attached_ptr,
                             link_input_ptr, link_limited, link_restricted_ptr, interest_repeated,
                             link_fence, link_detached, report_promise>;

  void at_turn_end() override;
  void hand_over_later(link_proxy& proxy) override;

  void put_off(order what);
  void run_at_turn_end();
  void apply(const routing::account_opened& what);
  void apply(const routing::account_ended& what);
  void apply(const link_attached_ptr& link);
  void apply(const link_input_ptr& input);
  void apply(const link_limited& what);
  void apply(const link_restricted_ptr& what);
  void apply(const interest_repeated& what);
  void apply(const link_fence& what);
  void apply(const link_detached& what);
  void apply(report_promise answer) {
    home().publish_now();
    answer.deliver(describe());
  }
  void on_settled();
  interest_report report(const interest_slice& wanted) const;
  actor_report_ptr describe();

  std::unique_ptr<link_directory> directory_; // nullptr after the exit
  std::map<link_number, std::unique_ptr<link_proxy>> proxies_;
  std::vector<order> orders_, spare_orders_;
  std::vector<link_proxy*> touched_, spare_touched_;
  bool withholds_fences_ = false;
  caf::strong_actor_ptr until_turn_end_;
  nanos started_{};
};

} // namespace troupe::links
