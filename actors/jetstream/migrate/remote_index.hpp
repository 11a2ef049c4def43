// Finds messages of nats-server's stream by gets, for a dry run.
//
// One thread, which waits. One get for each match, and none in a stream without gaps and filters.
#pragma once

#include "actors/jetstream/migrate/failed_jobs_core.hpp"
#include "actors/jetstream/migrate/foreign_api.hpp"
#include "actors/jetstream/migrate/run_journal.hpp"

namespace troupe::jetstream {

class remote_index final : public message_index {
public:
  remote_index(foreign_api& api, const foreign_stream& stream, const run_journal& journal)
      : api_(api), stream_(stream), journal_(journal) {}

  result<std::uint64_t> first_at(std::int64_t time) const override;
  result<std::vector<std::uint64_t>> matching(std::span<const std::string> filters,
                                              sequence_span within) const override;

private:
  result<void> add_matches(const std::string& filter, sequence_span within,
                           std::vector<std::uint64_t>& to) const;

  foreign_api& api_;
  const foreign_stream& stream_;
  const run_journal& journal_;
};

} // namespace troupe::jetstream
