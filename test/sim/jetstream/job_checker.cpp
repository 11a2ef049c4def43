#include "test/sim/jetstream/job_checker.hpp"

#include <format>
#include <set>

namespace troupe::test {

std::string check_jobs(const job_history& jobs, path_counts& paths) {
  std::map<uint64_t, std::string> letters;
  for (const stream_history::sighting& seen : jobs.dead.sightings)
    letters[seen.sequence] = seen.body;
  std::set<std::string> dead;
  for (const auto& [sequence, body] : letters) {
    ++paths[rare_path::dead_letter];
    if (!dead.insert(body).second) return "a job is a dead letter twice: " + body;
  }
  std::map<uint64_t, const stream_history::sighting*> known;
  for (const stream_history::sighting& seen : jobs.queue.sightings)
    known[seen.sequence] = &seen;
  for (const auto& [sequence, job] : known)
    if (!jobs.acks.contains(sequence) && !dead.contains(job->body))
      return std::format("job {} is gone without an ack or a dead letter", sequence);
  for (const stream_history::consumer_step& later : jobs.queue.deliveries) {
    const auto is_same_key = [&](uint64_t other) {
      return known.at(other)->subject == known.at(later.sequence)->subject;
    };
    for (const stream_history::consumer_step& earlier : jobs.queue.deliveries) {
      if (earlier.sequence >= later.sequence || earlier.span.began < later.span.ended) continue;
      if (is_same_key(earlier.sequence))
        return std::format("job {} was delivered after job {}", earlier.sequence, later.sequence);
      ++paths[rare_path::overtaken_key];
    }
    for (auto at = known.begin(); at->first < later.sequence; ++at) {
      const auto ack = jobs.acks.find(at->first);
      if (is_same_key(at->first) && !dead.contains(at->second->body)
          && ack->second > later.span.ended && !jobs.terminations.contains(at->first))
        return std::format("job {} came before the ack of job {}", later.sequence, at->first);
    }
  }
  return {};
}

} // namespace troupe::test
