// A hash with a secret key (SipHash), for tables whose keys a client chooses.
//
// Pure, but for the random key.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe {

class keyed_hash {
public:
  /// Returns a hash with a new random key. The key of a default-constructed one is all zeros.
  static keyed_hash random();

  std::uint64_t operator()(std::string_view bytes) const;

private:
  std::array<unsigned char, 16> key_{};
};

} // namespace troupe
