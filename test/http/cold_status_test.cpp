#include "http/status/cold_status.hpp"

#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::http;

namespace {

/// Returns one line for each finding.
std::string cold_findings_of(const observe::cold_snapshot& cold) {
  std::vector<finding> found;
  find_cold_problems(cold, found);
  std::string lines;
  for (const finding& f : found)
    lines +=
        std::string(info_of(f.kind).name) + " " + f.account + f.stream + ": " + f.reason + "\n";
  return lines;
}

} // namespace

TEST_CASE("cold status: each trouble is a problem, and a failing store stands for its effects",
          "[http][cold]") {
  observe::cold_snapshot cold{.url = "s3://b"};
  cold.streams = {{.account = "A", .stream = "S", .backlog_bytes = 300},
                  {.account = "B", .stream = "T", .backlog_bytes = 200}};
  CHECK(cold_findings_of(cold).empty());
  cold.missing_claim = "none";
  cold.streams[1].upload_obstacle = "no share";
  CHECK(cold_findings_of(cold)
        == "cold_claim : none\ncold_upload_blocked BT: no share; 200 B wait for their upload\n");
  cold.store_error = "SlowDown";
  CHECK(cold_findings_of(cold) == "cold_store_failed : SlowDown; 500 B wait for their upload\n");
  cold.foreign_claim = "claims/x";
  cold.keeps_versions = true;
  cold.streams[0].bad_objects.push_back({"7/1-a.seg", "it is missing", 1, 9});
  CHECK(cold_findings_of(cold).ends_with(
      "cold_claim : claims/x\ncold_versions : s3://b has versioning\n"
      "cold_object_bad AS: sequences 1 to 9 are in 7/1-a.seg: it is missing\n"));
}
