// JetStream, its streams and its consumers in /metrics. Pure.
#pragma once

#include "actors/observe/jetstream_snapshot.hpp"
#include "http/open_metrics.hpp"

#include <cstddef>

namespace troupe::http {

/// At most so many streams, and as many consumers, have samples of their own; all are counted.
inline constexpr size_t metrics_assets_max = 10'000;

void write_jetstream_metrics(metrics_writer& w, const observe::jetstream_snapshot& all);

} // namespace troupe::http
