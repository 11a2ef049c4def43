#include "actors/raft/floor_core.hpp"

#include <algorithm>
#include <format>
#include <functional>

#include "protocol/client/go_quote.hpp"

namespace troupe::raft {

std::string low_level_text(level_number level) {
  return std::format("the JetStream cluster has protocol level {}, and Troupe {} needs level {}. "
                     "Older clusters go through release 0.3.0: run that on all servers, and then "
                     "`troupe cluster upgrade`",
                     level, own_release().version, floor_level);
}

void floor_core::on_beat(const beat& from) {
  constexpr std::size_t max_name_bytes = 256;
  if (from.sender == self_) return;
  heard_.erase(from.sender);
  if (from.is_leaving || from.facts.domain != stored_.domain || heard_.size() >= most_peers) return;
  standing is = from.awaits_floor ? standing::waiting : standing::older;
  if (from.facts.domain_level >= floor_level) is = standing::raised;
  heard_[from.sender] = {is, from.facts.name.substr(0, max_name_bytes)};
  if (is != standing::older) return;
  settled_ticks_ = 0;
  is_forced_ = false;
}

void floor_core::on_tick() {
  for (auto& [id, member] : heard_)
    ++member.quiet_ticks;
  std::erase_if(heard_, [](const auto& one) { return one.second.quiet_ticks > max_quiet_ticks; });
  settled_ticks_ = has_majority() && !hears(standing::older) ? settled_ticks_ + 1 : 0;
}

floor_verdict floor_core::verdict() const {
  if (hears(standing::raised)) return {true, {}, {}};
  if (hears(standing::older)) return {false, refusal(), {}};
  if (is_forced_) return {true, {}, {}};
  const auto ready = std::bind_front(&floor_core::is_ready, this);
  const bool hears_all =
      std::ranges::all_of(members_.voters, ready) && std::ranges::all_of(members_.learners, ready);
  if (has_majority() && (hears_all || settled_ticks_ >= settle_ticks)) return {true, {}, {}};
  return {false,
          {},
          std::format("{} to run this release, before its store rises from protocol level {} to {}",
                      has_majority() ? "the last servers" : "a majority of the servers",
                      stored_.domain_level, floor_level)};
}

bool floor_core::hears(standing what) const {
  return std::ranges::any_of(heard_, [what](const auto& one) { return one.second.is == what; });
}

bool floor_core::is_ready(node_id node) const {
  const auto at = heard_.find(node);
  return node == self_ || (at != heard_.end() && at->second.is == standing::waiting);
}

bool floor_core::has_majority() const {
  return std::ranges::count_if(members_.voters, std::bind_front(&floor_core::is_ready, this))
         > std::ssize(members_.voters) / 2;
}

std::string floor_core::refusal() const {
  std::string names;
  for (const auto& [id, member] : heard_)
    if (member.is == standing::older)
      names.append(names.empty() ? "" : ", ").append(go_quote(member.name));
  return std::format("{}. An earlier release runs on {}. Put it back on this server, whose store "
                     "is unchanged, and finish its upgrade",
                     low_level_text(stored_.domain_level), names);
}

} // namespace troupe::raft
