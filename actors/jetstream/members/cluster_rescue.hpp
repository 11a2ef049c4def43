// An operator's rescue of groups without a quorum: asks all nodes that are up for their replicas,
// at least twice, and has each group go on from its longest log. One rescue runs at a time.
//
// Part of the meta actor.
#pragma once

#include <functional>
#include <optional>

#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/members/operator_order.hpp"
#include "actors/jetstream/members/rescue_core.hpp"
#include "actors/jetstream/members/survivor_watch.hpp"
#include "actors/jetstream/meta/api_router.hpp"

namespace troupe::jetstream {

class cluster_rescue {
public:
  cluster_rescue(const meta_context& context, std::optional<meta_replica>& meta, call_port& calls,
                 const api_front& front, const stream_catalog& local)
      : context_(context), meta_(meta), calls_(calls), front_(front), local_(local),
        survivors_(context, meta, calls) {}

  /// META.RESCUE.
  void serve(const routed_ptr& r);
  /// `troupe cluster rescue`.
  void run(const operator_order& order);
  /// This node's answer to a `standings_call`.
  call_reply own_standings() const;

  void advance();
  nanos next_due() const { return next_ ? next_at_ : nanos::max(); }

private:
  using step = std::function<void()>;

  /// False: it has told `done` why not.
  bool begin(std::function<void(result<std::string>)> done);
  void end(result<std::string> outcome);
  void refuse(const std::string& why);
  void after(nanos pause, step next);
  void look(const step& then);
  void look_twice(const step& then);
  void rescue_meta(std::size_t least_survivors, const step& then);
  void await_catalog(nanos deadline, const step& then);
  void rescue_streams(const std::string& name, int looks);
  void report_streams(const rescue_plan& plan, const call_reply& reply);

  const meta_context& context_;
  std::optional<meta_replica>& meta_;
  call_port& calls_;
  const api_front& front_;
  const stream_catalog& local_;
  survivor_watch survivors_; // pauses during an operator's rescue

  // Of the rescue under way.
  std::function<void(result<std::string>)> done_;
  std::string text_; // its effects so far
  standings earlier_, latest_;
  std::size_t old_quorum_ = 0, new_quorum_ = 0;
  step next_;
  nanos next_at_{};
};

} // namespace troupe::jetstream
