// How the versions of the catalog's streams are numbered. Pure.
#pragma once

#include <cstdint>

namespace troupe::jetstream {

/// A version is this plus the index of its entry.
constexpr std::uint64_t version_base(std::uint16_t rescues) {
  constexpr unsigned index_bits = 44;
  return std::uint64_t{rescues} << index_bits;
}

} // namespace troupe::jetstream
