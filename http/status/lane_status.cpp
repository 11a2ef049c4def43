#include "http/status/lane_status.hpp"

#include <format>

#include "actors/observe/units.hpp"

namespace troupe::http {
namespace {

std::string stuck_job_text(const observe::lane_snapshot& lane) {
  return std::format("{} began {} ago and makes no progress", lane.oldest_job,
                     observe::format_span(lane.oldest_age));
}

} // namespace

void find_lane_problems(lane_list lanes, observe::wall_time now, std::vector<finding>& found) {
  for (const observe::lane_snapshot& lane : lanes) {
    if (lane.stuck > 0) {
      finding& f = found.emplace_back();
      f.kind = problem_kind::stuck_job;
      f.title = std::format("Lane {} is stuck", lane.name);
      f.reason = stuck_job_text(lane);
      f.account = lane.oldest_owner.account;
      f.stream = lane.oldest_owner.stream;
      f.since = now - lane.oldest_age;
    }
    if (lane.failed + lane.refused == 0) continue;
    finding& f = found.emplace_back();
    f.kind = problem_kind::job_failed;
    f.title = std::format("Jobs of lane {} have failed", lane.name);
    f.reason = lane.last_error;
    f.when = finding::trigger::counter;
    f.value = lane.failed + lane.refused;
  }
}

void write_lane_metrics(metrics_writer& w, lane_list lanes) {
  using enum metric_type;
  using lane = observe::lane_snapshot;
  const auto family = [&](const char* name, metric_type type, const char* help, auto member) {
    w.family(name, type, help);
    for (const lane& one : lanes)
      w.sample({{"lane", one.name}}, one.*member);
  };
  family("troupe_lane_waiting_jobs", gauge, "Jobs in the lane's queue.", &lane::waiting);
  family("troupe_lane_failed_jobs", counter, "Jobs that have thrown.", &lane::failed);
  family("troupe_lane_refused_jobs", counter, "Jobs without a place or a thread.", &lane::refused);
  w.family("troupe_lane_oldest_job_seconds", gauge, "Age of the oldest running job.", "seconds");
  for (const lane& one : lanes)
    w.sample({{"lane", one.name}}, std::chrono::duration<double>(one.oldest_age).count());
}

result<void> check_write_lanes(lane_list lanes, bool is_meta_only) {
  for (const observe::lane_snapshot& lane : lanes)
    if (lane.stuck > 0 && (lane.name == "raft-log" || (lane.name == "commit" && !is_meta_only)))
      return error{errc::unavailable, "JetStream's disk does not answer: " + stuck_job_text(lane)};
  return {};
}

} // namespace troupe::http
