#include "storage/loss_report.hpp"

#include <string>

#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"

TEST_CASE("loss report: a loss is reported once, and other lines are skipped") {
  using namespace troupe;
  using namespace troupe::storage;
  memory_file_system files;
  REQUIRE(files.make_directory("s"));
  const auto add = [&](uint64_t first, uint64_t count) {
    return count_sequences(report_losses(files, "s", {{stream_seq{first}, count}}).value());
  };
  CHECK(add(8, 1) == 1);
  CHECK(add(3, 3) == 3);
  CHECK(read_file(files, "s/lost").value() == "3-5\n8\n");
  REQUIRE(files.remove("s/lost"));
  CHECK(add(4, 2) == 0);
  CHECK(read_loss_report(files, "s").error().code == errc::not_found);
  CHECK(add(5, 4) == 2);
  CHECK(read_file(files, "s/lost").value() == "6-7\n");

  REQUIRE(replace_file(files, "s/lost", "x\n\n0\n-3\n9-2\n4-\n1-99999999999999999999\n2 \n7-8"));
  CHECK(count_sequences(read_loss_report(files, "s").value()) == 2);
  CHECK(add(UINT64_MAX - 3, 2) == 2);
  CHECK(count_sequences(read_loss_report(files, "s").value()) == 4);
}
