// The names and numbers of replication. Each is a type of its own, and 0 is none.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::raft {

/// The eight characters of nats-server's peer id, the first in the highest byte.
enum class node_id : std::uint64_t {};
/// Drawn by the node that founds a JetStream cluster.
enum class domain_id : std::uint64_t {};
enum class group_id : std::uint64_t {};
/// Drawn anew whenever a node or a replica may have forgotten something.
enum class incarnation : std::uint64_t {};
enum class term_number : std::uint64_t {};
enum class log_index : std::uint64_t {};
/// A group's messages arrive on the reactor `lane % reactors`.
enum class lane_number : std::uint8_t {};

constexpr std::uint64_t value(node_id n) { return static_cast<std::uint64_t>(n); }
constexpr std::uint64_t value(domain_id d) { return static_cast<std::uint64_t>(d); }
constexpr std::uint64_t value(group_id g) { return static_cast<std::uint64_t>(g); }
constexpr std::uint64_t value(incarnation i) { return static_cast<std::uint64_t>(i); }
constexpr std::uint64_t value(term_number t) { return static_cast<std::uint64_t>(t); }
constexpr std::uint64_t value(log_index i) { return static_cast<std::uint64_t>(i); }
constexpr unsigned value(lane_number l) { return static_cast<unsigned>(l); }
constexpr log_index operator+(log_index i, std::uint64_t n) { return log_index{value(i) + n}; }
constexpr log_index operator-(log_index i, std::uint64_t n) { return log_index{value(i) - n}; }
constexpr std::uint64_t operator-(log_index a, log_index b) { return value(a) - value(b); }

/// Both use lane 0. The second is no Raft group: it carries calls between nodes.
inline constexpr group_id meta_group{1}, calls_group{2};

struct log_position {
  log_index index{};
  term_number term{};
  bool operator==(const log_position&) const = default;
};

/// Both lists are sorted.
struct membership {
  std::vector<node_id> voters, learners;

  bool is_voter(node_id n) const { return std::ranges::binary_search(voters, n); }
  bool contains(node_id n) const { return is_voter(n) || std::ranges::binary_search(learners, n); }
  bool operator==(const membership&) const = default;
};

void fields(auto& io, log_position& x) { io(x.index, x.term); }
void fields(auto& io, membership& x) { io(x.voters, x.learners); }

inline bool is_sorted(const membership& members) {
  return std::ranges::is_sorted(members.voters) && std::ranges::is_sorted(members.learners);
}

enum class entry_kind : std::uint8_t { empty = 0, command = 1, members = 2 };

struct log_entry {
  log_position at;
  entry_kind kind = entry_kind::empty;
  std::shared_ptr<const std::string> body; // nullptr if it is empty
};

} // namespace troupe::raft
