// The memory that all groups of a node spend on followers that lag: applied entries that stay in
// memory, and the bytes of catch-ups from their read until they have arrived.
//
// Pure. The budget: any thread; only catch-ups take its lock. A share or ticket: its group's.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "protocol/raft/ids.hpp"

namespace troupe::raft {

class catchup_ticket;

class memory_budget {
public:
  static constexpr std::uint64_t usual_bytes = 64 << 20;

  explicit memory_budget(std::uint64_t catchup = usual_bytes, std::uint64_t kept = usual_bytes)
      : most_catchup_(catchup), most_kept_(kept) {}

  std::uint64_t most_catchup() const { return most_catchup_; }
  /// Granted tickets stay, also beyond a lower limit.
  void set_most_catchup(std::uint64_t bytes);

private:
  friend class budget_share;
  friend class catchup_ticket;

  struct follower_node {
    std::uint64_t granted = 0; // tickets
    std::list<catchup_ticket*> waiting;
  };

  /// In the order of the requests. A node without a granted ticket always gets one, so that a slow
  /// node cannot stop the others. Unlocks, and wakes the owners except that of `asker`.
  void grant(std::unique_lock<std::mutex>& lock, const catchup_ticket* asker);
  catchup_ticket* next_in_turn() const;

  std::atomic<std::uint64_t> most_catchup_;
  const std::uint64_t most_kept_;
  std::atomic<std::uint64_t> kept_{0}, keepers_{0};
  std::mutex mutex_;
  std::map<node_id, follower_node> followers_;
  std::uint64_t catchup_ = 0, requests_ = 0;
};

/// The permission to read so many bytes for a follower. They count until the ticket ends.
class catchup_ticket {
public:
  /// `wake` is called on any thread if the ticket is granted later.
  catchup_ticket(std::shared_ptr<memory_budget> budget, node_id follower, std::uint64_t bytes,
                 std::function<void()> wake);
  ~catchup_ticket();
  catchup_ticket(const catchup_ticket&) = delete;
  catchup_ticket& operator=(const catchup_ticket&) = delete;

  bool is_granted() const { return is_granted_.load(); }
  /// The read has brought so much.
  void resize(std::uint64_t bytes);

private:
  friend class memory_budget;

  const std::shared_ptr<memory_budget> budget_;
  const node_id follower_;
  std::uint64_t bytes_, number_ = 0;
  std::function<void()> wake_;
  std::list<catchup_ticket*>::iterator place_;
  std::atomic<bool> is_granted_{false};
};
using ticket_ptr = std::shared_ptr<catchup_ticket>;

/// One group's access to the budgets of its node and its routes.
struct budget_access {
  std::shared_ptr<memory_budget> memory = std::make_shared<memory_budget>();
  /// As `raft_port::admits`.
  std::function<bool(node_id, std::uint64_t)> admits = [](node_id, std::uint64_t) { return true; };
  std::function<void()> wake = [] {}; // any thread

  ticket_ptr ask(node_id follower, std::uint64_t bytes) const {
    return std::make_shared<catchup_ticket>(memory, follower, bytes, wake);
  }
};

/// The applied entries that one group keeps in memory.
class budget_share {
public:
  explicit budget_share(std::shared_ptr<memory_budget> budget) : budget_(std::move(budget)) {}
  ~budget_share() { keep(0); }
  budget_share(const budget_share&) = delete;
  budget_share& operator=(const budget_share&) = delete;

  /// Returns how much of `wanted` it may keep: all that is free, or an equal share. Larger groups
  /// give way in their next turn; until then the sum may exceed the budget by half.
  std::uint64_t keep(std::uint64_t wanted);

private:
  const std::shared_ptr<memory_budget> budget_;
  std::uint64_t kept_ = 0;
};

} // namespace troupe::raft
