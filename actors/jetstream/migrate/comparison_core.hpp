// Compares the stream that Troupe serves at the end of its pause with nats-server's stopped one.
// Clients are held then, but age limits, sources and push consumers go on.
//
// Pure. Each function returns the first difference, or nothing.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"

namespace troupe::jetstream {

struct served_stream {
  foreign_stream info;
  std::vector<foreign_consumer> consumers;
};

/// Names the messages that nats-server has stored after the sequence `last`.
std::string late_messages(const foreign_stream& theirs, std::uint64_t last);

std::string moved_difference(const foreign_stream& theirs,
                             std::span<const moved_consumer> their_consumers,
                             const copy_report& copy, const served_stream& ours);
/// The same after a run that broke off before it. Clients have worked on `ours` since.
std::string later_difference(const foreign_stream& theirs,
                             std::span<const moved_consumer> their_consumers, served_stream ours);

} // namespace troupe::jetstream
