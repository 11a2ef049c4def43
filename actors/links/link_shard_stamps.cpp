// The part of `link_shard` that decides on the stamps of held publishes.
#include <algorithm>
#include <string>

#include "actors/links/link_shard.hpp"
#include "protocol/subject/private_subject.hpp"

namespace troupe::links {

bool link_shard::brings_stamps(const server_link& by) {
  if (by.role().kind == link_kind::hub) return by.may_announce("$NRG.T.P.1", {});
  return by.role().is_troupe && by.role().kind != link_kind::leaf;
}

/// A leaf node or a gateway keeps to this server whichever one leads, so this one can keep the
/// order. Returns whether the message has stamps.
bool link_shard::stamp_on_entry(const passage& p) {
  const link_kind from = p.how.sender != nullptr ? p.how.sender->kind : link_kind::route;
  // A hub cannot stamp a message that is mapped here, such as a put through a domain's API.
  const bool is_mapped_for_cluster = p.how.all_queues && !p.how.all_handover_groups;
  if (from == link_kind::route || (from == link_kind::hub && !is_mapped_for_cluster)
      || is_private_subject(p.m.subject)
      || (!p.how.all_queues && std::ranges::none_of(p.how.queues, is_publish_group)))
    return p.has_stamps;
  if (!p.has_stamps) expect_reply(p); // ahead of the match, whose result it would end
  return stamps_.add(local_, interest_.match(p.m.subject), p.m, p.how, p.has_stamps);
}

/// Sends the stamp without its message. The leader would wait for that number.
void link_shard::skip_stamp(std::string_view group) {
  const std::string subject = publish_probe_subject(group);
  routing::message m;
  m.subject = subject;
  m.payload = skip_payload;
  m.producer.reactor = home().index();
  passage p{m, {.receivers = everybody, .queues = {&group, 1}, .hops = 1}};
  p.has_stamps = true;
  route(p);
  stamps_.leave_out(group);
}

/// A wildcard of a leaf node's stream may cover subjects that stay within their JetStream domain.
void link_shard::skip_stamps_at_border(std::string_view subject) {
  if (!subject.starts_with('$') || is_private_subject(subject)) return;
  const auto is_beyond = [&](const routing::subscription* indexed) {
    const std::vector<claim>& claims = interest_.filter_of(*indexed).claims;
    // A stream that is served elsewhere has another kind of standby.
    if (std::ranges::count(claims, source_kind::leaf_standby,
                           [](const claim& c) { return c.by->kind; })
        == 0)
      return false;
    return std::ranges::any_of(claims, [&](const claim& c) {
      const member* const leaf = c.by->kind == source_kind::leaf ? c.by->owner : nullptr;
      return leaf != nullptr && leaf->link != nullptr
             && !leaf->link->may_send(account_name(), subject, {});
    });
  };
  for (const std::string_view group : stamps_.groups()) {
    const std::span<const routing::queue_match> all = interest_.match(subject).queues;
    const auto found = std::ranges::find(all, group, &routing::queue_match::name);
    if (found != all.end() && std::ranges::all_of(found->members, is_beyond)) skip_stamp(group);
  }
}

} // namespace troupe::links
