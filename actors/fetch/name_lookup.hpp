// Addresses of hosts. getaddrinfo knows neither a deadline nor an end before its time, so it runs
// on a thread that is left to itself when nobody waits any more.
//
// Thread: any; the caller waits. One thread per name, whoever asks for it, and a bounded number of
// names.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

/// As text, in the order in which they are to be tried.
using host_addresses = result<std::vector<std::string>>;

/// Asks the system, and blocks for as long as that takes. Returns the addresses of the preferred
/// family first, and each family in a new random order.
host_addresses system_addresses(const std::string& host);

/// Returns how many hosts may stand behind these addresses, if each has one of either family.
size_t count_hosts(const std::vector<std::string>& addresses);

class name_lookup {
public:
  using function = std::function<host_addresses(const std::string& host)>;
  explicit name_lookup(function ask, size_t most_names = 64)
      : ask_(std::move(ask)), most_names_(most_names) {}

  /// Nothing: the time is over, or a stop was asked for.
  std::optional<host_addresses> find(const std::string& host,
                                     std::chrono::steady_clock::time_point deadline,
                                     const std::stop_token& stop);

private:
  /// What threads that are left to themselves share with those who wait; it outlives the lookup.
  struct shared_names {
    using answer = std::shared_ptr<std::optional<host_addresses>>;
    std::mutex mutex; // of what follows
    std::condition_variable_any answered;
    std::map<std::string, answer> under_way;
  };

  const function ask_;
  const size_t most_names_;
  const std::shared_ptr<shared_names> names_ = std::make_shared<shared_names>();
};

} // namespace troupe
