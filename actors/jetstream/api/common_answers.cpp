#include "actors/jetstream/api/common_answers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "config/version.hpp"
#include "protocol/jetstream/cluster_requests.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/subject/collision_search.hpp"

namespace troupe::jetstream {

std::optional<std::string> refuse_caller(api_call call, std::string_view headers,
                                         bool has_jetstream) {
  if (call == api_call::unknown || is_system_call(call))
    return error_response(api_call::unknown, make_api_error(api_errc::bad_request));
  if (const auto why = check_required_api_level(headers, config::jetstream_api_level))
    return error_response(call, *why);
  if (!has_jetstream)
    return error_response(call, make_api_error(api_errc::not_enabled_for_account));
  return std::nullopt;
}

std::string refuse_system_account(api_call call) {
  return error_response(call == api_call::account_info ? call : api_call::unknown,
                        make_api_error(api_errc::not_enabled_for_account));
}

std::optional<api_error> check_account_purge(const api_subject& what) {
  if (what.account.find_first_of("\\/") == std::string_view::npos) return std::nullopt;
  return make_api_error(api_errc::stream_general_error,
                        "account name can not contain path separators");
}

std::string account_purge_response() {
  return R"({"type":")" + response_type(api_call::account_purge) + R"(","initiated":true})";
}

api_error consumers_beyond_error(const std::string& names) {
  return make_api_error(api_errc::stream_update, "change to limits violates consumers: " + names);
}

std::optional<api_error> read_list_request(api_call call, std::string_view body,
                                           unknown_fields rule, stream_list_request& out) {
  stream_names_request asked;
  const bool is_list = call == api_call::stream_list;
  auto why = is_list ? read_request(body, rule, out) : read_request(body, rule, asked);
  if (!is_list) out = {asked.page, asked.subject};
  // It may be compared with each subject of the account.
  constexpr std::size_t max_filter_weight = 32;
  if (!why && subject_weight(out.subject) > max_filter_weight)
    return explained_error(api_errc::bad_request, "the subject may have 256 tokens and 4096 bytes");
  return why;
}

std::span<const std::string> page_of(std::span<const std::string> all, api_call call,
                                     const stream_list_request& asked,
                                     const stream_registry& registry, api_page& page) {
  const auto cost_of = [&registry](const std::string& name) -> std::size_t {
    const stream_config* config = registry.find(name);
    return config != nullptr ? json_cost(to_json(*config)) : 0;
  };
  return page_by_cost(all, call, asked, cost_of, page);
}

std::span<const std::string>
page_by_cost(std::span<const std::string> all, api_call call, const stream_list_request& asked,
             const std::function<std::size_t(const std::string&)>& cost_of, api_page& page) {
  page.total = static_cast<std::int64_t>(all.size());
  page.offset = std::min(asked.page.offset, page.total);
  page.limit = call == api_call::stream_names ? names_per_page : infos_per_page;
  const auto names =
      all.subspan(static_cast<std::size_t>(page.offset),
                  static_cast<std::size_t>(std::min(page.limit, page.total - page.offset)));
  if (call == api_call::stream_names) return names;
  std::size_t count = 0;
  for (std::size_t cost = 0; count < names.size() && cost < max_page_cost; ++count)
    cost += cost_of(names[count]);
  if (count < names.size()) page.limit = static_cast<std::int64_t>(count);
  return names.first(count);
}

} // namespace troupe::jetstream
