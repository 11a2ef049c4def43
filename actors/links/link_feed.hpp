// A link's side of its directories: gives each the operations of its accounts, and keeps track of
// what they have yet to confirm.
//
// A member of the link's actor, on its reactor.
#pragma once

#include <caf/send.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/links/directory_actor.hpp"
#include "actors/links/link_environment.hpp"

namespace troupe::links {

using filter_maker = std::function<std::unique_ptr<link_filter>()>;

class link_feed {
public:
  link_feed(reactor& home, link_gauges_ptr gauges) : home_(home), gauges_(std::move(gauges)) {}

  /// To the directory of the role's only account, or else to all. A fence follows.
  void attach(const link_environment& env, const link_role& role, const proxy_limits& limits,
              const filter_maker& filter, const output_handle& actor, output_port& port);
  void limit(const proxy_limits& limits);
  void restrict(const filter_maker& filter);
  void repeat_interest() { tell_all(interest_repeated{gauges_->number}); }
  /// The directories answer with their last outputs.
  void detach() { tell_all(link_detached{gauges_->number}); }
  /// Lets go of the directories.
  void clear() { outlets_.clear(); }
  bool is_attached() const { return !outlets_.empty(); }

  /// `block` holds the texts of `op`; nullptr: they stay only until this returns.
  void take(const link_environment& env, const peer_op& op, buffer* block) {
    if (chosen_ == nullptr || (outlets_.size() > 1 && !is_same_text(op.account, account_)))
        [[unlikely]]
      if (!choose(env, op.account)) return;
    if (proxy_ != nullptr) proxy_->take(op, block);
    else chosen_->input->append(op, block);
  }
  /// For all directories: a pace signal that concerns the whole link.
  void take_everywhere(const peer_op& op, buffer* block);
  /// Sends what `take` has gathered. Before the reader's turn goes on.
  void end_input();

  /// Asks each directory for an output behind all that it has got so far.
  void fence();
  bool awaits_fence() const;
  /// A directory, or a shard behind it, has to catch up before more is read.
  bool is_congested() const;
  void on_output(const output_facts& facts);
  /// Tells the proxies that wait for it that the socket has taken something.
  void report_progress();

private:
  struct outlet {
    reactor_index reactor = 0;
    bool is_congested = false;
    uint32_t open_fences = 0;
    int64_t unconsumed = 0;
    directory_handle directory;
    link_input_ptr input; // of the read under way
  };

  bool choose(const link_environment& env, std::string_view account);
  bool open(outlet& to);
  template <class Message>
  void tell_all(const Message& what) {
    for (const outlet& to : outlets_)
      caf::anon_send(to.directory, what);
  }

  reactor& home_;
  const link_gauges_ptr gauges_;
  std::vector<outlet> outlets_;
  // Where the last operation of this read went.
  std::string account_;
  outlet* chosen_ = nullptr;
  link_proxy* proxy_ = nullptr; // if that is on this reactor
};

} // namespace troupe::links
