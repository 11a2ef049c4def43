// The cluster's record of its claims, and of the prefixes that deleted streams have left in the
// cold store. The catalog has it; a single node keeps it in a `claim_file`.
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "protocol/result.hpp"

namespace troupe::jetstream {

/// The cluster as its claims name it. A claim's content is this, and the count of its time.
struct claim_owner {
  std::uint64_t id = 0;        // random; 0 before the first claim
  std::string sealed_secret{}; // empty until the cluster has a `key`
  std::uint64_t counted = 0;   // the hourly claims so far
  bool operator==(const claim_owner&) const = default;
};
void fields(auto& io, claim_owner& x) { io(x.id, x.sealed_secret, x.counted); }

/// Returns the count of claims at which an order with the count `ordered` is carried out. The first
/// claim after an order may come at once, so it does not count.
constexpr std::uint64_t due_count(std::uint64_t ordered, std::uint64_t claims_to_wait) {
  return ordered + claims_to_wait + 1;
}

enum class prefix_stage : std::uint8_t {
  left,     // its stream is gone, and its objects wait for `delete_after`
  deleting, // some of them may be gone
  deleted,  // ends the entry
  kept,     // ends an entry that is `left`
};

/// The prefix of a deleted stream; as an edit, its move to a stage.
struct left_prefix {
  std::uint64_t stream_id = 0;
  prefix_stage stage = prefix_stage::left;
  std::uint64_t claim = 0; // the count when it was left
  bool operator==(const left_prefix&) const = default;
};
void fields(auto& io, left_prefix& x) { io(x.stream_id, x.stage, x.claim); }

/// Announces a claim. It is refused unless `after` is the last announced name, so a node with an
/// old catalog cannot replace the owner.
struct claim_named {
  std::string name, after;
  claim_owner owner;
};
void fields(auto& io, claim_named& x) { io(x.name, x.after, x.owner); }

struct claim_written {
  std::string name;
  bool is_counted = false;
};
void fields(auto& io, claim_written& x) { io(x.name, x.is_counted); }

struct claim_state;
/// A `claim_state` is that of a single node which has joined the cluster.
using claim_edit = std::variant<claim_named, claim_written, left_prefix, claim_state>;

struct claim_state {
  static constexpr std::size_t max_names = 1024, max_left = 16'384;

  claim_owner owner{};
  /// The newest names, also of deleted claims, since a write without an answer may arrive late.
  /// Failed writes push no name out of `written`.
  std::vector<std::string> announced{}, written{};
  std::vector<left_prefix> left{}; // by id; beyond `max_left` a prefix keeps its objects

  bool operator==(const claim_state&) const = default;
  bool knows(const std::string& name) const;
  /// Returns nullptr unless the stream has left its prefix.
  const left_prefix* find_left(std::uint64_t stream_id) const;
  /// Returns why an edit does not fit this state.
  result<void> check(const claim_edit& edit) const;
  /// Applies an edit, unless check() refuses it.
  void apply(const claim_edit& edit);
};
void fields(auto& io, claim_state& x) { io(x.owner, x.announced, x.written, x.left); }
using claim_state_ptr = std::shared_ptr<const claim_state>;

/// Where the node stands in its cluster. The meta actor sends each change.
struct claim_domain {
  bool is_single = false;  // the node's own file has the state
  claim_state_ptr state{}; // of the catalog; null until that has been current
  bool is_current = false; // still
  std::uint64_t term = 0;  // in which this node leads, or 0
  bool operator==(const claim_domain&) const = default;
};

} // namespace troupe::jetstream
