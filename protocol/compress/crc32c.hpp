// CRC-32C (Castagnoli): the checksum of snappy's and S2's frames.
//
// Pure. x86-64 with SSE 4.2 and arm64 with its CRC extension compute it by an instruction.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

/// Returns the sum of `bytes`, or that of a longer text whose beginning has the sum `before`.
uint32_t crc32c(std::string_view bytes, uint32_t before = 0);

/// The same without the instruction, for other processors.
uint32_t portable_crc32c(std::string_view bytes, uint32_t before = 0);

} // namespace troupe
