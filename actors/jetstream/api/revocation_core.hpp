// Deletes the own consumers that their users' rights no longer cover: lists the account's streams,
// then those consumers on each, and deletes them. Lists of consumers and deletions carry a scope
// with `selects_lost`, so they cannot touch another consumer of the same name.
//
// One call at a time. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/routing/scope_slot.hpp"
#include "protocol/jetstream/client/api_pager.hpp"
#include "protocol/jetstream/client/api_query.hpp"

namespace troupe::jetstream {

class revocation_core {
public:
  static constexpr std::size_t most_waiting = 64 << 10, most_attempts = 60;

  explicit revocation_core(std::string account) : account_(std::move(account)) {}

  void add(routing::rights_change change);
  bool is_idle() const { return waiting_.empty() && !pager_ && streams_.empty(); }
  /// Nothing: it is idle, or has spent its step on streams without a change.
  std::optional<api_query> next();
  /// False: wait a moment, and `next` repeats the call.
  bool on_answer(const api_response& answer);
  /// Why some consumers may be left; empty if none is.
  const std::string& failure() const { return failure_; }

private:
  bool choose_scope();
  std::vector<std::string> scopes_on(const std::string& stream) const;

  std::string account_, failure_;
  std::set<routing::rights_change> waiting_;
  std::vector<routing::rights_change> batch_;
  std::vector<std::string> streams_, consumers_; // left to do, from the back
  std::vector<std::string> scopes_;              // left to do on the last stream
  std::string scope_;                            // the header block, once a scope is chosen
  std::optional<api_pager> pager_;               // of its consumers, and else of the streams
  std::size_t attempts_ = 0;
};

} // namespace troupe::jetstream
