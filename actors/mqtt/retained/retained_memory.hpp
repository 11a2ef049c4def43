// The retained messages of an account without JetStream, on one node. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "actors/mqtt/retained/retained_page.hpp"

namespace troupe::mqtt {

class retained_memory {
public:
  static constexpr size_t most_bytes = size_t{64} << 20;

  /// Takes a record of `$MQTT_rmsgs`; an empty body deletes. False: there is no room.
  bool put(const message_parts& record);
  bool contains(std::string_view subject) const { return records_.contains(subject); }
  /// Returns the `next` of the page.
  std::string fill(page_writer& page, const page_request& asked, int64_t unix_ms) const;
  /// O(messages), unless none can expire.
  void expire(int64_t unix_ms);

  size_t size() const { return records_.size(); }
  size_t bytes() const { return bytes_; }

private:
  struct record {
    std::string headers, body;
    int64_t expires_ms = INT64_MAX;
  };
  using table = std::map<std::string, record, std::less<>>;

  static size_t cost_of(const message_parts& one) { return 192 + one.bytes(); }
  table::iterator erase(table::iterator at);

  table records_;
  size_t bytes_ = 0;
  int64_t first_expiry_ms_ = INT64_MAX;
};

} // namespace troupe::mqtt
