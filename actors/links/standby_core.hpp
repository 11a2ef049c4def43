// Keeps the interest of a publish group between two leaders, so that publishers wait instead of
// finding no responders.
//
// Each filter of such a group gets a claim beside those of its members, which takes no message.
// Leaf nodes hear it; gateways too if the last member was in this cluster. It outlasts the members
// only where the group's probe subject is known.
//
// The pull subject of a replicated consumer gets such a claim when its server is lost, and the
// requests for it wait here. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/links/interest_core.hpp"

namespace troupe::links {

struct parked_pull {
  std::string subject, group, reply, payload;
  std::int32_t header_bytes = -1;
  routing::producer_ref producer;
  bool wants_untaken = false;
};

class standby_core {
public:
  static constexpr nanos lasts_for = std::chrono::seconds(4);
  static constexpr size_t most_parked_bytes = 4 << 20;

  explicit standby_core(interest_core& interest);
  standby_core(const standby_core&) = delete;
  standby_core& operator=(const standby_core&) = delete;

  /// Other claims have changed: call `advance` before the next change, if that may be an end group.
  bool has_changes() const { return !changes_.empty(); }
  void advance(nanos now);
  nanos deadline() const { return ends_.empty() ? nanos::max() : ends_.begin()->first; }

  /// True: it is a pull request for one of these groups, and waits.
  bool park(const routing::message& m, std::span<const std::string_view> groups) {
    return !vacant_.empty() && park_if_vacant(m, groups);
  }
  /// Those whose consumer has a member again, or whose time is up.
  std::vector<parked_pull> take_pulls() { return std::exchange(due_, {}); }

private:
  using filter_key = std::pair<std::string, std::string>; // subject, group
  struct change {
    filter_key filter;
    interest_source* wanted; // nullptr: it has no members
  };

  bool park_if_vacant(const routing::message& m, std::span<const std::string_view> groups);
  void note(const wanted_filter& filter);
  void withdraw_except(const interest_source* source, const filter_key& filter, nanos now);
  /// False: it has members.
  bool cancel_end(const filter_key& filter);

  interest_core& interest_;
  interest_source here_{.kind = source_kind::standby}, far_{.kind = source_kind::far_standby};
  std::vector<change> changes_;
  std::map<filter_key, nanos> vacant_;
  std::set<std::pair<nanos, filter_key>> ends_; // of those
  std::map<filter_key, std::vector<parked_pull>> parked_;
  std::vector<parked_pull> due_;
  size_t parked_bytes_ = 0;
};

} // namespace troupe::links
