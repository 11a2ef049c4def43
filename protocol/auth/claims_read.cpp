#include "protocol/auth/claims_read.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <ranges>

#include "protocol/json/fields.hpp"

// The overloads of read_json are static and not in an unnamed namespace, where the templates of
// fields.hpp would not find them.
namespace troupe {

using simdjson::dom::element;

/// The table of a struct's members. Each table follows those of the structs that it contains.
template <class T>
constexpr bool claim_fields = false;

template <class T>
concept claim_struct = std::ranges::range<decltype(claim_fields<T>)>;

/// Calls `read(name, value)` for each member that is not null, until one returns false.
static bool each_member(const element& v, const auto& read) {
  simdjson::dom::object object;
  if (v.get(object) != simdjson::SUCCESS) return false;
  for (const auto& [name, value] : object)
    if (!value.is_null() && !read(name, value)) return false;
  return true;
}

/// Reads a member into `out`, or into the struct that Go embeds there.
template <class T>
static bool read_claim_member(std::string_view name, const element& v, T& out) {
  bool fine = true;
  if constexpr (std::same_as<T, user_claims>) fine = read_claim_member(name, v, out.limits);
  if constexpr (std::same_as<T, user_permission_limits>)
    fine = read_claim_member(name, v, out.permissions);
  if constexpr (std::same_as<T, account_claim_limits>)
    fine = read_claim_member(name, v, out.jetstream);
  return fine && read_json_member(name, v, claim_fields<T>, out);
}

template <claim_struct T>
static bool read_json(const element& v, T& out) {
  return each_member(v,
                     [&](auto name, const element& x) { return read_claim_member(name, x, out); });
}

template <class Value, class Less>
static bool read_claim_map(const element& v, std::map<std::string, Value, Less>& out) {
  return each_member(
      v, [&](auto name, const element& x) { return read_json(x, out[std::string(name)] = {}); });
}

static bool read_revocations(const element& v, auto& out) {
  return read_claim_map(v, out.revocations);
}
static bool read_tiers(const element& v, auto& out) {
  return read_claim_map(v, out.jetstream_tiers);
}

// Users.

/// CIDRs are a list, or a text with commas.
static bool read_sources(const element& v, user_permission_limits& out) {
  std::string text;
  if (!read_json(v, text)) return read_json(v, out.sources);
  std::erase_if(text, [](char c) { return c == ' ' || c == '\t'; });
  out.sources.clear();
  for (const auto one : std::views::split(text, ','))
    if (!one.empty()) out.sources.emplace_back(std::string_view(one));
  return true;
}

template <>
constexpr auto claim_fields<claims_data> = std::array{
    json_input<&claims_data::audience>("aud"),   json_input<&claims_data::expires>("exp"),
    json_input<&claims_data::id>("jti"),         json_input<&claims_data::issued_at>("iat"),
    json_input<&claims_data::issuer>("iss"),     json_input<&claims_data::name>("name"),
    json_input<&claims_data::not_before>("nbf"), json_input<&claims_data::subject>("sub")};
template <>
constexpr auto claim_fields<claim_permission> = std::array{
    json_input<&claim_permission::allow>("allow"), json_input<&claim_permission::deny>("deny")};
template <>
constexpr auto claim_fields<claim_responses> = std::array{
    json_input<&claim_responses::max>("max"), json_input<&claim_responses::ttl_ns>("ttl")};
template <>
constexpr auto claim_fields<claim_permissions> =
    std::array{json_input<&claim_permissions::publish>("pub"),
               json_input<&claim_permissions::subscribe>("sub"),
               json_input<&claim_permissions::responses>("resp")};
template <>
constexpr auto claim_fields<claim_time_range> = std::array{
    json_input<&claim_time_range::start>("start"), json_input<&claim_time_range::end>("end")};
template <>
constexpr auto claim_fields<user_permission_limits> = std::array{
    json_field<user_permission_limits>{"src", read_sources, nullptr},
    json_input<&user_permission_limits::times>("times"),
    json_input<&user_permission_limits::locale>("times_location"),
    json_input<&user_permission_limits::subscriptions>("subs"),
    json_input<&user_permission_limits::data>("data"),
    json_input<&user_permission_limits::payload>("payload"),
    json_input<&user_permission_limits::bearer>("bearer_token"),
    json_input<&user_permission_limits::proxy_required>("proxy_required"),
    json_input<&user_permission_limits::allowed_connection_types>("allowed_connection_types")};
template <>
constexpr auto claim_fields<user_claims> =
    std::array{json_input<&user_claims::issuer_account>("issuer_account"),
               json_input<&user_claims::tags>("tags"), json_input<&user_claims::version>("version"),
               json_input<&user_claims::public_key>("public_key")};

// Accounts.

static bool read_json(const element& v, claim_export_kind& out) {
  std::string text;
  if (!read_json(v, text) || (text != "stream" && text != "service")) return false;
  out = text == "stream" ? claim_export_kind::stream : claim_export_kind::service;
  return true;
}

static bool read_sampling(const element& v, claim_latency& out) {
  std::string text;
  if (!read_json(v, text)) return read_json(v, out.sampling);
  out.sampling = 0;
  return same_field_name(text, "headers");
}

template <>
constexpr auto claim_fields<claim_latency> =
    std::array{json_field<claim_latency>{"sampling", read_sampling, nullptr},
               json_input<&claim_latency::results>("results")};
template <>
constexpr auto claim_fields<claim_export> =
    std::array{json_input<&claim_export::name>("name"),
               json_input<&claim_export::subject>("subject"),
               json_input<&claim_export::kind>("type"),
               json_input<&claim_export::token_required>("token_req"),
               json_field<claim_export>{"revocations", read_revocations, nullptr},
               json_input<&claim_export::response_type>("response_type"),
               json_input<&claim_export::response_threshold_ns>("response_threshold"),
               json_input<&claim_export::latency>("service_latency"),
               json_input<&claim_export::account_token_position>("account_token_position"),
               json_input<&claim_export::advertise>("advertise"),
               json_input<&claim_export::allow_trace>("allow_trace"),
               json_input<&claim_export::description>("description"),
               json_input<&claim_export::info_url>("info_url")};
template <>
constexpr auto claim_fields<claim_import> =
    std::array{json_input<&claim_import::name>("name"),
               json_input<&claim_import::subject>("subject"),
               json_input<&claim_import::account>("account"),
               json_input<&claim_import::token>("token"),
               json_input<&claim_import::to>("to"),
               json_input<&claim_import::local_subject>("local_subject"),
               json_input<&claim_import::kind>("type"),
               json_input<&claim_import::share>("share"),
               json_input<&claim_import::allow_trace>("allow_trace")};
template <>
constexpr auto claim_fields<claim_jetstream_limits> =
    std::array{json_input<&claim_jetstream_limits::memory_storage>("mem_storage"),
               json_input<&claim_jetstream_limits::disk_storage>("disk_storage"),
               json_input<&claim_jetstream_limits::streams>("streams"),
               json_input<&claim_jetstream_limits::consumers>("consumer"),
               json_input<&claim_jetstream_limits::max_ack_pending>("max_ack_pending"),
               json_input<&claim_jetstream_limits::memory_max_stream_bytes>("mem_max_stream_bytes"),
               json_input<&claim_jetstream_limits::disk_max_stream_bytes>("disk_max_stream_bytes"),
               json_input<&claim_jetstream_limits::max_bytes_required>("max_bytes_required")};
template <>
constexpr auto claim_fields<account_claim_limits> =
    std::array{json_input<&account_claim_limits::subscriptions>("subs"),
               json_input<&account_claim_limits::data>("data"),
               json_input<&account_claim_limits::payload>("payload"),
               json_input<&account_claim_limits::imports>("imports"),
               json_input<&account_claim_limits::exports>("exports"),
               json_input<&account_claim_limits::wildcard_exports>("wildcards"),
               json_input<&account_claim_limits::disallow_bearer>("disallow_bearer"),
               json_input<&account_claim_limits::connections>("conn"),
               json_input<&account_claim_limits::leafnodes>("leaf"),
               json_field<account_claim_limits>{"tiered_limits", read_tiers, nullptr}};
template <>
constexpr auto claim_fields<claim_mapping_destination> =
    std::array{json_input<&claim_mapping_destination::subject>("subject"),
               json_input<&claim_mapping_destination::weight>("weight"),
               json_input<&claim_mapping_destination::cluster>("cluster")};
template <>
constexpr auto claim_fields<user_scope> =
    std::array{json_input<&user_scope::key>("key"), json_input<&user_scope::role>("role"),
               json_input<&user_scope::limits>("template"),
               json_input<&user_scope::description>("description")};
template <>
constexpr auto claim_fields<external_authorization> =
    std::array{json_input<&external_authorization::auth_users>("auth_users"),
               json_input<&external_authorization::allowed_accounts>("allowed_accounts"),
               json_input<&external_authorization::xkey>("xkey")};
template <>
constexpr auto claim_fields<claim_trace> = std::array{
    json_input<&claim_trace::destination>("dest"), json_input<&claim_trace::sampling>("sampling")};

static bool read_mappings(const element& v, account_claims& out) {
  const auto is_byte = [](int64_t weight) { return weight >= 0 && weight <= 255; };
  out.mappings.clear();
  return each_member(v, [&](auto source, const element& list) {
    auto& [from, destinations] = out.mappings.emplace_back();
    from = source;
    return read_json(list, destinations)
           && std::ranges::all_of(destinations, is_byte, &claim_mapping_destination::weight);
  });
}

static bool read_scope(const element& v, user_scope& out) {
  std::string kind;
  out.limits.subscriptions = out.limits.data = out.limits.payload = -1;
  const bool fine = each_member(v, [&](auto name, const element& x) {
    return same_field_name(name, "kind") ? read_json(x, kind) : read_claim_member(name, x, out);
  });
  return fine && kind == "user_scope";
}

static bool read_signing_keys(const element& v, account_claims& out) {
  simdjson::dom::array items;
  if (v.get(items) != simdjson::SUCCESS) return false;
  for (const element item : items) {
    std::string key;
    std::optional<user_scope> scope;
    if (item.is_object()) {
      if (!read_scope(item, scope.emplace())) return false;
      key = scope->key;
    } else if (!read_json(item, key)) {
      continue;
    }
    if (is_ml_dsa(algorithm_of_key(key)) && out.signing_keys.contains(key)) return false;
    out.signing_keys[key] = std::move(scope);
  }
  return true;
}

template <>
constexpr auto claim_fields<account_claims> =
    std::array{json_input<&account_claims::imports>("imports"),
               json_input<&account_claims::exports>("exports"),
               json_input<&account_claims::limits>("limits"),
               json_field<account_claims>{"signing_keys", read_signing_keys, nullptr},
               json_input<&account_claims::strict_signing_key_usage>("strict_signing_key_usage"),
               json_field<account_claims>{"revocations", read_revocations, nullptr},
               json_input<&account_claims::default_permissions>("default_permissions"),
               json_field<account_claims>{"mappings", read_mappings, nullptr},
               json_input<&account_claims::authorization>("authorization"),
               json_input<&account_claims::trace>("trace"),
               json_input<&account_claims::cluster_traffic>("cluster_traffic"),
               json_input<&account_claims::description>("description"),
               json_input<&account_claims::info_url>("info_url"),
               json_input<&account_claims::tags>("tags"),
               json_input<&account_claims::version>("version"),
               json_input<&account_claims::public_key>("public_key")};

// The other kinds.

template <>
constexpr auto claim_fields<operator_claims> =
    std::array{json_input<&operator_claims::signing_keys>("signing_keys"),
               json_input<&operator_claims::account_server_url>("account_server_url"),
               json_input<&operator_claims::service_urls>("operator_service_urls"),
               json_input<&operator_claims::system_account>("system_account"),
               json_input<&operator_claims::assert_server_version>("assert_server_version"),
               json_input<&operator_claims::strict_signing_key_usage>("strict_signing_key_usage"),
               json_input<&operator_claims::tags>("tags"),
               json_input<&operator_claims::version>("version"),
               json_input<&operator_claims::public_key>("public_key")};
template <>
constexpr auto claim_fields<activation_claims> =
    std::array{json_input<&activation_claims::import_subject>("subject"),
               json_input<&activation_claims::kind>("kind"),
               json_input<&activation_claims::issuer_account>("issuer_account"),
               json_input<&activation_claims::tags>("tags"),
               json_input<&activation_claims::version>("version")};
template <>
constexpr auto claim_fields<authorization_response_claims> =
    std::array{json_input<&authorization_response_claims::jwt>("jwt"),
               json_input<&authorization_response_claims::error>("error"),
               json_input<&authorization_response_claims::issuer_account>("issuer_account")};
template <>
constexpr auto claim_fields<generic_claims> = std::array{
    json_input<&generic_claims::kind>("type"), json_input<&generic_claims::accounts>("accounts")};

using callout_server = authorization_request_claims::server_id;
using callout_client = authorization_request_claims::client_information;
using callout_connect = authorization_request_claims::connect_options;
using callout_tls = authorization_request_claims::client_tls;

/// read_json would stop at the largest signed number.
static bool read_client_id(const element& v, callout_client& out) {
  return v.get(out.id) == simdjson::SUCCESS;
}

template <>
constexpr auto claim_fields<callout_server> =
    std::array{json_input<&callout_server::name>("name"),
               json_input<&callout_server::host>("host"),
               json_input<&callout_server::id>("id"),
               json_input<&callout_server::version>("version"),
               json_input<&callout_server::cluster>("cluster"),
               json_input<&callout_server::tags>("tags"),
               json_input<&callout_server::xkey>("xkey"),
               json_input<&callout_server::public_key>("public_key")};
template <>
constexpr auto claim_fields<callout_client> =
    std::array{json_input<&callout_client::host>("host"),
               json_field<callout_client>{"id", read_client_id, nullptr},
               json_input<&callout_client::user>("user"),
               json_input<&callout_client::name>("name"),
               json_input<&callout_client::tags>("tags"),
               json_input<&callout_client::name_tag>("name_tag"),
               json_input<&callout_client::kind>("kind"),
               json_input<&callout_client::type>("type"),
               json_input<&callout_client::mqtt_id>("mqtt_id"),
               json_input<&callout_client::nonce>("nonce")};
template <>
constexpr auto claim_fields<callout_connect> =
    std::array{json_input<&callout_connect::jwt>("jwt"),
               json_input<&callout_connect::nkey>("nkey"),
               json_input<&callout_connect::sig>("sig"),
               json_input<&callout_connect::auth_token>("auth_token"),
               json_input<&callout_connect::user>("user"),
               json_input<&callout_connect::pass>("pass"),
               json_input<&callout_connect::name>("name"),
               json_input<&callout_connect::lang>("lang"),
               json_input<&callout_connect::version>("version"),
               json_input<&callout_connect::protocol>("protocol")};
template <>
constexpr auto claim_fields<callout_tls> =
    std::array{json_input<&callout_tls::version>("version"),
               json_input<&callout_tls::cipher>("cipher"), json_input<&callout_tls::certs>("certs"),
               json_input<&callout_tls::verified_chains>("verified_chains")};
template <>
constexpr auto claim_fields<authorization_request_claims> =
    std::array{json_input<&authorization_request_claims::server>("server_id"),
               json_input<&authorization_request_claims::user_nkey>("user_nkey"),
               json_input<&authorization_request_claims::client>("client_info"),
               json_input<&authorization_request_claims::connect>("connect_opts"),
               json_input<&authorization_request_claims::tls>("client_tls"),
               json_input<&authorization_request_claims::request_nonce>("request_nonce")};

namespace {

/// Reads what version 1 states beside the "nats" object.
template <class T>
bool read_old(std::string_view n, const element& x, T& out) {
  if constexpr (requires { out.tags; }) {
    if (same_field_name(n, "tags")) return read_json(x, out.tags);
  }
  if constexpr (std::same_as<T, user_claims> || std::same_as<T, activation_claims>) {
    if (same_field_name(n, "issuer_account")) return read_json(x, out.issuer_account);
  }
  return true;
}

struct identity {
  std::string kind;
  int64_t version = 0;
};

error malformed(const char* why) { return {errc::malformed, why}; }

result<identity> identify(const element& document) {
  std::string old_kind, kind;
  int64_t version = 0;
  const bool fine = each_member(document, [&](std::string_view n, const element& x) {
    if (!same_field_name(n, "nats")) return !same_field_name(n, "type") || read_json(x, old_kind);
    return each_member(x, [&](std::string_view m, const element& y) {
      if (same_field_name(m, "type")) return read_json(y, kind);
      return !same_field_name(m, "version") || read_json(y, version);
    });
  });
  if (!fine) return malformed("claim is not a JSON object of the expected form");
  if (!old_kind.empty()) return identity{old_kind, 1};
  return identity{kind, version};
}

template <class T>
result<T> read_as(const element& document, int64_t version) {
  T out;
  const bool old = version == 1;
  if constexpr (std::same_as<T, user_claims>) {
    if (old) out.limits.subscriptions = out.limits.data = out.limits.payload = -1;
  }
  const bool fine = each_member(document, [&](std::string_view n, const element& x) {
    if (!same_field_name(n, "nats"))
      return read_claim_member(n, x, out.data) && (!old || read_old(n, x, out));
    return each_member(x, [&](std::string_view m, const element& y) {
      if constexpr (std::same_as<T, activation_claims>) {
        if (old && same_field_name(m, "type")) return read_json(y, out.kind);
      }
      if constexpr (std::same_as<T, generic_claims>) {
        if (m == "accounts") out.lists_accounts = y.is_array();
      }
      return read_claim_member(m, y, out);
    });
  });
  if (!fine) return malformed("claim has a field of the wrong type");
  if constexpr (requires { out.version; }) {
    out.version = version;
    if (version != 1 && version != 2)
      return error{errc::malformed,
                   "library supports version 2 or less - received " + std::to_string(version)};
  }
  return out;
}

template <class T>
result<unverified_claims> wrap(result<T> read, int64_t version) {
  if (!read) return read.error();
  return unverified_claims{std::move(*read), version};
}

} // namespace

result<unverified_claims> read_claims(const element& document) {
  const auto id = identify(document);
  if (!id) return id.error();
  const auto& [kind, version] = *id;
  if (version > 2) return malformed("JWT was generated by a newer version");
  if (kind == "operator") return wrap(read_as<operator_claims>(document, version), version);
  if (kind == "account") {
    auto account = read_as<account_claims>(document, version);
    if (account && !account->limits.jetstream_tiers.empty()) account->limits.jetstream = {};
    return wrap(std::move(account), version);
  }
  if (kind == "user") return wrap(read_as<user_claims>(document, version), version);
  if (kind == "activation") return wrap(read_as<activation_claims>(document, version), version);
  if (kind == "authorization_request")
    return wrap(read_as<authorization_request_claims>(document, version), version);
  if (kind == "authorization_response")
    return wrap(read_as<authorization_response_claims>(document, version), version);
  if (kind == "cluster") return malformed("ClusterClaims are not supported");
  if (kind == "server") return malformed("ServerClaims are not supported");
  return wrap(read_as<generic_claims>(document, version), version);
}

result<generic_claims> read_generic_claims(const element& document) {
  return read_as<generic_claims>(document, 2);
}

} // namespace troupe
