// An accepted beat is within its bounds, and reads the same after it was written again.
#include <cstddef>
#include <cstdint>

#include "protocol/raft/beat.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace troupe::raft;
  const std::optional<beat> first = read_beat({reinterpret_cast<const char*>(data), size});
  if (!first) return 0;
  if (first->reactors == 0 || first->reactors > troupe::max_reactors || value(first->start) == 0
      || first->hears.size() > most_peers)
    __builtin_trap();
  const std::string written = write_beat(*first);
  if (written.size() <= most_beat_bytes && read_beat(written) != first) __builtin_trap();
  return 0;
}
