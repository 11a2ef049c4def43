// The tables of the pages' options. One table serves the query of an HTTP request and the JSON of a
// request to the system account.
//
// Pure. A query is read in the order of the rows, so that order decides which bad value is named.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "protocol/json/record.hpp"
#include "protocol/monitor/page_options.hpp"
#include "protocol/result.hpp"

namespace troupe {

/// The member that takes an option's value.
using option_target = std::variant<bool*, int64_t*, uint64_t*, std::string*,
                                   std::vector<std::string>*, connection_state*>;

/// A row of a page's table. Options are only read, so a row has no `write`.
template <class T>
struct page_option : record_field<T> {
  std::string_view parameter; // the name in a query; empty: a query lacks the option
  option_target (*target)(T& options);
};

namespace detail {

void decode_option(json_decoder& d, option_target out, std::string_view go_type);

template <auto Member, class T, class V>
constexpr page_option<T> make_option(std::string_view name, std::string_view parameter,
                                     std::string_view go_type, V T::*) {
  const auto read = [](json_decoder& d, T& out, std::string_view type) {
    decode_option(d, &(out.*Member), type);
  };
  return {{name, go_type, read, nullptr}, parameter, [](T& out) {
            return option_target(&(out.*Member));
          }};
}

/// Calls `member` for each member that is not null, up to the first error. `member` takes the
/// value and returns true, or returns false for a name that it does not know.
result<void> each_option(std::string_view json, std::string_view go_name,
                         const std::function<bool(json_decoder&, std::string_view)>& member);

template <recorded T>
bool decode_part(json_decoder& d, std::string_view name, std::string_view go_name, T& out) {
  constexpr std::string_view part = json_record<T>::go_name;
  std::optional<json_decoder::place> embedded;
  if (!part.empty() && part != go_name) embedded.emplace(d, go_name, part);
  return decode_member(d, name, false, go_name, out);
}

} // namespace detail

/// Makes the row of an option that is called `name` in JSON, and `parameter` in a query.
template <auto Member>
constexpr auto page_field(std::string_view name, std::string_view parameter = {},
                          std::string_view go_type = {}) {
  return detail::make_option<Member>(name, parameter, go_type, Member);
}

/// Reads a JSON object into `parts`, the structs that nats-server's type `go_name` embeds. An empty
/// text, null and unknown members change nothing. A value of a wrong type fails with Go's text.
template <recorded... Parts>
result<void> decode_options(std::string_view json, std::string_view go_name, Parts&... parts) {
  return detail::each_option(
      json, go_name, [&]([[maybe_unused]] json_decoder& d, [[maybe_unused]] std::string_view name) {
        return (detail::decode_part(d, name, go_name, parts) || ...);
      });
}

template <>
struct json_record<connz_options> {
  using o = connz_options;
  static constexpr std::string_view go_name = "ConnzOptions";
  static constexpr std::array fields{page_field<&o::auth>("auth", "auth"),
                                     page_field<&o::subs>("subscriptions", "subs"),
                                     page_field<&o::subs_detail>("subscriptions_detail"),
                                     page_field<&o::offset>("offset", "offset"),
                                     page_field<&o::limit>("limit", "limit"),
                                     page_field<&o::cid>("cid", "cid"),
                                     page_field<&o::state>("state", "state"),
                                     page_field<&o::sort>("sort", "sort", "server.SortOpt"),
                                     page_field<&o::user>("user", "user"),
                                     page_field<&o::account>("acc", "acc"),
                                     page_field<&o::mqtt_client>("mqtt_client", "mqtt_client"),
                                     page_field<&o::filter_subject>("filter_subject")};
};

template <>
struct json_record<subsz_options> {
  using o = subsz_options;
  static constexpr std::string_view go_name = "SubszOptions";
  static constexpr std::array fields{
      page_field<&o::subs>("subscriptions", "subs"), page_field<&o::offset>("offset", "offset"),
      page_field<&o::limit>("limit", "limit"), page_field<&o::account>("account", "acc"),
      page_field<&o::test>("test", "test")};
};

template <>
struct json_record<routez_options> {
  static constexpr std::string_view go_name = "RoutezOptions";
  static constexpr std::array fields{
      page_field<&routez_options::subs>("subscriptions", "subs"),
      page_field<&routez_options::subs_detail>("subscriptions_detail")};
};

template <>
struct json_record<gatewayz_options> {
  using o = gatewayz_options;
  static constexpr std::string_view go_name = "GatewayzOptions";
  static constexpr std::array fields{page_field<&o::subs>("subscriptions", "subs"),
                                     page_field<&o::subs_detail>("subscriptions_detail"),
                                     page_field<&o::accounts>("accounts", "accs"),
                                     page_field<&o::name>("name", "gw_name"),
                                     page_field<&o::account>("account_name", "acc_name")};
};

template <>
struct json_record<leafz_options> {
  static constexpr std::string_view go_name = "LeafzOptions";
  static constexpr std::array fields{page_field<&leafz_options::subs>("subscriptions", "subs"),
                                     page_field<&leafz_options::account>("account", "acc")};
};

template <>
struct json_record<accountz_options> {
  static constexpr std::string_view go_name = "AccountzOptions";
  static constexpr std::array fields{page_field<&accountz_options::account>("account", "acc")};
};

template <>
struct json_record<accstatz_options> {
  static constexpr std::string_view go_name = "AccountStatzOptions";
  static constexpr std::array fields{
      page_field<&accstatz_options::accounts>("accounts"),
      page_field<&accstatz_options::include_unused>("include_unused", "unused")};
};

template <>
struct json_record<jsz_options> {
  using o = jsz_options;
  static constexpr std::string_view go_name = "JSzOptions";
  static constexpr std::array fields{
      page_field<&o::account>("account", "acc"),
      page_field<&o::accounts>("accounts", "accounts"),
      page_field<&o::streams>("streams", "streams"),
      page_field<&o::consumers>("consumer", "consumers"),
      page_field<&o::direct_consumers>("direct_consumer", "direct-consumers"),
      page_field<&o::config>("config", "config"),
      page_field<&o::offset>("offset", "offset"),
      page_field<&o::limit>("limit", "limit"),
      page_field<&o::leader_only>("leader_only", "leader-only"),
      page_field<&o::raft>("raft", "raft"),
      page_field<&o::stream_leader_only>("stream_leader_only", "stream-leader-only")};
};

template <>
struct json_record<raftz_options> {
  static constexpr std::string_view go_name = "RaftzOptions";
  static constexpr std::array fields{page_field<&raftz_options::account>("account", "acc"),
                                     page_field<&raftz_options::group>("group", "group")};
};

template <>
struct json_record<ipqueuesz_options> {
  static constexpr std::string_view go_name = "IpqueueszOptions";
  static constexpr std::array fields{page_field<&ipqueuesz_options::all>("all", "all"),
                                     page_field<&ipqueuesz_options::filter>("filter", "queues")};
};

template <>
struct json_record<health_request> {
  using o = health_request;
  static constexpr std::string_view go_name = "HealthzOptions";
  static constexpr std::array fields{
      page_field<&o::js_enabled>("js-enabled", "js-enabled"),
      page_field<&o::js_enabled_only>("js-enabled-only", "js-enabled-only"),
      page_field<&o::js_server_only>("js-server-only", "js-server-only"),
      page_field<&o::js_meta_only>("js-meta-only", "js-meta-only"),
      page_field<&o::leaf_remotes_connected>("leaf-remotes-connected", "leaf-remotes-connected"),
      page_field<&o::operators_valid>("operators-valid", "operators-valid"),
      page_field<&o::details>("details", "details"),
      page_field<&o::account>("account", "account"),
      page_field<&o::stream>("stream", "stream"),
      page_field<&o::consumer>("consumer", "consumer")};
};

} // namespace troupe
