// Interest that a gateway is about to announce: that of a stream or a consumer whose creation this
// server has just sent there.
//
// Pure. The answer comes by an inbound connection and the interest by the outbound one, so a client
// that pulls or publishes right after the answer would find no responders. The expected filters are
// claims of that gateway until a server announces them, or for `patience`.
#pragma once

#include <list>
#include <map>
#include <string>
#include <utility>

#include "actors/links/interest_core.hpp"

namespace troupe::links {

class forecast_core {
public:
  /// As long as clients wait for an answer of the API.
  static constexpr nanos patience = std::chrono::seconds(5);
  static constexpr size_t max_filters = 16384; // the oldest makes room
  static constexpr size_t longest_filter = 1024;

  explicit forecast_core(interest_core& interest) : interest_(interest) {}

  static bool may_create(std::string_view subject) {
    return subject.starts_with("$JS.API.") && !subject.starts_with("$JS.API.CONSUMER.MSG.");
  }
  /// This request was sent to the gateway. Invalidates the plan of `delivery_core`.
  void on_request(member& gateway, std::string_view subject, std::string_view body, nanos now);
  void on_announced(std::string_view filter, nanos now);
  /// Call before the member leaves.
  void forget(const member& gateway);

  nanos deadline() const {
    return oldest_first_.empty() ? nanos::max() : oldest_first_.front().until;
  }
  void on_deadline(nanos now);

private:
  struct forecast {
    std::string filter;
    std::string_view queue; // a literal
    interest_source* by = nullptr;
    nanos until{};
  };
  using place = std::list<forecast>::iterator;

  void expect(member& gateway, const std::string& filter, std::string_view queue, nanos now);
  void expect_stream(member& gateway, const std::string& filter, nanos now);
  void end(place which, nanos now);

  interest_core& interest_;
  std::map<const member*, interest_source> sources_;
  std::list<forecast> oldest_first_;
  std::multimap<std::string_view, place> by_filter_;
};

} // namespace troupe::links
