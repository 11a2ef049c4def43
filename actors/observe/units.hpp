// Sizes, times and counts for people to read, in the log and on pages. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::observe {

/// "512 B", "1.5 MiB".
std::string format_bytes(double bytes);

/// A duration in Go's notation, rounded to three digits: "412µs", "1.23ms".
std::string format_span(std::chrono::nanoseconds span);

/// "1 stream", "2 streams".
std::string format_count(uint64_t count, std::string_view noun);

} // namespace troupe::observe
