// The parts of the API's answers that a single node and a cluster have in common. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/manager/stream_registry.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/stream_requests.hpp"

namespace troupe::jetstream {

inline bool is_system_call(api_call call) {
  return call >= api_call::meta_leader_stepdown && call <= api_call::account_stream_cancel_move;
}

/// The response if the call is none of an ordinary account, or this one may not make it.
std::optional<std::string> refuse_caller(api_call call, std::string_view headers,
                                         bool has_jetstream);
/// The response to an ordinary call in the system account.
std::string refuse_system_account(api_call call);
std::optional<api_error> check_account_purge(const api_subject& what);
std::string account_purge_response();
api_error consumers_beyond_error(const std::string& names);

/// Of STREAM.NAMES or STREAM.LIST.
std::optional<api_error> read_list_request(api_call call, std::string_view body,
                                           unknown_fields rule, stream_list_request& out);
/// Sets `page`, and returns its names.
std::span<const std::string> page_of(std::span<const std::string> all, api_call call,
                                     const stream_list_request& asked,
                                     const stream_registry& registry, api_page& page);
/// `cost_of(name)`: the `json_cost` of that stream's configuration.
std::span<const std::string>
page_by_cost(std::span<const std::string> all, api_call call, const stream_list_request& asked,
             const std::function<std::size_t(const std::string&)>& cost_of, api_page& page);

template <class Map>
std::vector<std::string> names_of(const Map& by_name) {
  std::vector<std::string> names;
  names.reserve(by_name.size());
  for (const auto& [name, value] : by_name)
    names.push_back(name);
  return names;
}

} // namespace troupe::jetstream
