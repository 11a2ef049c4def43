// Who wants what in one account, here and at other servers, and who is told of it.
//
// Each filter has the claims of its sources. A listener is told the sum over the sources that
// it may hear, so a change needs no memory of what each link was told: a hub with a thousand leaf
// nodes stores each filter once.
//
// Pure: changes come in; lines for links and changes for the shards go out.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/links/server_link.hpp"
#include "actors/routing/shard_core.hpp"

namespace troupe::links {

inline constexpr std::string_view loop_detection_prefix = "$LDS.";

enum class source_kind : uint8_t {
  reactor,
  offer,          // for all leaf connections: loop detection, replies with a gateway's prefix
  offer_to_leafs, // service imports and mappings
  offer_to_hubs,  // the same, in a queue group if this server has peers
  gateway_reply,  // a subject that leaves with a gateway's prefix
  peer,           // a server of this cluster
  peer_leaf,      // leaf nodes at such a server
  leaf,
  hub,
  gateway,
  standby,     // for the next leader of a stream in this cluster
  far_standby, // the same behind a gateway
};
using source_weights = std::array<uint64_t, 12>; // by kind
using source_kinds = uint32_t;
template <class... Kinds>
constexpr source_kinds kinds(Kinds... each) {
  return ((1U << static_cast<unsigned>(each)) | ...);
}

/// The cluster at the far end of leaf connections. Neither its interest nor its messages go back
/// there. A leaf node without a cluster has a nameless one to itself.
struct leaf_origin {
  std::string name;
  source_weights weights{}; // its part in the filter at hand; zero between changes
};

struct member;

struct interest_source {
  source_kind kind = source_kind::reactor;
  reactor_index reactor = 0;
  member* owner = nullptr; // nullptr: it is of this server, or its link was lost
  std::shared_ptr<leaf_origin> origin{};
  std::vector<uint32_t> filters{}; // on which it has a claim
};

/// Another server in this account.
struct member {
  link_kind kind = link_kind::route;
  server_link* link = nullptr;          // takes what is sent; nullptr: that route is down
  const server_link* told_by = nullptr; // brought its interest
  std::shared_ptr<leaf_origin> origin;  // of a leaf connection
  std::string reply_hash;               // by which gateway replies name it
  /// Its own under "", those of its leaf nodes under their clusters.
  std::map<std::string, std::unique_ptr<interest_source>, std::less<>> sources;
  uint32_t target = 0; // hint of `delivery_core`
  uint64_t joined = 0; // `interest_core::changes_` at that moment
  /// Until then it hears no loop detection subject but this server's own.
  std::optional<nanos> trial_ends;
};

struct claim {
  interest_source* by = nullptr;
  uint32_t weight = 0;
  uint32_t position = 0; // in by->filters
  uint64_t grown = 0;    // `interest_core::changes_` when the weight last grew
};

struct wanted_filter {
  std::string text; // the subject, then the queue group
  size_t subject_bytes = 0;
  routing::subscription* indexed = nullptr;
  nanos claimed_at = nanos::min(); // last, in this cluster or at its leaf nodes
  uint64_t born = 0;               // as member::joined
  std::vector<claim> claims;

  std::string_view subject() const { return std::string_view(text).substr(0, subject_bytes); }
  std::string_view queue() const { return std::string_view(text).substr(subject_bytes); }
};

/// What shards learn: of the two places that `routing::shard_actor` has for other servers.
struct shard_news {
  std::vector<routing::interest_change> near, distant;

  /// Moves the changes into a batch for each place. Leaves an empty one out, unless they are
  /// `whole`.
  std::vector<std::shared_ptr<const routing::interest_batch>> take_batches(reactor_index near_place,
                                                                           bool whole);
};

class interest_core {
public:
  using filter_visitor = std::function<void(const wanted_filter&)>;

  interest_core(std::string account, uint64_t seed);

  member& join(const link_role& role);
  /// From now on the member is told by this link, and at once of all that there is.
  void attach(member& who, server_link* link);
  /// Its interest is matched no more. `sweep` removes it.
  void retire(member& who);
  void leave(member& who);
  /// Removes at most so many retired claims; true when none is left.
  bool sweep(size_t at_most);
  /// Tells the members whose trial is over what was withheld. Returns when the next one ends.
  nanos end_trials(nanos now);

  /// A weight of 0 ends the claim. An invalid filter is left out.
  void set(interest_source& by, std::string_view subject, std::string_view queue, uint32_t weight,
           nanos now);
  /// RS+, RS-, LS+ or LS-.
  void change(member& who, const server_link& by, const peer_op& op, nanos now);
  void erase_if(interest_source& of, const std::function<bool(const wanted_filter&)>& ends);

  /// Announces or withdraws, whatever the link's permissions say.
  void tell(const member& to, const wanted_filter& filter, bool begins);
  void for_each_filter(const filter_visitor& visit) const;
  shard_news take_news() { return std::exchange(news_, {}); }
  /// What the shards were told so far, for one that has lost it.
  shard_news all_news() const;
  /// Hears when a filter gets its first claim of a leaf connection here, or loses its last.
  void watch_leaf_interest(std::function<void(const wanted_filter&, bool)> watcher);
  /// Hears of each change of a claim in such a group. It must change no interest.
  void
  watch_handover_groups(std::function<void(const wanted_filter&, const interest_source&)> watcher) {
    group_watcher_ = std::move(watcher);
  }

  /// Each subscription of the result stands for a filter.
  const routing::match_result& match(std::string_view subject) { return index_.match(subject); }
  const routing::shard_core& index() const { return index_; }
  routing::shard_core& index() { return index_; }
  const wanted_filter& filter_of(const routing::subscription& indexed) const {
    uint32_t id = 0;
    std::memcpy(&id, indexed.sid().data(), sizeof id);
    return filters_[id];
  }
  /// Changes with claims, members, their permissions and their silence, and when a result of
  /// `match` may be reused.
  uint64_t version() const { return changes_ + index_.epoch(); }
  void on_links_changed() { ++changes_; }
  const wanted_filter& filter_at(uint32_t id) const { return filters_[id]; }
  /// Whether a filter that matches was claimed after `since`, so that gateways may not know it yet.
  bool is_fresh(std::string_view subject, nanos since);
  const leaf_origin* find_origin(std::string_view name) const;
  std::span<const std::unique_ptr<member>> members() const { return members_; }
  /// The claims of routes and leaf connections, which monitoring counts as subscriptions.
  int64_t remote_claims() const { return remote_claims_; }

private:
  uint32_t hash_of(std::string_view subject, std::string_view queue) const;
  uint32_t find_filter(std::string_view subject, std::string_view queue, uint32_t hash) const;
  bool comes_around(const member& from, std::string_view subject) const;
  uint32_t add_filter(std::string_view subject, std::string_view queue, uint32_t hash);
  void set_claim(interest_source& by, uint32_t id, uint32_t weight);
  void publish(const wanted_filter& filter, const interest_source& by, int64_t growth);
  std::shared_ptr<leaf_origin> origin_named(std::string_view name);
  void write(const member& to, peer_interest line, const wanted_filter& filter, uint32_t weight);
  void rename(const member& to, const peer_interest& names, const wanted_filter& filter,
              uint32_t weight);
  void send_line(const member& to, peer_interest line, std::string_view subject,
                 const wanted_filter& filter, uint32_t weight);

  const std::string account_;
  const uint64_t seed_;
  routing::shard_core index_;
  routing::slab<wanted_filter> filters_;
  routing::id_table by_text_;
  std::map<std::string, std::weak_ptr<leaf_origin>, std::less<>> origins_; // outlives their holders
  std::vector<std::unique_ptr<member>> members_;
  std::vector<std::unique_ptr<interest_source>> retired_;
  shard_news news_;
  std::function<void(const wanted_filter&, bool)> leaf_watcher_;
  std::function<void(const wanted_filter&, const interest_source&)> group_watcher_;
  nanos last_claim_ = nanos::min();
  uint64_t changes_ = 0;
  int64_t remote_claims_ = 0;
  std::string line_;
};

} // namespace troupe::links
