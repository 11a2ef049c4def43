#include "actors/auth/time_zones.hpp"

#include <chrono>
#include <ctime>
#include <stdexcept>

// libstdc++ lets a program name the folder of the zones. Some of its builds would look beside the
// library instead, and so miss the updates of the system's tzdata.
namespace __gnu_cxx { // NOLINT(bugprone-reserved-identifier): libstdc++'s name
const char* zoneinfo_dir_override() { return "/usr/share/zoneinfo"; }
} // namespace __gnu_cxx

namespace troupe {
namespace {

/// Unlike std::chrono::current_zone, the C library obeys the variable TZ, as nats-server does.
int64_t local_offset(int64_t unix_s) {
  const auto time = static_cast<std::time_t>(unix_s);
  std::tm local{};
  ::localtime_r(&time, &local);
  return local.tm_gmtoff;
}

} // namespace

void load_time_zones() {
  ::tzset();
  std::chrono::get_tzdb();
}

utc_offset find_time_zone(std::string_view name) {
  // nats-server takes any file of the folder, and stored schedules may have these names.
  if (name.starts_with("posix/") || name.starts_with("right/"))
    name.remove_prefix(name.find('/') + 1);
  if (name == "Local" || name == "localtime") return local_offset;
  try {
    return [zone = std::chrono::locate_zone(name)](int64_t unix_s) {
      return zone->get_info(std::chrono::sys_seconds{std::chrono::seconds{unix_s}}).offset.count();
    };
  } catch (const std::runtime_error&) {
    return {};
  }
}

std::optional<int64_t> offset_in_zone(std::string_view name, int64_t unix_s) {
  const utc_offset zone = find_time_zone(name.empty() ? "Local" : name);
  return zone ? std::optional{zone(unix_s)} : std::nullopt;
}

} // namespace troupe
