#include "actors/fetch/name_lookup.hpp"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <exception>
#include <random>
#include <thread>

#include "protocol/system_error.hpp"

namespace troupe {

namespace {

host_addresses without_exception(const name_lookup::function& ask, const std::string& host) {
  try {
    return ask(host);
  } catch (const std::exception& e) { // no memory
    return error{errc::unavailable, e.what()};
  }
}

bool is_of_ipv6(const std::string& address) { return address.contains(':'); }

/// The system sorts the nearest address first, however the name server has shuffled them. Only its
/// choice of the family stays.
void shuffle_within_families(std::vector<std::string>& addresses) {
  static thread_local std::minstd_rand numbers{std::random_device{}()};
  const bool prefers_ipv6 = is_of_ipv6(addresses.front());
  std::ranges::sort(addresses);
  addresses.erase(std::ranges::unique(addresses).begin(), addresses.end());
  std::ranges::shuffle(addresses, numbers);
  std::ranges::stable_partition(
      addresses, [&](const std::string& one) { return is_of_ipv6(one) == prefers_ipv6; });
}

} // namespace

size_t count_hosts(const std::vector<std::string>& addresses) {
  const auto of_ipv6 = static_cast<size_t>(std::ranges::count_if(addresses, is_of_ipv6));
  return std::max(of_ipv6, addresses.size() - of_ipv6);
}

host_addresses system_addresses(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); code != 0)
    return error{errc::unavailable, lookup_error_text(code)};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> list(found, &::freeaddrinfo);
  std::vector<std::string> out;
  char text[NI_MAXHOST];
  for (const addrinfo* one = list.get(); one; one = one->ai_next)
    if (::getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST)
        == 0)
      out.emplace_back(text);
  if (out.empty()) return error{errc::unavailable, "no such host"};
  shuffle_within_families(out);
  return out;
}

std::optional<host_addresses> name_lookup::find(const std::string& host,
                                                std::chrono::steady_clock::time_point deadline,
                                                const std::stop_token& stop) {
  std::unique_lock lock(names_->mutex);
  auto known = names_->under_way.find(host);
  if (known == names_->under_way.end()) {
    if (names_->under_way.size() >= most_names_)
      return error{errc::unavailable, "too many names are being looked up"};
    known =
        names_->under_way.emplace(host, std::make_shared<std::optional<host_addresses>>()).first;
    try {
      std::thread([names = names_, answer = known->second, ask = ask_, host] {
        host_addresses found = without_exception(ask, host);
        std::lock_guard hold(names->mutex);
        *answer = std::move(found);
        names->under_way.erase(host);
        names->answered.notify_all();
      }).detach();
    } catch (const std::system_error& e) {
      names_->under_way.erase(known);
      return error{errc::unavailable, std::string("no thread to look it up: ") + e.what()};
    }
  }
  const shared_names::answer answer = known->second;
  names_->answered.wait_until(lock, stop, deadline, [&] { return answer->has_value(); });
  return *answer;
}

} // namespace troupe
