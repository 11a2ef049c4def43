// All streams of the cluster: their place from the catalog, their figures from their leaders. The
// figures of a stream whose servers are down stay, until it leaves the catalog.
//
// Pure. A change costs O(log streams).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/jetstream/report/stream_figures.hpp"
#include "protocol/jetstream/stream_info.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

struct listed_stream {
  std::uint64_t id = 0;
  std::string account, name;
  std::string origin; // of a mirror
  std::string cluster;
  storage_type storage = storage_type::file;
  std::int64_t replicas = 1; // as configured; a move has more peers for a while
  std::vector<raft::node_id> peers;
  std::vector<std::string> subjects{};
  bool is_changing = false; // its peers
};

/// Bytes by the streams' number of replicas, each message counted once.
using bytes_by_tier = std::map<std::int64_t, std::uint64_t>;

/// The bytes that count against the limit of an account's local streams with `replicas`, beside
/// their own. A plain limit counts each replica, and these streams get it divided by `replicas`.
std::int64_t bytes_of_others(std::int64_t replicas, bool is_tiered, const bytes_by_tier& here,
                             const bytes_by_tier& elsewhere);

class stream_directory {
public:
  /// Figures may come before the catalog has their stream.
  static constexpr std::size_t most_unlisted = 4096;

  struct entry {
    std::shared_ptr<const listed_stream> stream;
    stream_figures figures;
    raft::node_id sender{}; // none: there are no figures yet
  };
  using name = std::pair<std::string, std::string>; // account and stream

  explicit stream_directory(raft::node_id self) : self_(self) {}

  void put(listed_stream stream);
  void erase(const name& stream);
  void on_figures(raft::node_id from, const stream_figures& figures);

  /// nullptr: there is none.
  std::shared_ptr<const listed_stream> find(const name& stream) const {
    const auto at = by_name_.find(stream);
    return at == by_name_.end() ? nullptr : at->second.stream;
  }
  /// Zeros if there are none.
  stream_figures figures_of(std::uint64_t id) const;
  /// Rises with each `put` and `erase`.
  std::uint64_t changes() const { return changes_; }
  /// By account and name.
  std::vector<entry> entries() const;
  /// Of the account's streams without a replica on this node.
  const bytes_by_tier& elsewhere(const std::string& account, storage_type kind) const;
  /// Returns the bytes of all streams with a replica on `node`, as their leaders report them.
  std::uint64_t bytes_on(raft::node_id node, storage_type kind) const;
  /// Returns the bytes of the cold messages that other nodes have reported, by account.
  const std::map<std::string, std::uint64_t>& objects_elsewhere() const { return objects_; }
  /// The stream and its mirrors, those in the cluster `nearest` first, then those in its own.
  /// Empty if it has no mirror.
  std::vector<stream_alternate> alternates(const std::string& account, const std::string& stream,
                                           const std::string& domain,
                                           std::string_view nearest = {}) const;

private:
  void replace_bytes(const listed_stream& stream, std::uint64_t before, std::uint64_t now);
  void count_objects(const entry& what, bool adds);
  void keep_unlisted(const entry& what);

  raft::node_id self_;
  std::uint64_t changes_ = 0;
  std::map<name, entry> by_name_;
  std::map<std::uint64_t, entry*> by_id_;
  std::map<std::uint64_t, entry> unlisted_;
  std::set<std::array<std::string, 3>> mirrors_; // account, origin, mirror
  std::map<std::pair<std::string, storage_type>, bytes_by_tier> elsewhere_;
  std::map<std::pair<raft::node_id, storage_type>, std::uint64_t> by_node_;
  std::map<std::string, std::uint64_t> objects_;
};

} // namespace troupe::jetstream
