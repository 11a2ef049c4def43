#include "protocol/jetstream/api_subject.hpp"

#include <algorithm>

#include "protocol/subject/subject.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

/// What a `*` of a pattern stands for.
enum class part : uint8_t { none, account, stream, consumer };

/// How the subject of a call goes on after `$JS.API.`, and what its answers consist of. A row with
/// the rest of the subject takes one token at least for it.
struct call_row {
  api_call call;
  std::string_view words; // "STREAM.INFO"
  part first = part::none;
  part second = part::none;
  bool has_rest = false;
  std::string_view type;    // of the response
  std::string_view zeros{}; // what Go writes beside an error
};

constexpr std::string_view no_page = R"(,"total":0,"offset":0,"limit":0)";

constexpr call_row call_rows[] = {
    {api_call::account_info, "INFO", part::none, part::none, false, "account_info_response"},
    {api_call::stream_create, "STREAM.CREATE", part::stream, part::none, false,
     "stream_create_response"},
    {api_call::stream_update, "STREAM.UPDATE", part::stream, part::none, false,
     "stream_update_response"},
    {api_call::stream_names, "STREAM.NAMES", part::none, part::none, false, "stream_names_response",
     R"(,"total":0,"offset":0,"limit":0,"streams":null)"},
    {api_call::stream_list, "STREAM.LIST", part::none, part::none, false, "stream_list_response",
     R"(,"total":0,"offset":0,"limit":0,"streams":[])"},
    {api_call::stream_info, "STREAM.INFO", part::stream, part::none, false, "stream_info_response",
     no_page},
    {api_call::stream_delete, "STREAM.DELETE", part::stream, part::none, false,
     "stream_delete_response"},
    {api_call::stream_purge, "STREAM.PURGE", part::stream, part::none, false,
     "stream_purge_response", R"(,"purged":0)"},
    {api_call::stream_snapshot, "STREAM.SNAPSHOT", part::stream, part::none, false,
     "stream_snapshot_response"},
    {api_call::stream_restore, "STREAM.RESTORE", part::stream, part::none, false,
     "stream_restore_response", R"(,"deliver_subject":"")"},
    {api_call::stream_peer_remove, "STREAM.PEER.REMOVE", part::stream, part::none, false,
     "stream_remove_peer_response"},
    {api_call::stream_peer_evacuate, "STREAM.PEER.EVACUATE", part::stream, part::none, false,
     "stream_evacuate_peer_response"},
    {api_call::stream_cancel_move, "STREAM.CANCEL_MOVE", part::stream, part::none, false,
     "stream_cancel_move_response"},
    {api_call::stream_leader_stepdown, "STREAM.LEADER.STEPDOWN", part::stream, part::none, false,
     "stream_leader_stepdown_response"},
    {api_call::message_get, "STREAM.MSG.GET", part::stream, part::none, false,
     "stream_msg_get_response"},
    {api_call::message_delete, "STREAM.MSG.DELETE", part::stream, part::none, false,
     "stream_msg_delete_response"},
    {api_call::direct_get, "DIRECT.GET", part::stream, part::none, false, {}},
    {api_call::direct_get, "DIRECT.GET", part::stream, part::none, true, {}},
    {api_call::consumer_create, "CONSUMER.CREATE", part::stream, part::none, false,
     "consumer_create_response"},
    {api_call::consumer_create, "CONSUMER.CREATE", part::stream, part::consumer, false,
     "consumer_create_response"},
    {api_call::consumer_create, "CONSUMER.CREATE", part::stream, part::consumer, true,
     "consumer_create_response"},
    {api_call::consumer_durable_create, "CONSUMER.DURABLE.CREATE", part::stream, part::consumer,
     false, "consumer_create_response"},
    {api_call::consumer_names, "CONSUMER.NAMES", part::stream, part::none, false,
     "consumer_names_response", R"(,"total":0,"offset":0,"limit":0,"consumers":[])"},
    {api_call::consumer_list, "CONSUMER.LIST", part::stream, part::none, false,
     "consumer_list_response", R"(,"total":0,"offset":0,"limit":0,"consumers":[])"},
    {api_call::consumer_info, "CONSUMER.INFO", part::stream, part::consumer, false,
     "consumer_info_response"},
    {api_call::consumer_delete, "CONSUMER.DELETE", part::stream, part::consumer, false,
     "consumer_delete_response"},
    {api_call::consumer_pause, "CONSUMER.PAUSE", part::stream, part::consumer, false,
     "consumer_pause_response", R"(,"paused":false,"pause_until":"0001-01-01T00:00:00Z")"},
    {api_call::consumer_unpin, "CONSUMER.UNPIN", part::stream, part::consumer, false,
     "consumer_unpin_response"},
    {api_call::consumer_reset, "CONSUMER.RESET", part::stream, part::consumer, false,
     "consumer_reset_response", R"(,"reset_seq":0)"},
    {api_call::consumer_next, "CONSUMER.MSG.NEXT", part::stream, part::consumer, false, {}},
    {api_call::consumer_leader_stepdown, "CONSUMER.LEADER.STEPDOWN", part::stream, part::consumer,
     false, "consumer_leader_stepdown_response"},
    {api_call::consumer_peer_remove, "CONSUMER.PEER.REMOVE", part::stream, part::consumer, false,
     "consumer_remove_peer_response"},
    {api_call::consumer_peer_evacuate, "CONSUMER.PEER.EVACUATE", part::stream, part::consumer,
     false, "consumer_evacuate_peer_response"},
    {api_call::meta_leader_stepdown, "META.LEADER.STEPDOWN", part::none, part::none, false,
     "meta_leader_stepdown_response"},
    {api_call::meta_rescue, "META.RESCUE", part::none, part::none, false, "meta_rescue_response",
     R"(,"server":"","server_id":"")"},
    {api_call::server_remove, "SERVER.REMOVE", part::none, part::none, false,
     "meta_server_remove_response"},
    {api_call::server_evacuate, "SERVER.EVACUATE", part::none, part::none, false,
     "meta_server_evacuate_response"},
    {api_call::account_purge, "ACCOUNT.PURGE", part::account, part::none, false,
     "account_purge_response"},
    {api_call::account_stream_move, "ACCOUNT.STREAM.MOVE", part::account, part::stream, false,
     "stream_update_response"},
    {api_call::account_stream_cancel_move, "ACCOUNT.STREAM.CANCEL_MOVE", part::account,
     part::stream, false, "stream_update_response"},
    {api_call::stream_redrive, "STREAM.REDRIVE", part::stream, part::none, false,
     "system_response"},
};

/// What follows `$JS.API.` or `$JS.<domain>.API.`; empty if the subject is none of the API's.
std::string_view strip_prefix(std::string_view subject, std::string_view& domain) {
  if (take_field(subject, token_separator) != "$JS") return {};
  const std::string_view second = take_field(subject, token_separator);
  if (second == "API") return subject;
  if (second.empty() || take_field(subject, token_separator) != "API") return {};
  domain = second;
  return subject;
}

bool take_part(std::string_view& rest, part what, api_subject& out) {
  if (what == part::none) return true;
  const std::string_view token = take_field(rest, token_separator);
  if (what == part::account) out.account = token;
  if (what == part::stream) out.stream = token;
  if (what == part::consumer) out.consumer = token;
  return !token.empty();
}

/// Whether the call's words stand at the front of `rest` and the other tokens fill its places.
bool matches(const call_row& row, std::string_view rest, api_subject& out) {
  if (!rest.starts_with(row.words)) return false;
  rest.remove_prefix(row.words.size());
  const size_t dots = static_cast<size_t>(row.first != part::none)
                      + static_cast<size_t>(row.second != part::none)
                      + static_cast<size_t>(row.has_rest);
  if (dots == 0) return rest.empty();
  if (!rest.starts_with(token_separator) || rest.ends_with(token_separator)) return false;
  rest.remove_prefix(1);
  if (!take_part(rest, row.first, out) || !take_part(rest, row.second, out)) return false;
  if (rest.empty() == row.has_rest) return false;
  out.rest = rest;
  return true;
}

const call_row& row_of(api_call call) {
  static constexpr call_row unknown{api_call::unknown, {},    part::none,
                                    part::none,        false, "system_response"};
  for (const call_row& row : call_rows) {
    if (row.call == call) return row;
  }
  return unknown;
}

std::string begin_response(api_call call) {
  std::string out = R"({"type":")";
  out += response_type(call);
  return out + '"';
}

} // namespace

api_subject parse_api_subject(std::string_view subject) {
  std::string_view domain;
  const std::string_view rest = strip_prefix(subject, domain);
  for (const call_row& row : call_rows) {
    api_subject found{row.call, domain, {}, {}, {}, {}};
    if (matches(row, rest, found)) return found;
  }
  return {api_call::unknown, domain, {}, {}, {}, {}};
}

std::string response_type(api_call call) {
  std::string type = "io.nats.jetstream.api.v1.";
  type += row_of(call).type;
  return type;
}

std::string error_response(api_call call, const api_error& e) {
  std::string out = begin_response(call) + R"(,"error":)";
  json_writer w{out};
  write_json(w, e);
  out += row_of(call).zeros;
  return out + '}';
}

std::string success_response(api_call call) {
  return begin_response(call) + (call == api_call::consumer_unpin ? "}" : R"(,"success":true})");
}

} // namespace troupe
