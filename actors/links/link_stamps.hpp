// The stamps of the message that a link shard routes (`publish_group.hpp`). Its plan goes by the
// groups' plain names, and each target gets the stamped ones back.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>
#include <vector>

#include "actors/links/delivery_core.hpp"
#include "actors/routing/shard_actor.hpp"
#include "protocol/peer/publish_group.hpp"

namespace troupe::links {

class link_stamps {
public:
  /// Takes them out of `how.queues`. False: there are none.
  bool take(reach& how) {
    if (std::ranges::none_of(how.queues, is_publish_group)) return false;
    stamped_.clear();
    plain_.clear();
    for (const std::string_view name : how.queues) {
      plain_.push_back(without_stamp(name));
      if (plain_.back().size() != name.size()) stamped_.push_back({plain_.back(), name});
    }
    how.queues = plain_;
    return !stamped_.empty();
  }

  /// Makes `shard` the sender of a message that enters the cluster here. False: it has no stamps.
  bool add(routing::shard_actor& shard, const routing::match_result& found,
           const routing::message& m, const reach& how, bool has_some) {
    if (!has_some) stamped_.clear();
    for (const routing::queue_match& group : found.queues) {
      if (!is_publish_group(group.name) || find(group.name) != stamped_.end()
          || (!how.all_queues && std::ranges::find(how.queues, group.name) == how.queues.end()))
        continue;
      const std::string_view name = shard.stamp_for_link(found, group.name, m);
      if (name != group.name) stamped_.push_back({group.name, name});
    }
    return !stamped_.empty();
  }

  /// For a message that is being passed on without a stamp. Its server has sent the publisher's
  /// next ones to the new leader, so it would be confirmed out of order.
  const delivery_target& refuse_late(routing::shard_actor& shard, const delivery_target& to,
                                     const routing::message& m) {
    target_ = to;
    for (const std::string_view group : to.queues)
      if (is_publish_group(group)) shard.refuse_late(group, m);
    std::erase_if(target_.queues, is_publish_group);
    return target_;
  }

  /// Both results are valid until the next call.
  const delivery_target& put_back(const delivery_target& to) {
    target_ = to;
    for (std::string_view& name : target_.queues)
      if (const auto at = find(name); at != stamped_.end()) name = at->name;
    std::erase(target_.queues, std::string_view());
    return target_;
  }

private:
  struct stamped_name {
    std::string_view group, name; // no name: the sender has refused the message
  };
  std::vector<stamped_name>::iterator find(std::string_view group) {
    return std::ranges::find(stamped_, group, &stamped_name::group);
  }

  std::vector<stamped_name> stamped_;
  std::vector<std::string_view> plain_;
  delivery_target target_;
};

} // namespace troupe::links
