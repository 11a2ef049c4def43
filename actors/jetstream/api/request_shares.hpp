// Bounds the number and the bytes of waiting requests, with a share for each account. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "actors/jetstream/stream/manager_link.hpp"
#include "protocol/fair_share.hpp"

namespace troupe::jetstream {

class request_shares {
public:
  explicit request_shares(std::int64_t most_requests) : most_requests_(most_requests) {}

  /// False: its account has used up its share. Otherwise `leave` follows.
  bool enter(const api_request& request) {
    const auto known = accounts_.find(request.account.get());
    const load own = known == accounts_.end() ? load{} : known->second;
    if (!has_share(own.requests, total_.requests, most_requests_)
        || !has_share(own.bytes, total_.bytes, most_bytes))
      return false;
    count(request, 1);
    return true;
  }
  void leave(const api_request& request) { count(request, -1); }
  std::int64_t waiting() const { return total_.requests; }

private:
  static constexpr std::int64_t most_bytes = 64 << 20;
  struct load {
    std::int64_t requests = 0, bytes = 0;
  };

  void count(const api_request& r, std::int64_t sign) {
    const std::int64_t bytes =
        std::ssize(r.subject) + std::ssize(r.reply) + std::ssize(r.headers) + std::ssize(r.body);
    load& own = accounts_[r.account.get()];
    for (load* one : {&own, &total_}) {
      one->requests += sign;
      one->bytes += sign * bytes;
    }
    if (own.requests == 0) accounts_.erase(r.account.get());
  }

  std::int64_t most_requests_;
  load total_;
  std::map<const routing::account*, load> accounts_; // their requests keep them alive
};

} // namespace troupe::jetstream
