#include "actors/jetstream/migrate/plan_core.hpp"

#include <algorithm>
#include <map>
#include <numeric>
#include <string_view>
#include <utility>

#include "protocol/subject/subject.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe::jetstream {
namespace {

class move_planner {
public:
  explicit move_planner(std::span<const planned_stream> streams)
      : streams_(streams), heads_(streams.size()), copies_(streams.size()),
        unsafe_(streams.size()) {
    std::iota(heads_.begin(), heads_.end(), 0);
    for (std::size_t n = 0; n < streams.size(); ++n)
      by_name_.emplace(streams[n].config.name, n);
    for (std::size_t n = 0; n < streams.size(); ++n) {
      const stream_config& config = streams[n].config;
      if (config.mirror) add_origin(n, *config.mirror);
      for (const stream_source& source : config.sources)
        add_origin(n, source);
      if (config.republish) add_republisher(n);
    }
  }

  std::vector<move_group> groups() {
    const std::vector<std::size_t> order = copies_first();
    std::map<std::size_t, move_group> by_head;
    std::vector<move_group> out;
    // A group takes the place of its last member, behind the copies of all of them.
    std::vector<std::size_t> left(streams_.size());
    for (const std::size_t n : order)
      ++left[head_of(n)];
    for (const std::size_t n : order) {
      move_group& group = by_head[head_of(n)];
      group.streams.insert(group.streams.begin(), n);
      group.unsafe_origins.insert(group.unsafe_origins.end(), unsafe_[n].begin(), unsafe_[n].end());
      if (--left[head_of(n)] == 0) out.push_back(std::move(group));
    }
    return out;
  }

private:
  std::size_t head_of(std::size_t n) {
    while (heads_[n] != n)
      n = heads_[n] = heads_[heads_[n]];
    return n;
  }
  void join(std::size_t one, std::size_t other) { heads_[head_of(one)] = head_of(other); }

  /// Only the name tells of an origin in another account, so each namesake counts.
  void add_origin(std::size_t copy, const stream_source& origin) {
    const bool is_external = origin.external && !origin.external->api.empty();
    bool is_known = false, removes = false;
    for (auto [at, end] = by_name_.equal_range(origin.name); at != end; ++at) {
      const planned_stream& other = streams_[at->second];
      if ((other.account == streams_[copy].account) == is_external) continue;
      is_known = true;
      removes = removes || other.config.retention != retention_policy::limits;
      copies_[at->second].push_back(copy);
      if (!is_external && (removes || streams_[copy].config.mirror_direct)) join(copy, at->second);
    }
    if (is_external && (removes || !is_known)) unsafe_[copy].push_back(origin.name);
  }

  void add_republisher(std::size_t from) {
    const std::string filter = filter_of_destination(streams_[from].config.republish->dest);
    const auto collides = [&](const std::string& one) { return subjects_collide(one, filter); };
    for (std::size_t n = 0; n < streams_.size(); ++n)
      if (streams_[n].account == streams_[from].account
          && std::ranges::any_of(streams_[n].config.subjects, collides))
        join(from, n);
  }

  /// A circle of sources is cut anywhere.
  std::vector<std::size_t> copies_first() const {
    std::vector<std::size_t> out;
    std::vector<bool> is_seen(streams_.size());
    std::vector<std::pair<std::size_t, std::size_t>> path; // a stream, and its next copy
    const auto visit = [&](std::size_t n) {
      if (!is_seen[n]) path.emplace_back(n, 0);
      is_seen[n] = true;
    };
    for (std::size_t start = 0; start < streams_.size(); ++start)
      for (visit(start); !path.empty();) {
        auto& [n, next] = path.back();
        if (next < copies_[n].size()) {
          visit(copies_[n][next++]);
          continue;
        }
        out.push_back(n);
        path.pop_back();
      }
    return out;
  }

  std::span<const planned_stream> streams_;
  std::multimap<std::string_view, std::size_t> by_name_;
  std::vector<std::size_t> heads_;
  std::vector<std::vector<std::size_t>> copies_;
  std::vector<std::vector<std::string>> unsafe_;
};

} // namespace

std::vector<move_group> plan_moves(std::span<const planned_stream> streams) {
  return move_planner(streams).groups();
}

} // namespace troupe::jetstream
