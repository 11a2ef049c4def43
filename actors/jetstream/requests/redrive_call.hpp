// A stream's part in `troupe redrive`, as the stream of the letters or as their origin.
//
// Pure. One call does a bounded step, and keeps no progress: the command asks for the rest.
#pragma once

#include <cstdint>

#include "actors/jetstream/consumer/consumer_set.hpp"
#include "protocol/jetstream/redrive_requests.hpp"

namespace troupe::jetstream {

/// The response has to wait for the commit of the messages, and for `store_jobs` also for that of
/// the consumer log. `republished` gets the stream's copies of the jobs.
answer<redrive_response> serve_redrive(const redrive_request& request, stream_core& core,
                                       consumer_set& consumers, std::int64_t now,
                                       held_answers& republished);

} // namespace troupe::jetstream
