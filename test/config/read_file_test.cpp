#include "config/read_file.hpp"

#include <string>

#include "test/catch.hpp"

using namespace troupe;
using config::read_file;

TEST_CASE("read_file: reads up to the limit, and names the cause of each failure", "[config]") {
  const auto whole = read_file("/proc/self/exe", size_t{1} << 30);
  REQUIRE(whole);
  CHECK(whole->starts_with("\177ELF"));
  CHECK(read_file("/dev/null", 0)->empty());

  const auto line = read_file("/proc/self/comm", 100);
  REQUIRE(line);
  CHECK(read_file("/proc/self/comm", line->size()));
  CHECK(read_file("/proc/self/comm", line->size() - 1).error().code == errc::limit_exceeded);
  CHECK(read_file("/dev/zero", 10'000).error().context
        == "read /dev/zero: file too large: the limit is 10000 bytes");

  CHECK(read_file("/proc/none", 9).error().code == errc::not_found);
  CHECK(read_file("/proc/none", 9).error().context == "open /proc/none: no such file or directory");
  CHECK(read_file("/dev/null/x", 9).error().context == "open /dev/null/x: not a directory");
  CHECK(read_file("/", 9).error().context == "read /: is a directory");
  CHECK(read_file("/", 9, {.names_path = false}).error().context == "is a directory");
  CHECK(read_file("/proc/self/exe", 9, {.follows_symlink = false}).error().code == errc::io_failed);
}
