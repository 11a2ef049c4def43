// HighwayHash with 64 bits, the checksum in nats-server's files.
//
// Pure. Source: Alakuijala, Cox, Wassenberg, arXiv:1612.06257.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::storage {

using highway_key = std::array<uint64_t, 4>;

/// nats-server's keys are the SHA-256 of a name.
highway_key highway_key_of(std::string_view name);
uint64_t highway_hash(const highway_key& key, std::string_view bytes);

} // namespace troupe::storage
