// The `answer_table`s of a node. They belong to identities, and so outlive their connections.
//
// An identity has a table on each reactor where it was sent requests, so deliveries share no lock.
// Only an answer that its own reactor does not know asks the others, as after a reconnect.
//
// The large tables of an account share two budgets, one for identities that have answered and one
// for those that only listen. A crowd of subscribers therefore takes no room from a service.
//
// Thread: any. Time is an argument.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>

#include "actors/auth/answer_table.hpp"
#include "protocol/auth/keyed_hash.hpp"
#include "protocol/ids.hpp"

namespace troupe {

/// The reason why a reply subject is in a table.
enum class reply_use : uint8_t { request_received, get_sent };

class answer_registry {
  struct account_load {
    std::atomic<size_t> listeners{0}, responders{0}; // tables with more than `min_open` entries
    size_t shares = 0;                               // all tables; under `loads_mutex_`
  };
  using account_loads = std::map<std::string, account_load, std::less<>>;

public:
  using nanos = std::chrono::nanoseconds;
  /// The bounds of a table's open requests, and the budgets that decide between them.
  static constexpr size_t min_open = 2048, max_open = 170'000;
  static constexpr size_t listeners_budget = 500'000, responders_budget = 1'000'000;

  /// The table of one identity on one reactor.
  class share {
    friend answer_registry;
    answer_table table_;
    std::string key_;
    reactor_index reactor_ = 0;
    account_loads::iterator load_;
    std::atomic<size_t>* counted_in_ = nullptr; // of `load_`, while the table is large
    uint32_t limit_ = 0, uses_of_limit_ = 0;
    bool has_answered_ = false;
  };
  using share_ptr = std::shared_ptr<share>;

  share_ptr open(reactor_index reactor, std::string_view account, std::string_view identity);
  /// Notes a reply subject. Call it on the share's reactor.
  void add(share& to, reply_use use, std::string_view reply, nanos now);
  /// Returns whether the identity has this reply subject on any reactor, and marks it as answered.
  bool answer(share& from, reply_use use, std::string_view reply, nanos now);
  /// Returns whether the share has lately forgotten open requests for lack of room.
  bool has_overflowed(const share& of, nanos now);
  /// Frees what has expired on a reactor. Returns whether tables remain there.
  bool sweep(reactor_index reactor, nanos now);
  /// Returns the bytes of all entries, for tests.
  size_t bytes();
  /// Returns the number of accounts that have a table, for tests.
  size_t accounts();

private:
  struct alignas(64) reactor_tables {
    std::mutex mutex; // of the map and its shares
    std::unordered_map<std::string_view, share_ptr> by_key;
    // The subscribers of one message cost one hash, and one entry for each identity. Only the
    // reactor itself uses these three members.
    std::string last_reply;
    uint64_t last_hash = 0;
    std::tuple<const share*, reply_use, nanos> last_entry{};
  };

  /// Takes an empty share out of its account's load, and frees that load after its last share.
  void release_load(const share& one);
  /// Brings the account's load up to date, and returns the share's limit of open requests.
  static size_t limit_of(share& one);
  /// Returns that limit as it was at most 256 calls ago.
  static size_t recent_limit_of(share& one) {
    return one.uses_of_limit_++ % 256 == 0 ? limit_of(one) : one.limit_;
  }
  static bool answer_in(share& one, reply_use use, uint64_t hash, nanos now);

  const keyed_hash hash_of_ = keyed_hash::random();
  std::mutex loads_mutex_; // taken after a reactor's mutex
  account_loads loads_;
  std::array<reactor_tables, max_reactors> reactors_;
  std::atomic<uint64_t> used_reactors_{0}; // a bit for each
};

} // namespace troupe
