// An accepted envelope is written back as it came, and no run of them makes a channel yield a
// message of another size than its envelope states, or keep memory.
#include <array>
#include <cstddef>
#include <cstdint>

#include "actors/raft/reassembly.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace troupe::raft;
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  std::atomic<std::uint64_t> reserved{0};
  {
    reassembly channel(reserved);
    while (!rest.empty()) { // each payload stands behind its size
      const std::string_view payload = rest.substr(1, static_cast<uint8_t>(rest[0]));
      rest.remove_prefix(1 + payload.size());
      const std::optional<envelope> head = read_envelope(payload);
      if (!head) continue;
      std::array<char, envelope_bytes> again{};
      write_envelope(again.data(), *head);
      if (!payload.starts_with(std::string_view(again.data(), again.size()))) __builtin_trap();
      if (head->total > most_piece_bytes) continue; // reserving that much is slow under a sanitizer
      const std::string_view piece = payload.substr(envelope_bytes);
      const reassembly::outcome outcome = channel.on_piece(*head, piece);
      if ((outcome == reassembly::outcome::whole && piece.size() != head->total)
          || (outcome == reassembly::outcome::joined
              && channel.take_message().size() != head->total))
        __builtin_trap();
    }
  }
  if (reserved != 0) __builtin_trap();
  return 0;
}
