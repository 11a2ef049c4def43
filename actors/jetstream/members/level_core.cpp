#include "actors/jetstream/members/level_core.hpp"

#include <algorithm>
#include <cstring>
#include <vector>

#include "protocol/client/go_quote.hpp"

namespace troupe::jetstream {
namespace {

using observe::member_release;

/// Sorted by name. A member that was never heard is down, and has no release.
std::vector<heard_node> heard_members(const meta_catalog& catalog, const domain_view& view) {
  std::vector<heard_node> out;
  for (const auto& [id, node] : catalog.nodes()) {
    if (catalog.is_gone(id)) continue;
    const auto heard = std::ranges::find(view.nodes, id, &heard_node::id);
    out.push_back(heard != view.nodes.end() ? *heard : heard_node{id, node.name, {}, {}});
  }
  std::ranges::sort(out, {}, &heard_node::name);
  return out;
}

bool is_older_release(const member_release& a, const member_release& b) {
  if (a.level != b.level) return a.level < b.level;
  return strverscmp(a.release.c_str(), b.release.c_str()) < 0;
}

void add_member_text(std::string& list, const std::string& name, const std::string& state) {
  list.append(list.empty() ? "" : ", ").append(go_quote(name)).append(state);
}

std::string upgrade_obstacle(const std::vector<member_release>& members) {
  const auto newest = std::ranges::max_element(members, is_older_release);
  std::string out;
  for (const member_release& one : members) {
    if (!one.is_up) add_member_text(out, one.name, " is down");
    else if (is_older_release(one, *newest)) add_member_text(out, one.name, " runs " + one.release);
  }
  return out;
}

std::vector<std::string> features_between(level_number from, level_number to) {
  std::vector<std::string> out;
  for (const level_feature& feature : own_release().features)
    if (feature.since > from && feature.since <= to) out.emplace_back(feature.name);
  return out;
}

std::string upgraded_text(level_number from, level_number to) {
  const std::string level = "protocol level " + std::to_string(to);
  if (from == to)
    return "The cluster has " + level
           + ", the highest that its servers speak. Nothing has changed.\n";
  std::string out = "The cluster has " + level + " now. It enables:\n";
  for (const std::string& feature : features_between(from, to))
    out.append("  - ").append(feature).append("\n");
  return out + "Its servers can no longer go back to a release without that level.\n";
}

} // namespace

level_number level_to_begin(raft::domain_id domain, bool founds,
                            std::span<const raft::peer_state> heard) {
  level_number spoken = own_release().level, in_force = floor_level;
  for (const raft::peer_state& peer : heard) {
    if (founds) spoken = std::min(spoken, peer.level);
    if (peer.facts.domain == domain) in_force = std::max(in_force, peer.facts.domain_level);
  }
  return founds ? std::max(spoken, floor_level) : std::min(spoken, in_force);
}

level_number common_level(const meta_catalog& catalog, const domain_view& view) {
  const level_number present = catalog.domain().level;
  level_number least = own_release().level;
  for (const heard_node& member : heard_members(catalog, view))
    least = std::min(least, member.is_up ? member.level : present);
  return std::max(least, present);
}

observe::release_snapshot releases_of(const meta_catalog& catalog, const domain_view& view) {
  observe::release_snapshot out;
  for (const heard_node& one : heard_members(catalog, view))
    out.members.push_back({one.name, one.release, one.release.empty() ? 0 : one.level, one.is_up});
  if (out.members.empty()) return out;
  out.level = catalog.domain().level;
  const member_release& newest = *std::ranges::max_element(out.members, is_older_release);
  const auto lags = [&](const member_release& one) {
    return !one.release.empty() && is_older_release(one, newest);
  };
  if (newest.level > out.level || std::ranges::any_of(out.members, lags))
    out.upgrade = {newest.level, features_between(out.level, newest.level),
                   upgrade_obstacle(out.members)};
  return out;
}

result<upgrade_run> upgrade_run::begin(const meta_catalog& catalog, const domain_view& view) {
  const level_number present = catalog.domain().level;
  const std::string obstacle = upgrade_obstacle(releases_of(catalog, view).members);
  if (obstacle.empty())
    return upgrade_run(present, common_level(catalog, view), view.now + timeout);
  return error{errc::unavailable,
               "the cluster stays at protocol level " + std::to_string(present) + ": " + obstacle
                   + ". Start each server with the newest release, or remove it from the cluster"};
}

std::optional<result<std::string>> upgrade_run::step(const meta_catalog& catalog,
                                                     const domain_view& view) const {
  std::string behind;
  for (const heard_node& member : heard_members(catalog, view))
    if (member.domain_level < to_) add_member_text(behind, member.name, "");
  if (behind.empty()) return result<std::string>(upgraded_text(from_, to_));
  if (view.now < deadline_) return std::nullopt;
  return result<std::string>(
      error{errc::io_failed, "these servers have not confirmed protocol level "
                                 + std::to_string(to_) + ": " + behind
                                 + ". The level may have risen all the same: take no server back "
                                   "to an earlier release, and run the command again"});
}

} // namespace troupe::jetstream
