// A stream's answer to the header `Troupe-Moves` of an operator's STREAM.INFO. O(consumers).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/jetstream/consumer/consumer_set.hpp"
#include "protocol/jetstream/move_report.hpp"

namespace troupe::jetstream {

struct stream_setup;

/// Returns the response. `order` is the header's value.
std::string serve_moves(std::string_view order, const stream_setup& setup, consumer_set& consumers,
                        const stream_port& port, std::int64_t now, std::int64_t steady);

} // namespace troupe::jetstream
