// A link as the directory of one reactor sees it: gathers a turn's lines for it in an outbox,
// applies its filter, and paces producers for it.
//
// Belongs to a `directory_actor` and its reactor. The link's actor may be on any reactor.
#pragma once

#include <memory>
#include <string_view>

#include "actors/links/directory_messages.hpp"
#include "actors/links/link_directory.hpp"
#include "actors/links/link_pacing.hpp"

namespace troupe::links {

class link_proxy;

class proxy_owner {
public:
  /// Calls `hand_over` at the end of the turn, after the link shards have published.
  virtual void hand_over_later(link_proxy& proxy) = 0;

protected:
  ~proxy_owner() = default;
};

class link_proxy final : public server_link, private link_waiter, private pacing_port {
public:
  /// `directory` outlives it.
  link_proxy(proxy_owner& owner, link_directory& directory, link_attached& link);
  ~link_proxy();
  link_proxy(const link_proxy&) = delete;
  link_proxy& operator=(const link_proxy&) = delete;

  /// Enters the directory. An exception ends the link and nothing else.
  void attach(link_role role);
  /// One operation of the other server. `block` holds its texts; nullptr: they have to be copied.
  void take(const peer_op& op, buffer* block) {
    reading_from_ = block;
    if (op.kind != peer_op_kind::message) [[unlikely]]
      take_interest(op);
    else if (op.subject == pace_subject) [[unlikely]] take_pace_signal(op);
    else directory_.on_message(*this, op);
  }
  /// An exception ends the link here too.
  void take(const link_input& input);
  void limit(const proxy_limits& limits) { limits_ = limits; }
  void restrict(std::unique_ptr<link_filter> filter);
  void repeat_interest();
  void fence();
  /// The socket has taken something, or a hold has run out.
  void on_progress();
  /// Gives the link what this turn has gathered. Fences stay open unless `is_settled`.
  void hand_over(bool is_settled);
  /// Leaves the directory, and hands over for the last time.
  void detach();

  /// Has `hand_over` called at the end of the turn.
  void touch() {
    if (!std::exchange(is_touched_, true)) owner_.hand_over_later(*this);
  }
  bool has_open_fences() const { return open_fences_ != 0; }
  const link_filter& filter() const { return *filter_; }

  // server_link
  void send(std::string_view bytes) override;
  void send_interest(const peer_interest& interest, std::string_view line) override;
  bool send_message(const peer_message& line, std::string_view payload, buffer* owner,
                    const routing::message& source) override;
  void notify_publisher(uint64_t number, const pace_notice& notice) override;
  void pause_for_link(reactor_index target) override;
  nanos round_trip() const override;
  void probe() override {
    facts_.probe = ++last_probe_;
    touch();
  }
  bool is_probing() const override { return answered_probe_ != last_probe_; }
  bool may_announce(std::string_view filter, std::string_view queue) const override {
    return filter_->may_announce(filter) && !filter_->stops_group(queue);
  }
  bool may_send(std::string_view account, std::string_view subject,
                std::string_view queue) override {
    return filter_->may_send(account, subject, queue);
  }
  bool may_trace_to(std::string_view subject) override { return filter_->may_trace_to(subject); }

private:
  struct timed_pacing {
    explicit timed_pacing(link_proxy& of);
    link_pacing core;
    timer wake;
  };

  void link_opened(reactor_index target) override;
  // pacing_port
  void pace(const routing::producer_ref& who, const pace_notice& notice) override {
    directory_.context().pace(who, notice);
  }
  void send_signal(const pace_signal& signal, std::string_view account) override;
  config::slow_consumer_policy policy() const override;

  template <class Step>
  void contained(Step&& step);
  void use(std::unique_ptr<link_filter> filter);
  void take_interest(peer_op change);
  void limit_subscriptions(const peer_op& change);
  void take_pace_signal(const peer_op& message);
  link_pacing& pacing();
  link_pacing::socket_state socket_state() const;
  bool write_with_headers(const peer_message& line, std::string_view payload, buffer* owner,
                          const routing::message& source);
  bool write_message(const peer_message& line, std::string_view payload, buffer* owner,
                     const routing::message& source);
  int64_t backlog() const {
    return gauges_->backlog.load(std::memory_order_relaxed) + static_cast<int64_t>(out_.pending());
  }
  void arm();

  proxy_owner& owner_;
  link_directory& directory_;
  reactor& home_;
  const link_gauges_ptr gauges_;
  const output_handle actor_;
  output_port* const port_; // nullptr: the link is on another reactor
  proxy_limits limits_;
  std::unique_ptr<link_filter> filter_;
  outbox out_;
  output_facts facts_;
  std::unique_ptr<timed_pacing> pacing_; // from the first backlog, haste or signal on
  uint64_t full_targets_ = 0;            // reactors whose shards have to catch up first
  uint32_t open_fences_ = 0;
  int32_t last_probe_ = 0, answered_probe_ = 0;
  bool is_touched_ = false, tracks_replies_ = false;
};

} // namespace troupe::links
