#include "actors/routing/result_builder.hpp"

#include <algorithm>
#include <array>
#include <bit>

namespace troupe::routing {
namespace {

/// Appends the weight, or adds it to its reactor's last entry. Returns by how much the sum grew.
uint32_t add_weight(std::vector<remote_weight>& to, remote_weight one, bool is_listed) {
  if (!is_listed) return to.emplace_back(one).weight;
  uint32_t& sum = std::ranges::find(to.rbegin(), to.rend(), one.reactor, &remote_weight::reactor)->weight;
  const uint32_t added = std::min(one.weight, UINT32_MAX - sum);
  sum += added;
  return added;
}

} // namespace

void result_builder::build(const subject_index& index, std::string_view subject, uint64_t hash,
                           cached_match& out) {
  uint64_t remote = 0;
  groups_.clear();
  index.walk(subject, hash, [&](const subject_index::node& n) {
    remote |= n.remote_plain;
    index.append_plain(n, out.plain);
    if (n.branch != 0) {
      for (uint32_t id = index.branch_of(n).first_group; id != 0; id = index.group_at(id).next)
        if (index.group_at(id).wanted()) groups_.push_back(id);
    }
    return true;
  });
  if (!groups_.empty()) {
    merge_by_name(index);
    size_t members = 0;
    size_t remotes = 0;
    for (const merged_group& m : merged_) {
      if (m.count == 1) continue;
      for (uint32_t i = m.first;; i = next_[i]) {
        members += index.group_at(groups_[i]).members.size();
        remotes += index.group_at(groups_[i]).remote.size();
        if (i == m.last) break;
      }
    }
    out.members.reserve(members); // no growth below: spans point into them
    out.remote.reserve(remotes);
    for (const merged_group& m : merged_)
      out.queues.push_back(join(index, m, out));
  }
  out.result = {out.plain, out.queues, remote};
}

void result_builder::build(const subject_index& own, const subject_index& all, reactor_index self,
                           std::string_view subject, uint64_t hash, cached_match& out) {
  const uint64_t here = place_bit(self);
  uint64_t plain = 0;
  bool may_be_here = own.has_changes();
  shared_groups_.clear();
  all.walk(subject, hash, scratch_, [&](const subject_index::node& n) {
    plain |= n.remote_plain;
    all.visit_groups(n, [&](const subject_index::group& one) {
      may_be_here = may_be_here || one.wanted_by(here);
      if (one.wanted_by(~here)) shared_groups_.push_back({all.queue_name(one), one.remote});
    });
    return true;
  });
  if (may_be_here || (plain & here) != 0) build(own, subject, hash, out);
  if (!shared_groups_.empty()) add_shared_groups(self, out);
  out.result = {out.plain, out.queues, plain & ~here};
}

/// Adds the other reactors' members to the groups in `out`, and the groups that have none here.
void result_builder::add_shared_groups(reactor_index self, cached_match& out) {
  std::ranges::sort(shared_groups_, {}, &shared_group::name);
  std::ranges::sort(out.queues, {}, &queue_match::name);
  size_t weights = 0;
  size_t name_bytes = 0;
  for (const shared_group& one : shared_groups_) {
    weights += one.weights.size();
    name_bytes += one.name.size();
  }
  out.remote.reserve(weights); // no growth below: spans point into them
  out.names.clear();
  out.names.reserve(name_bytes);
  const size_t own_groups = out.queues.size();
  size_t own = 0;
  for (auto at = shared_groups_.begin(); at != shared_groups_.end();) {
    const std::string_view name = at->name;
    const size_t remote_at = out.remote.size();
    uint64_t total = 0;
    for (uint64_t listed = 0; at != shared_groups_.end() && at->name == name; ++at)
      for (const remote_weight& one : at->weights) {
        if (one.reactor == self) continue;
        total += add_weight(out.remote, one, (listed & place_bit(one.reactor)) != 0);
        listed |= place_bit(one.reactor);
      }
    while (own < own_groups && out.queues[own].name < name)
      ++own;
    const bool is_own = own < own_groups && out.queues[own].name == name;
    queue_match& group = is_own ? out.queues[own] : out.queues.emplace_back();
    if (!is_own)
      group.name = {&*out.names.insert(out.names.end(), name.begin(), name.end()), name.size()};
    group.remote = std::span(out.remote).subspan(remote_at);
    group.total_weight += total;
  }
}

void result_builder::merge_by_name(const subject_index& index) {
  ++mark_;
  merged_.clear();
  next_.assign(groups_.size(), 0);
  for (uint32_t i = 0; i < groups_.size(); ++i) {
    subject_index::name& name = index.name_of(index.group_at(groups_[i]));
    if (name.mark != mark_) {
      name.mark = mark_;
      name.mark_place = static_cast<uint32_t>(merged_.size());
      merged_.push_back({i, i, 1});
      continue;
    }
    merged_group& m = merged_[name.mark_place];
    next_[m.last] = i;
    m.last = i;
    ++m.count;
  }
}

queue_match result_builder::join(const subject_index& index, const merged_group& m,
                                 cached_match& out) const {
  const subject_index::group& first = index.group_at(groups_[m.first]);
  queue_match q{.name = index.queue_name(first),
                .members = first.members,
                .remote = first.remote,
                .local_weight = 0,
                .total_weight = 0};
  if (m.count > 1) {
    const size_t members_at = out.members.size();
    const size_t remote_at = out.remote.size();
    std::array<uint64_t, max_reactors> weights{};
    uint64_t reactors = 0;
    for (uint32_t i = m.first;; i = next_[i]) {
      const subject_index::group& g = index.group_at(groups_[i]);
      out.members.insert(out.members.end(), g.members.begin(), g.members.end());
      for (const remote_weight& r : g.remote) {
        weights[r.reactor] += r.weight;
        reactors |= uint64_t{1} << r.reactor;
      }
      if (i == m.last) break;
    }
    for (; reactors != 0; reactors &= reactors - 1) {
      const auto r = static_cast<reactor_index>(std::countr_zero(reactors));
      const uint64_t weight = std::min<uint64_t>(weights[r], UINT32_MAX);
      out.remote.push_back({r, static_cast<uint32_t>(weight)});
    }
    q.members = std::span(out.members).subspan(members_at);
    q.remote = std::span(out.remote).subspan(remote_at);
  }
  q.local_weight = q.members.size();
  q.total_weight = q.local_weight;
  for (const remote_weight& r : q.remote)
    q.total_weight += r.weight;
  return q;
}

} // namespace troupe::routing
