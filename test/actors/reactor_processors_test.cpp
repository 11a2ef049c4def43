// How many processors are ours, by affinity and by cgroups.
#include "actors/reactor/processors.hpp"

#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include "test/catch.hpp"

using namespace troupe;

namespace {

struct cgroup_tree {
  cgroup_tree()
      : top(std::filesystem::temp_directory_path() / ("cgroups-" + std::to_string(::getpid()))) {}
  ~cgroup_tree() { std::filesystem::remove_all(top); }
  cgroup_tree(const cgroup_tree&) = delete;

  void write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories((top / path).parent_path());
    std::ofstream(top / path) << text;
  }
  int count(const std::string& memberships) const {
    write("mine", memberships);
    return cgroup_processors((top / "mine").string(), top.string());
  }

  std::filesystem::path top;
};

} // namespace

TEST_CASE("processors: a thread that is bound to one has one", "[reactor]") {
  int seen = 0;
  std::thread([&] {
    cpu_set_t all, one;
    REQUIRE(::sched_getaffinity(0, sizeof all, &all) == 0);
    CPU_ZERO(&one);
    for (int i = 0; i < CPU_SETSIZE && CPU_COUNT(&one) == 0; ++i)
      if (CPU_ISSET(i, &all)) CPU_SET(i, &one);
    REQUIRE(::sched_setaffinity(0, sizeof one, &one) == 0);
    seen = usable_processors();
  }).join();
  CHECK(seen == 1);
  CHECK(processors_worth_using() >= 1);
  CHECK(processors_worth_using() <= usable_processors());
}

TEST_CASE("processors: the narrowest cgroup counts", "[reactor]") {
  const cgroup_tree groups;
  CHECK(groups.count("") == 0);
  CHECK(groups.count("0::/\n") == 0);
  groups.write("cpu.max", "400000 100000\n");
  groups.write("a/b/cpu.max", "max 100000\n");
  CHECK(groups.count("0::/a/b\n") == 4);
  groups.write("a/cpu.max", "250000 100000\n");
  CHECK(groups.count("0::/a/b\n") == 2);
  CHECK(groups.count("0::/\n") == 4);
  groups.write("a/cpu.max", "50000 100000\n");
  CHECK(groups.count("0::/a/b\n") == 1); // half a processor is one at least
  groups.write("a/cpu.max", "nonsense");
  CHECK(groups.count("0::/a/b\n") == 4);
  groups.write("cpu,cpuacct/x/cpu.cfs_quota_us", "300000\n");
  groups.write("cpu,cpuacct/x/cpu.cfs_period_us", "100000\n");
  CHECK(groups.count("9:memory:/x\n4:cpu,cpuacct:/x\n") == 3);
  groups.write("cpu,cpuacct/x/cpu.cfs_quota_us", "-1\n");
  CHECK(groups.count("4:cpu,cpuacct:/x\nbroken\n:\n") == 0);
}

TEST_CASE("processors: the narrowest cgroup limits the memory too", "[reactor]") {
  const cgroup_tree groups;
  const auto limit = [&](const std::string& memberships) {
    groups.write("mine", memberships);
    return cgroup_memory((groups.top / "mine").string(), groups.top.string());
  };
  groups.write("a/b/memory.max", "max\n");
  CHECK(limit("0::/a/b\n") == 0);
  groups.write("a/memory.max", "268435456\n");
  CHECK(limit("0::/a/b\n") == 256 << 20);
  groups.write("memory/c/memory.limit_in_bytes", "1048576\n");
  CHECK(limit("4:cpu:/a\n5:memory:/c\n") == 1 << 20);
}

TEST_CASE("processors: GOMEMLIMIT has the units of Go", "[reactor]") {
  CHECK(go_memory_limit("1000") == 1000);
  CHECK(go_memory_limit("1000B") == 1000);
  CHECK(go_memory_limit("512MiB") == 512 << 20);
  CHECK(go_memory_limit("3TiB") == std::uint64_t{3} << 40);
  for (const char* none : {"", "off", "MiB", "-1", "1MB", "1.5GiB", "1 GiB", "99999999TiB"})
    CHECK(go_memory_limit(none) == 0);
}
