// Retained messages on their way to a new subscription, a page at a time, in the order of their
// subjects. The answer travels in parcels. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/mqtt/store/parcel.hpp"

namespace troupe::mqtt {

struct page_request {
  level_number version = first_level; // the highest that the page may have
  uint64_t number = 0;
  uint32_t part_bytes = 0;
  std::string filter{};
  std::string from{}; // the `next` of the page before
};
void fields(auto& io, page_request& x) { io(x.version, x.number, x.part_bytes, x.filter, x.from); }

/// Nothing: it is malformed, or its answer would not go to a server.
std::optional<page_request> read_page_request(std::string_view bytes, std::string_view reply);

struct retained_item {
  uint8_t qos = 0;
  message_parts message{};
};
void fields(auto& io, retained_item& x) { io(x.qos, x.message); }

/// A page is the text `next`, which is empty in the last one, and then items up to its end.
class page_writer {
public:
  /// The subjects that one page looks at.
  static constexpr size_t most_looks = 8192;

  bool is_empty() const { return count_ == 0; }
  bool is_full() const { return count_ >= 256 || items_.view().size() >= size_t{128} * 1024; }
  /// Takes a record of `$MQTT_rmsgs`, unless it is a marker or has expired.
  void add(const message_parts& record, int64_t unix_ms);

  /// Calls `send(bytes)` for each parcel.
  template <class F>
  void finish(const page_request& asked, std::string_view next, int64_t max_payload, F&& send) {
    cut_into_parcels({.kind = parcel_kind::page, .number = asked.number},
                     encode_fields(next).append(items_.view()),
                     part_bytes_of_both(part_bytes_within(max_payload), asked.part_bytes), send);
  }

private:
  field_writer items_;
  std::string buffer_;
  size_t count_ = 0;
};

} // namespace troupe::mqtt
