// Where a message goes next: which reactors and which other servers get it, each at most once, and
// for which queue groups.
//
// Pure. docs/internals/links.md has the rules as a table.
#pragma once

#include <random>
#include <span>
#include <string_view>
#include <vector>

#include "actors/links/interest_core.hpp"

namespace troupe::links {

/// The receivers that a message may have because of where it came from.
struct reach {
  source_kinds receivers = 0;
  const member* sender = nullptr;
  const leaf_origin* origin = nullptr;
  std::span<const std::string_view> queues{}; // the groups of which one member is to get it
  bool all_queues = false;
  /// The handover groups count though `queues` lacks them: the sender could not know them. Like
  /// plain subscriptions they then have only the members among `receivers`.
  bool all_handover_groups = false;
  bool plain = true;
  /// How often it was passed on for a queue member that had left. Plain subscriptions have had it.
  uint8_t hops = 0;
  /// It came by a leaf connection, here or at another server: isolated ones do not get it.
  bool from_leaf = false;
};

inline constexpr source_kinds other_servers =
    kinds(source_kind::peer, source_kind::peer_leaf, source_kind::leaf, source_kind::hub,
          source_kind::gateway);
inline constexpr source_kinds everybody = other_servers | kinds(source_kind::reactor);
source_kinds receivers_behind(link_kind from, std::string_view subject);

struct delivery_target {
  member* server = nullptr; // nullptr: a reactor
  reactor_index reactor = 0;
  bool plain = false;
  uint8_t hops = 0;
  std::vector<std::string_view> queues;
};

class delivery_core {
public:
  /// `home`: the reactor on which it runs.
  delivery_core(interest_core& interest, std::string account, uint64_t seed, reactor_index home = 0)
      : interest_(interest), account_(std::move(account)), random_(static_cast<uint32_t>(seed)),
        home_(home) {}

  /// Valid until the next call, or until interest ends.
  std::span<const delivery_target> plan(std::string_view subject, const reach& how) {
    const routing::match_result& found = interest_.match(subject);
    const question asked{&found,        interest_.version(),
                         how.origin,    found.queues.empty() ? 0 : named_groups(found, how),
                         how.receivers, how.plain,
                         how.hops > 0,  how.from_leaf};
    if (asked != answered_) {
      answered_ = {};
      if (make_plan(found, subject, how)) answered_ = asked;
    }
    return {targets_.data(), used_};
  }
  /// How many plans were made and not taken from the cache.
  uint64_t plans_made() const { return plans_made_; }

private:
  /// All that a plan depends on, unless clients' queue groups or permissions have a say.
  struct question {
    const routing::match_result* found = nullptr;
    uint64_t version = 0;
    const leaf_origin* origin = nullptr;
    uint64_t groups = 0; // of `named_groups`
    source_kinds receivers = 0;
    bool plain = false, is_passed_on = false, from_leaf = false;
    bool operator==(const question&) const = default;
  };

  static uint64_t named_groups(const routing::match_result& found, const reach& how);
  bool make_plan(const routing::match_result& found, std::string_view subject, const reach& how);
  bool is_usable(const interest_source& source, std::string_view subject, std::string_view queue,
                 const reach& how) const;
  bool takes_passed_on(const interest_source& source, const routing::match_result& found,
                       const reach& how) const;
  bool pick_for_handover(const routing::queue_match& group, const routing::match_result& found,
                         std::string_view subject, const reach& how);
  bool pick(const routing::queue_match& group, const routing::match_result& found,
            std::string_view subject, const reach& how, bool may_pass_on);
  [[gnu::cold]] bool pick_by_markers(std::string_view queue, const routing::match_result& found,
                                     std::string_view subject, const reach& how);
  delivery_target& target_of(const interest_source& source, uint8_t hops);

  interest_core& interest_;
  const std::string account_;
  std::minstd_rand random_;
  const reactor_index home_;
  uint64_t plans_made_ = 0;
  std::vector<delivery_target> targets_; // keeps the memory of earlier plans
  uint32_t used_ = 0;
  question answered_;                                    // by `targets_`
  std::array<uint32_t, max_reactors> reactor_targets_{}; // hints, as member::target
};

} // namespace troupe::links
