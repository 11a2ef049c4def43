// The inboxes of requests that came with a gateway's prefix: responders see the plain inbox, and
// for two seconds what is published to it here takes the prefix again.
//
// Pure. Each inbox is a claim of `source_kind::gateway_reply`, so that shards hand such messages to
// the link shard alone; the requester's server then delivers them to everybody.
#pragma once

#include <list>
#include <string>
#include <unordered_map>

#include "actors/links/interest_core.hpp"

namespace troupe::links {

class reply_core {
public:
  static constexpr size_t max_bytes = size_t{8} * 1024 * 1024; // of subjects; the oldest makes room

  explicit reply_core(interest_core& interest) : interest_(interest) {}

  void expect(std::string_view prefixed, nanos now);
  /// The inbox with its prefix; empty if it is not expected.
  std::string_view find(std::string_view inbox) const;
  nanos deadline() const {
    return oldest_first_.empty() ? nanos::max() : oldest_first_.front().until;
  }
  void on_deadline(nanos now);

private:
  struct expected {
    std::string prefixed;
    nanos until;
  };

  void forget_oldest(nanos now);

  interest_core& interest_;
  interest_source source_{.kind = source_kind::gateway_reply};
  std::list<expected> oldest_first_;
  std::unordered_map<std::string_view, std::list<expected>::iterator> by_inbox_;
  size_t bytes_ = 0;
};

} // namespace troupe::links
