// What a request to JetStream's API asks for, told by its subject: `$JS.API.STREAM.INFO.ORDERS`, or
// with a domain
// `$JS.hub.API.STREAM.INFO.ORDERS`.
//
// Pure, without allocation; views into the subject.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"

namespace troupe {

/// The queue group in which a stream and its mirrors take direct gets.
inline constexpr std::string_view direct_get_queue = "_sys_";

enum class api_call : uint8_t {
  unknown, // error 10003, `bad request`
  account_info,
  stream_create,
  stream_update,
  stream_names,
  stream_list,
  stream_info,
  stream_delete,
  stream_purge,
  stream_snapshot,
  stream_restore,
  stream_peer_remove,
  stream_peer_evacuate,
  stream_cancel_move,
  stream_leader_stepdown,
  message_get,
  message_delete,
  direct_get,      // with a request, or `rest` is the subject whose last message is wanted
  consumer_create, // `consumer` is empty in the old form; `rest` is the filter
  consumer_durable_create,
  consumer_names,
  consumer_list,
  consumer_info,
  consumer_delete,
  consumer_pause,
  consumer_unpin,
  consumer_reset,
  consumer_next,
  consumer_leader_stepdown,
  consumer_peer_remove,
  consumer_peer_evacuate,
  // Of the system account alone.
  meta_leader_stepdown,
  meta_rescue,
  server_remove,
  server_evacuate,
  account_purge,
  account_stream_move,
  account_stream_cancel_move,
};

struct api_subject {
  api_call call = api_call::unknown;
  std::string_view domain; // empty: none was named
  std::string_view account;
  std::string_view stream;
  std::string_view consumer;
  std::string_view rest;
};

/// `unknown` for every subject that the Go server answers with `bad request`, and for those of no
/// API at all.
api_subject parse_api_subject(std::string_view subject);

/// The `type` of a response: "io.nats.jetstream.api.v1.stream_info_response".
std::string response_type(api_call call);

/// The whole response of a call that failed, with the empty fields that Go writes beside the error.
std::string error_response(api_call call, const api_error& e);

/// ... of a call that has nothing to say but that it succeeded.
std::string success_response(api_call call);

} // namespace troupe
