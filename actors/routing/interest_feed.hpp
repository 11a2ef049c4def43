// A shard's part in the exchange of interest: announces its changes, and takes in those of the
// other reactors and of the links.
//
// Thread: the shard's reactor.
#pragma once

#include <chrono>
#include <functional>
#include <list>

#include "actors/reactor/restart_budget.hpp"
#include "actors/routing/shard_peers.hpp"

namespace troupe::routing {

class shard_actor;

class interest_feed {
public:
  explicit interest_feed(shard_actor& shard) : shard_(shard) {}

  /// Announces the shard's changes. Once that has failed each call throws, which stops the node at
  /// the end of the turn.
  void send();
  /// Sends all the interest that the shard has announced to one place.
  void send_all(reactor_index to) const;
  /// Takes a batch from the shard's mailbox.
  void take(const interest_batch_ptr& batch);
  /// The link shard on this reactor names each batch that the shard has to copy.
  void expect_from_links(interest_batch_ptr batch);
  /// Takes those batches ahead of their messages. Never within a match.
  void take_from_links();
  /// `tell` hears when other servers begin or cease to want a private filter. It must not change
  /// the shard. nullptr ends that.
  void watch_private(std::function<void(const interest_change&)> tell);
  /// Counts a failure to take the batch in, and has its interest come again. Returns false if that
  /// has happened too often.
  bool retry(const interest_batch_ptr& batch, const char* why);

private:
  static constexpr size_t max_retries = 5; // in a minute

  void take_in(const interest_batch_ptr& batch);

  shard_actor& shard_;
  std::function<void(const interest_change&)> on_private_;
  restart_budget retries_{max_retries, std::chrono::minutes(1)};
  // The link shard's batches in the mailbox: first those that were taken ahead, then the others.
  std::list<interest_batch_ptr> taken_, expected_;
  bool has_lost_changes_ = false;
};

} // namespace troupe::routing
