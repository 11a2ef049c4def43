#include "protocol/peer/leaf_documents.hpp"

#include <array>
#include <charconv>

#include "protocol/client/encoder.hpp"
#include "protocol/client/permission_json.hpp"
#include "protocol/json/fields.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe {
namespace {

constexpr std::array leaf_info_fields{
    json_member<&leaf_info::server_id>("server_id"),
    json_member<&leaf_info::server_name>("server_name"),
    json_member<&leaf_info::version>("version"),
    json_member<&leaf_info::proto>("proto"),
    json_member<&leaf_info::go>("go"),
    json_member<&leaf_info::host>("host"),
    json_member<&leaf_info::port>("port"),
    json_member<&leaf_info::headers>("headers"),
    json_member_if<&leaf_info::auth_required>("auth_required"),
    json_member_if<&leaf_info::tls_required>("tls_required"),
    json_member_if<&leaf_info::tls_verify>("tls_verify"),
    json_member<&leaf_info::max_payload>("max_payload"),
    json_member_if<&leaf_info::jetstream>("jetstream"),
    json_member_if<&leaf_info::ip>("ip"),
    json_member_if<&leaf_info::client_id>("client_id"),
    json_member_if<&leaf_info::nonce>("nonce"),
    json_member_if<&leaf_info::cluster>("cluster"),
    json_member_if<&leaf_info::domain>("domain"),
    json_member_if<&leaf_info::ws_connect_urls>("ws_connect_urls"),
    json_member_if<&leaf_info::compression>("compression"),
    json_member_if<&leaf_info::connect_info>("connect_info"),
    json_member_if<&leaf_info::remote_account>("remote_account"),
    json_member_if<&leaf_info::account_is_system>("acc_is_sys"),
    json_member_if<&leaf_info::extends>("troupe_extends"),
    json_member_if<&leaf_info::api_level>("api_lvl"),
    json_member_if<&leaf_info::import_subjects>("import"),
    json_member_if<&leaf_info::export_subjects>("export"),
    json_member_if<&leaf_info::info_on_connect>("info_on_connect"),
    // Leaf nodes before 2.15 take an INFO without it for that of a client port.
    json_member<&leaf_info::leafnode_urls>("leafnode_urls"),
};

constexpr std::array leaf_connect_fields{
    json_member_if<&leaf_connect::version>("version"),
    json_member_if<&leaf_connect::nkey>("nkey"),
    json_member_if<&leaf_connect::jwt>("jwt"),
    json_member_if<&leaf_connect::sig>("sig"),
    json_member_if<&leaf_connect::user>("user"),
    json_member_if<&leaf_connect::pass>("pass"),
    json_member_if<&leaf_connect::auth_token>("auth_token"),
    json_member_if<&leaf_connect::proxy_sig>("proxy_sig"),
    json_member_if<&leaf_connect::server_id>("server_id"),
    json_member_if<&leaf_connect::domain>("domain"),
    json_member_if<&leaf_connect::name>("name"),
    json_member_if<&leaf_connect::is_hub>("is_hub"),
    json_member_if<&leaf_connect::cluster>("cluster"),
    json_member_if<&leaf_connect::headers>("headers"),
    json_member_if<&leaf_connect::jetstream>("jetstream"),
    json_member_if<&leaf_connect::deny_pub>("deny_pub"),
    json_member_if<&leaf_connect::isolate>("isolate"),
    json_member_if<&leaf_connect::takes_new_terms>("troupe_new_terms"),
    json_member_if<&leaf_connect::extends>("troupe_extends"),
    json_member_if<&leaf_connect::compress_mode>("compress_mode"),
    json_member_if<&leaf_connect::gateway>("gateway"),
    json_member_if<&leaf_connect::remote_account>("remote_account"),
    json_member_if<&leaf_connect::protocol>("protocol"),
    json_member_if<&leaf_connect::go>("go"),
    json_member_if<&leaf_connect::lang>("lang"),
};

std::array<uint32_t, 3> version_numbers(std::string_view text) {
  if (text.starts_with('v')) text.remove_prefix(1);
  std::array<uint32_t, 3> numbers{};
  size_t i = 0;
  for (const std::string_view token : subject_tokens(text))
    if (i < numbers.size())
      std::from_chars(token.data(), token.data() + token.size(), numbers[i++]);
  return numbers;
}

} // namespace

result<leaf_info> parse_leaf_info(std::string_view json) {
  leaf_info out;
  if (auto read = read_json_object(json, leaf_info_fields, out); !read) return read.error();
  return out;
}

result<leaf_connect> parse_leaf_connect(std::string_view json) {
  leaf_connect out;
  if (auto read = read_json_object(json, leaf_connect_fields, out); !read) return read.error();
  return out;
}

std::string leaf_info_line(const leaf_info& info) {
  std::string line;
  append_info_line(line, write_json_object(leaf_info_fields, info));
  return line;
}

std::string leaf_connect_line(const leaf_connect& connect) {
  return "CONNECT " + write_json_object(leaf_connect_fields, connect) + "\r\n";
}

bool version_at_least(std::string_view version, std::string_view least) {
  return version_numbers(version) >= version_numbers(least);
}

} // namespace troupe
