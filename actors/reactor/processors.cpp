#include "actors/reactor/processors.hpp"

#include <sched.h>
#include <sys/sysinfo.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <thread>
#include <utility>

#include "protocol/text_list.hpp"

namespace troupe {

namespace {

constexpr int most_processors = 16 * 1024;

/// Time that a group may use in a period, in processors; 0: as much as it likes.
int whole_processors(double quota, double period) {
  if (quota <= 0 || period <= 0) return 0;
  return static_cast<int>(std::clamp(quota / period, 1.0, static_cast<double>(most_processors)));
}

double first_number(const std::string& path) {
  double value = 0;
  std::ifstream(path) >> value;
  return value;
}

int limit_of_group(const std::string& folder, bool second_version) {
  if (!second_version)
    return whole_processors(first_number(folder + "/cpu.cfs_quota_us"),
                            first_number(folder + "/cpu.cfs_period_us"));
  std::ifstream file(folder + "/cpu.max"); // "max 100000" or "150000 100000"
  double quota = 0, period = 0;
  return file >> quota >> period ? whole_processors(quota, period) : 0;
}

bool has_word(std::string_view list, std::string_view word) {
  while (!list.empty())
    if (take_field(list, ',') == word) return true;
  return false;
}

std::uint64_t memory_of_group(const std::string& folder, bool second_version) {
  std::uint64_t bytes = 0; // stays so for "max"
  std::ifstream(folder + (second_version ? "/memory.max" : "/memory.limit_in_bytes")) >> bytes;
  return bytes;
}

/// Returns the lowest limit above 0 of the process's groups with this controller; 0 without any.
template <class T>
T least_limit(const std::string& memberships, const std::string& root, std::string_view controller,
              T (*limit_of)(const std::string& folder, bool second_version)) {
  T least = 0;
  std::ifstream file(memberships);
  for (std::string line; std::getline(file, line);) { // "0::/path", or "4:cpu,cpuacct:/path"
    const size_t first = line.find(':'), second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const bool second_version = controllers.empty();
    if (!second_version && !has_word(controllers, controller)) continue;
    std::string mount = root;
    if (!second_version) mount.append("/").append(controllers);
    // A group has no more than those it is in.
    for (std::string path = line.substr(second + 1);; path.resize(path.rfind('/'))) {
      const T limit = limit_of(mount + path, second_version);
      if (limit > 0 && (least == 0 || limit < least)) least = limit;
      if (path.find('/') == std::string::npos) break;
    }
  }
  return least;
}

} // namespace

int cgroup_processors(const std::string& memberships, const std::string& root) {
  return least_limit(memberships, root, "cpu", limit_of_group);
}

std::uint64_t cgroup_memory(const std::string& memberships, const std::string& root) {
  return least_limit(memberships, root, "memory", memory_of_group);
}

std::uint64_t go_memory_limit(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, unsigned>, 6> shifts{
      {{"", 0}, {"B", 0}, {"KiB", 10}, {"MiB", 20}, {"GiB", 30}, {"TiB", 40}}};
  const char* const end = std::to_address(text.end());
  std::uint64_t number = 0;
  const auto [rest, failure] = std::from_chars(std::to_address(text.begin()), end, number);
  if (failure != std::errc{}) return 0;
  for (const auto& [unit, shift] : shifts)
    if (unit == std::string_view(rest, end) && number <= UINT64_MAX >> shift)
      return number << shift;
  return 0;
}

std::uint64_t usable_memory() {
  struct sysinfo machine{};
  std::uint64_t least =
      ::sysinfo(&machine) == 0 ? std::uint64_t{machine.totalram} * machine.mem_unit : 0;
  const char* const of_go = std::getenv("GOMEMLIMIT");
  for (const std::uint64_t limit :
       {cgroup_memory(), go_memory_limit(of_go != nullptr ? of_go : "")})
    if (limit > 0 && (least == 0 || limit < least)) least = limit;
  return least;
}

std::uint64_t fit_to_memory(std::uint64_t usual, std::uint64_t parts) {
  constexpr std::uint64_t least = 4 << 20; // a mistyped limit must not stop all work
  const std::uint64_t all = usable_memory();
  return all == 0 ? usual : std::min(usual, std::max(all / parts, least));
}

int usable_processors() {
  cpu_set_t mine;
  if (::sched_getaffinity(0, sizeof mine, &mine) == 0) return std::max(1, CPU_COUNT(&mine));
  // There are more processors than a cpu_set_t has room for.
  return std::max(1, static_cast<int>(std::thread::hardware_concurrency()));
}

int processors_worth_using() {
  const int allowed = cgroup_processors("/proc/self/cgroup", "/sys/fs/cgroup");
  return allowed > 0 ? std::min(allowed, usable_processors()) : usable_processors();
}

} // namespace troupe
