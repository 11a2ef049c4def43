// The shards of one account as they know each other, and the way of their interest to each other.
//
// Places are numbered as the reactors, and the link shard has the place behind them. A place is
// filled once, and never emptied. Shards hold this object until they end, which breaks the cycle.
//
// Thread: any. `add` is called under the account's mutex.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <atomic>
#include <bit>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "actors/routing/delivery_batch.hpp"
#include "actors/routing/shared_interest.hpp"

namespace troupe::routing {

struct account_links;

/// A shard could not take over what another said, or the link shard is new: it wants all of it.
struct interest_wanted {
  reactor_index by;
};

// Node-local payloads: they share memory and never leave the process.
using interest_batch_ptr = std::shared_ptr<const interest_batch>;
using delivery_batch_ptr = std::shared_ptr<delivery_batch>;
using account_links_ptr = std::shared_ptr<const account_links>;

using shard_handle = caf::typed_actor<
    // Another reactor's interest began, ended or changed its weight.
    caf::reacts_to<interest_batch_ptr>, caf::reacts_to<interest_wanted>,
    // The account's imports or mappings have changed.
    caf::reacts_to<account_links_ptr>,
    // Messages for subscribers here.
    caf::reacts_to<delivery_batch_ptr>>;

/// A subscriber that follows an account to each reactor that uses it: JetStream's gate.
struct shard_service {
  /// The account has begun to use this reactor. No message has been matched here yet.
  virtual void on_shard_opened(const std::string& account) = 0;
  /// Takes a message that `shard_actor::pass_to` has sent here, as `subscriber::deliver` would.
  virtual bool take_passed(const std::string& account, const message& m) = 0;

protected:
  ~shard_service() = default;
};

class shard_peers {
public:
  /// Up to here a copy of the interest in each shard takes less memory than the shared table.
  static constexpr unsigned max_copying_reactors = 2;

  shard_peers(unsigned reactors, uint64_t hash_seed);

  reactor_index links_place() const { return static_cast<reactor_index>(services_.size()); }
  /// The table of interest; nullptr if each shard keeps a copy, and so has to exist from the start.
  const std::shared_ptr<shared_interest>& shared() const { return shared_; }

  /// Fills a place, unless it is filled already.
  void add(reactor_index place, shard_handle shard);
  /// The set of filled places.
  uint64_t present() const { return present_.load(); }
  /// The set of reactors that have a shard.
  uint64_t reactors() const { return present() & ~place_bit(links_place()); }
  /// The shard at a place that is known to be filled, as that of any announced interest is.
  const shard_handle& at(reactor_index place) const { return shards_[place]; }
  /// Calls visit(const shard_handle&) for a set of filled places, in their order.
  template <class F>
  void for_each(uint64_t places, F visit) const {
    for (; places != 0; places &= places - 1)
      visit(at(static_cast<reactor_index>(std::countr_zero(places))));
  }
  /// Orders the shards of the reactors to exit, and also those that come later.
  void end();

  /// Makes the changes of one shard, or of the link shard, hold for each later match of the others.
  void announce(std::span<const interest_batch_ptr> batches);
  /// Has the reactor's shard hear of all changes of private filters at the links.
  void report_private_interest(reactor_index to) { private_watchers_.fetch_or(place_bit(to)); }
  /// Returns whether a replicated stream has been announced. Each shard that is present hears of
  /// an announcement, and one that comes later finds this set.
  bool has_seen_streams() const { return has_seen_streams_.load(); }

  /// Records for good that a subscriber on that reactor, other than its gate, may want API
  /// requests.
  void add_api_listener(reactor_index r) { api_listeners_.fetch_or(place_bit(r)); }
  uint64_t api_listeners() const { return api_listeners_.load(); }

  /// The service of a reactor, or nullptr. On that reactor only.
  shard_service*& service(reactor_index r) { return services_[r]; }

private:
  uint64_t commit(std::span<const interest_batch_ptr> batches);

  std::vector<shard_handle> shards_;     // by place
  std::vector<shard_service*> services_; // by reactor
  std::shared_ptr<shared_interest> shared_;
  std::atomic<uint64_t> present_{0};
  std::atomic<uint64_t> private_watchers_{0}, api_listeners_{0};
  std::atomic<bool> has_seen_streams_{false};
  std::atomic<bool> has_ended_{false};
};

using shard_peers_ptr = std::shared_ptr<shard_peers>;

} // namespace troupe::routing

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::interest_batch_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::interest_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::delivery_batch_ptr)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::routing::account_links_ptr)
