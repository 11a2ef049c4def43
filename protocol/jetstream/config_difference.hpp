// Names the fields in which two configurations differ: "max_age, subjects"; empty: none. The
// metadata `_nats.*` is the server's own, and does not count. Pure.
#pragma once

#include <string>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

std::string differing_fields(const stream_config& a, const stream_config& b);
std::string differing_fields(const consumer_config& a, const consumer_config& b);

} // namespace troupe
