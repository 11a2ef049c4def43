#include "protocol/peer/documents.hpp"

#include <array>

#include "protocol/client/permission_json.hpp"
#include "protocol/json/fields.hpp"

namespace troupe {
namespace {

constexpr std::array peer_info_fields{
    json_member<&peer_info::server_id>("server_id"),
    json_member<&peer_info::server_name>("server_name"),
    json_member<&peer_info::version>("version"),
    json_member<&peer_info::proto>("proto"),
    json_member_if<&peer_info::git_commit>("git_commit"),
    json_member<&peer_info::go>("go"),
    json_member<&peer_info::host>("host"),
    json_member<&peer_info::port>("port"),
    json_member<&peer_info::headers>("headers"),
    json_member_if<&peer_info::auth_required>("auth_required"),
    json_member_if<&peer_info::tls_required>("tls_required"),
    json_member_if<&peer_info::tls_verify>("tls_verify"),
    json_member<&peer_info::max_payload>("max_payload"),
    json_member_if<&peer_info::jetstream>("jetstream"),
    json_member_if<&peer_info::ip>("ip"),
    json_member_if<&peer_info::nonce>("nonce"),
    json_member_if<&peer_info::cluster>("cluster"),
    json_member_if<&peer_info::cluster_dynamic>("cluster_dynamic"),
    json_member_if<&peer_info::domain>("domain"),
    json_member_if<&peer_info::connect_urls>("connect_urls"),
    json_member_if<&peer_info::ws_connect_urls>("ws_connect_urls"),
    json_member_if<&peer_info::lame_duck>("ldm"),
    json_member_if<&peer_info::compression>("compression"),
    json_member_if<&peer_info::import_subjects>("import"),
    json_member_if<&peer_info::export_subjects>("export"),
    json_member_if<&peer_info::lnoc>("lnoc"),
    json_member_if<&peer_info::lnocu>("lnocu"),
    json_member_if<&peer_info::ln>("ln"),
    json_member_if<&peer_info::info_on_connect>("info_on_connect"),
    json_member_if<&peer_info::route_pool_size>("route_pool_size"),
    json_member_if<&peer_info::route_pool_index>("route_pool_idx"),
    json_member_if<&peer_info::route_account>("route_account"),
    json_member_if<&peer_info::account_request>("route_acc_add_reqid"),
    json_member_if<&peer_info::gossip>("gossip_mode"),
    json_member_if<&peer_info::gateway>("gateway"),
    json_member_if<&peer_info::gateway_urls>("gateway_urls"),
    json_member_if<&peer_info::gateway_url>("gateway_url"),
    json_member_if<&peer_info::gateway_command>("gateway_cmd"),
    json_member_if<&peer_info::gateway_payload>("gateway_cmd_payload"),
    json_member_if<&peer_info::gateway_reply_prefix>("gateway_nrp"),
    json_member_if<&peer_info::gateway_interest_only>("gateway_iom"),
    json_member_if<&peer_info::leafnode_urls>("leafnode_urls"),
    json_member_if<&peer_info::troupe_jetstream>("troupe_jetstream"),
    json_member_if<&peer_info::troupe_raft>("troupe_raft"),
};

constexpr std::array peer_connect_fields{
    json_member<&peer_connect::echo>("echo"),
    json_member<&peer_connect::verbose>("verbose"),
    json_member<&peer_connect::pedantic>("pedantic"),
    json_member_if<&peer_connect::user>("user"),
    json_member_if<&peer_connect::pass>("pass"),
    json_member<&peer_connect::tls_required>("tls_required"),
    json_member<&peer_connect::headers>("headers"),
    json_member<&peer_connect::name>("name"),
    json_member<&peer_connect::cluster>("cluster"),
    json_member_if<&peer_connect::cluster_dynamic>("cluster_dynamic"),
    json_member_if<&peer_connect::lnoc>("lnoc"),
    json_member_if<&peer_connect::lnocu>("lnocu"),
    json_member_if<&peer_connect::ln>("ln"),
    json_member_if<&peer_connect::gateway>("gateway"),
    json_member_if<&peer_connect::lang>("lang"),
};

template <class Document, class Fields>
result<Document> parse_document(std::string_view name, std::string_view json,
                                const Fields& fields) {
  Document out;
  const result<void> read = read_json_object(json, fields, out);
  if (!read) return error{errc::malformed, std::string{name} + ": " + read.error().context};
  return out;
}

} // namespace

result<peer_info> parse_peer_info(std::string_view json) {
  return parse_document<peer_info>("INFO", json, peer_info_fields);
}

result<peer_connect> parse_peer_connect(std::string_view json) {
  return parse_document<peer_connect>("CONNECT", json, peer_connect_fields);
}

std::string encode_peer_info(const peer_info& info) {
  return write_json_object(peer_info_fields, info);
}

std::string encode_peer_connect(const peer_connect& connect) {
  return write_json_object(peer_connect_fields, connect);
}

} // namespace troupe
