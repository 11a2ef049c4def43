// Bounds a queue of calls, with a share for each account. Calls that name no account have a share
// for each kind and node. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "actors/jetstream/meta/meta_calls.hpp"
#include "protocol/fair_share.hpp"

namespace troupe::jetstream {

class call_shares {
public:
  using owner = std::tuple<std::string, raft::node_id, std::size_t>;
  static constexpr std::int64_t most_calls = std::int64_t{64} * 1024;

  static owner owner_of(raft::node_id from, const call_body& call) {
    owner out;
    if (const auto* change = std::get_if<change_call>(&call)) std::get<0>(out) = change->account;
    else if (const auto* report = std::get_if<report_call>(&call))
      std::get<0>(out) = report->account;
    else if (const auto* edit = std::get_if<consumer_edit>(&call)) std::get<0>(out) = edit->account;
    else out = owner(std::string(), from, call.index());
    return out;
  }

  bool has_room(const owner& of) const {
    const auto at = calls_.find(of);
    return has_share(at == calls_.end() ? 0 : at->second, total_, most_calls);
  }
  void add(const owner& of) {
    ++calls_[of];
    ++total_;
  }
  void remove(const owner& of) {
    if (--calls_.at(of) == 0) calls_.erase(of);
    --total_;
  }

private:
  std::map<owner, std::int64_t> calls_;
  std::int64_t total_ = 0;
};

} // namespace troupe::jetstream
