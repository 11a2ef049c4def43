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

void result_builder::collect(const subject_index& all, reactor_index self, std::string_view subject,
                             uint64_t hash) {
  const uint64_t here = place_bit(self);
  shared_plain_ = 0;
  has_own_group_ = false;
  shared_groups_.clear();
  shared_names_.clear();
  shared_weights_.clear();
  all.walk(subject, hash, scratch_, [&](const subject_index::node& n) {
    shared_plain_ |= n.remote_plain;
    all.visit_groups(n, [&](const subject_index::group& one) {
      has_own_group_ = has_own_group_ || one.wanted_by(here);
      if (!one.wanted_by(~here)) return;
      const std::string_view name = all.queue_name(one);
      shared_groups_.push_back(
          {shared_names_.size(), name.size(), shared_weights_.size(), one.remote.size()});
      shared_names_ += name;
      shared_weights_.insert(shared_weights_.end(), one.remote.begin(), one.remote.end());
    });
    return true;
  });
}

void result_builder::build_collected(const subject_index& own, reactor_index self,
                                     std::string_view subject, uint64_t hash, cached_match& out) {
  const uint64_t here = place_bit(self);
  if (has_own_group_ || (shared_plain_ & here) != 0 || own.has_changes())
    build(own, subject, hash, out);
  if (!shared_groups_.empty()) add_shared_groups(self, out);
  out.result = {out.plain, out.queues, shared_plain_ & ~here};
}

/// Adds the other reactors' members to the groups in `out`, and the groups that have none here.
void result_builder::add_shared_groups(reactor_index self, cached_match& out) {
  out.names.assign(shared_names_.begin(), shared_names_.end());
  const auto name_of = [&](const shared_group& one) {
    return std::string_view{out.names.data() + one.name_at, one.name_size};
  };
  std::ranges::sort(shared_groups_, {}, name_of);
  std::ranges::sort(out.queues, {}, &queue_match::name);
  out.remote.reserve(shared_weights_.size()); // no growth below: spans point into it
  const size_t own_groups = out.queues.size();
  size_t own = 0;
  for (auto at = shared_groups_.begin(); at != shared_groups_.end();) {
    const std::string_view name = name_of(*at);
    const size_t remote_at = out.remote.size();
    uint64_t total = 0;
    for (uint64_t listed = 0; at != shared_groups_.end() && name_of(*at) == name; ++at)
      for (const remote_weight& one : std::span(shared_weights_).subspan(at->weights_at, at->weight_count)) {
        if (one.reactor == self) continue;
        total += add_weight(out.remote, one, (listed & place_bit(one.reactor)) != 0);
        listed |= place_bit(one.reactor);
      }
    while (own < own_groups && out.queues[own].name < name)
      ++own;
    const bool is_own = own < own_groups && out.queues[own].name == name;
    queue_match& group = is_own ? out.queues[own] : out.queues.emplace_back();
    if (!is_own) group.name = name;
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
