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
  unknown = 0, // error 10003, `bad request`
  account_info = 1,
  stream_create = 2,
  stream_update = 3,
  stream_names = 4,
  stream_list = 5,
  stream_info = 6,
  stream_delete = 7,
  stream_purge = 8,
  stream_snapshot = 9,
  stream_restore = 10,
  stream_peer_remove = 11,
  stream_peer_evacuate = 12,
  stream_cancel_move = 13,
  stream_leader_stepdown = 14,
  message_get = 15,
  message_delete = 16,
  direct_get = 17,      // with a request, or `rest` is the subject whose last message is wanted
  consumer_create = 18, // `consumer` is empty in the old form; `rest` is the filter
  consumer_durable_create = 19,
  consumer_names = 20,
  consumer_list = 21,
  consumer_info = 22,
  consumer_delete = 23,
  consumer_pause = 24,
  consumer_unpin = 25,
  consumer_reset = 26,
  consumer_next = 27,
  consumer_leader_stepdown = 28,
  consumer_peer_remove = 29,
  consumer_peer_evacuate = 30,
  // Of the system account alone.
  meta_leader_stepdown = 31,
  meta_rescue = 32,
  server_remove = 33,
  server_evacuate = 34,
  account_purge = 35,
  account_stream_move = 36,
  account_stream_cancel_move = 37,
  // Of `troupe redrive` alone.
  stream_redrive = 38,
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
