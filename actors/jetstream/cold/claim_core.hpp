// Watches and writes the cluster's *claims*, by which two copies of a store notice each other and
// stop deleting. Each node lists them once a minute. The meta leader or single node then goes on:
//
//   at first, and each hour:  commit a name -> write it -> commit that -> delete earlier claims
//   when a prefix is due:     commit that -> delete its objects -> commit that
//
// Orders to delete wait for a number of claims. Only a claim that follows a whole hour of one
// leadership is counted, so neither elections nor a wrong clock shorten that time.
//
// Pure, but for the randomness of secrets. Times are steady.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/jetstream/cold/claim_format.hpp"
#include "actors/jetstream/cold/cold_claims.hpp"

namespace troupe::jetstream {

enum class claim_standing : std::uint8_t {
  unknown, // no listing has come yet, or the cluster has yet to write its first claim
  sole,    // the node may write and delete
  shared,  // a claim is there that the catalog does not know: the node writes, and deletes nothing
  missing  // a wrong url or key, an unmounted share, or another cluster's place: it writes nothing
};

struct claim_verdict {
  claim_standing standing = claim_standing::unknown;
  std::string reason{}; // with its remedy; empty unless it is `shared` or `missing`

  bool is_found() const {
    return standing == claim_standing::sole || standing == claim_standing::shared;
  }
  bool operator==(const claim_verdict&) const = default;
};
claim_verdict judge_claims(const claim_state& state, const claim_listing& found,
                           const storage::store_keys& keys);

struct claim_rules {
  std::chrono::nanoseconds hour = std::chrono::hours(1);
  std::uint64_t claims_to_wait = 24;
  storage::store_keys keys{};
  bool is_read_only = false;
};

class claim_core {
public:
  using nanos = std::chrono::nanoseconds;
  struct list {};
  struct write {
    std::string name;
    claim_owner owner;
  };
  struct remove {
    std::vector<std::string> names;
  };
  struct remove_prefix {
    std::uint64_t stream_id = 0;
  };
  using step = std::variant<list, claim_edit, write, remove, remove_prefix>;

  explicit claim_core(claim_rules rules) : rules_(std::move(rules)) {}

  /// Sets the term in which this node leads, or 0.
  void set_term(std::uint64_t term, nanos now);
  /// Asks for a listing at once, since the state has changed.
  void look_again() { look_at_ = nanos::min(); }
  /// Asks for a claim in spite of foreign ones, which it then deletes. The cluster takes their
  /// secret, unless it has objects that need its own.
  void take_over(bool has_objects);

  /// Returns the next step, or nothing while one is under way or none is due.
  std::optional<step> next(nanos now);
  nanos due_at() const {
    return is_busy_ ? nanos::max() : steps_.empty() ? look_at_ : nanos::min();
  }
  /// Ends a `list` that has succeeded. `random` names the claim.
  void on_listed(const claim_state& state, const claim_listing& found, nanos now,
                 std::uint64_t random);
  /// Ends any other step. A failure drops the steps that were to follow.
  void on_done(const result<void>& how, nanos now);

  /// Returns the verdict. A bad one needs two listings in a row, since a listing may miss a claim
  /// that is just being replaced, or show one that this node's catalog is about to get.
  const claim_verdict& verdict() const { return verdict_; }
  /// Returns what the node may do now, and why not. `last` is the report before.
  cold_claims::report report(cold_claims::report last, const claim_domain& domain,
                             const claim_state_ptr& state) const;
  /// Returns, once, how a take-over has ended.
  std::optional<result<void>> take_outcome() { return std::exchange(outcome_, std::nullopt); }

private:
  nanos pause() const;
  nanos long_pause() const;
  result<void> plan_claim(const claim_state& state, claim_owner owner,
                          std::vector<std::string> earlier, bool is_counted, std::uint64_t random);
  result<void> plan_take_over(const claim_state& state, const claim_listing& found,
                              std::uint64_t random);
  void plan_deletion(const claim_state& state, std::uint64_t random);

  const claim_rules rules_;
  claim_verdict verdict_;
  claim_standing last_found_ = claim_standing::unknown;
  std::deque<step> steps_; // the first one may be under way
  bool is_busy_ = false, is_taking_over_ = false;
  std::optional<bool> wanted_take_over_; // its `has_objects`
  std::optional<result<void>> outcome_;
  std::string write_failure_; // of this leader's last claim
  std::uint64_t term_ = 0;
  unsigned setbacks_ = 0; // in a row
  nanos look_at_ = nanos::min(), claim_at_{}, counts_at_{}, delete_at_ = nanos::min();
};

} // namespace troupe::jetstream
