// The size of a stream, as its leader tells the other nodes. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace troupe::jetstream {

struct stream_figures {
  std::uint64_t id = 0;   // in the catalog
  bool is_served = false; // false: the sender has ceased to lead
  std::uint64_t messages = 0, bytes = 0, consumers = 0;
  std::uint64_t cold_bytes = 0; // the part of `bytes` that is on no disk

  std::uint64_t local_bytes() const { return bytes - std::min(bytes, cold_bytes); }
  bool operator==(const stream_figures&) const = default;
};

void fields(auto& io, stream_figures& x) {
  io(x.id, x.is_served, x.messages, x.bytes, x.consumers);
  io.since(3, x.cold_bytes);
}

} // namespace troupe::jetstream
