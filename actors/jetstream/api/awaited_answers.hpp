// The requests that this node has passed to other nodes. Their answers come back through it, so it
// can end a request whose node goes down, and drop an answer that comes after that.
//
// Pure; times are those of the steady clock. Each request is taken out once.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "actors/jetstream/api/request_shares.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

class awaited_answers {
public:
  using nanos = std::chrono::nanoseconds;

  static constexpr std::int64_t most_requests = 65'536;
  /// For an answer that is lost while its node stays up. A purge may rightly take long.
  static constexpr std::chrono::minutes patience{1};

  /// `seed` is random, since answers to an earlier start of this node may still arrive.
  explicit awaited_answers(std::uint64_t seed) : next_number_(seed >> 1) {}

  /// Returns its number; nothing if too many wait. `via`: the account in which the answer comes, if
  /// that is not the request's.
  std::optional<std::uint64_t> add(api_request_ptr request, raft::node_id to,
                                   raft::incarnation start, nanos now,
                                   const routing::account* via = nullptr);

  /// nullptr unless that request waits, and in that account.
  api_request_ptr take(std::uint64_t number, const routing::account* in);
  /// Those at processes for which `is_gone` holds, oldest first.
  std::vector<api_request_ptr>
  take_lost(const std::function<bool(raft::node_id, raft::incarnation)>& is_gone);
  std::vector<api_request_ptr> take_late(nanos now);
  nanos next_due() const { return open_.empty() ? nanos::max() : open_.begin()->second.due; }

private:
  struct open_request {
    api_request_ptr request;
    raft::node_id to{};
    raft::incarnation start{};
    nanos due{};
    const routing::account* via = nullptr;
  };
  using by_number = std::map<std::uint64_t, open_request>;

  api_request_ptr extract(by_number::iterator at);

  by_number open_;
  request_shares shares_{most_requests};
  std::uint64_t next_number_;
};

/// Whether another node may get the request although one has had it: serving it changes nothing.
bool may_pass_again(const api_request& request);

} // namespace troupe::jetstream
