#include "actors/mqtt/closing_codes.hpp"

namespace troupe::mqtt {

reason code_of(closed_reason why, bool is_lame_duck) {
  switch (why) {
  case closed_reason::server_shutdown:
    return is_lame_duck ? reason::use_another_server : reason::server_shutting_down;
  case closed_reason::duplicate_client_id:
    return reason::session_taken_over;
  case closed_reason::kicked:
    return reason::administrative_action;
  case closed_reason::authentication_expired:
    return reason::maximum_connect_time;
  case closed_reason::authentication_failure:
  case closed_reason::credentials_revoked:
  case closed_reason::missing_account:
  case closed_reason::proxy_not_trusted:
  case closed_reason::proxy_required:
  case closed_reason::tls_handshake_failure:
    return reason::not_authorized;
  case closed_reason::max_connections_exceeded:
  case closed_reason::max_account_connections_exceeded:
  case closed_reason::max_subscriptions_exceeded:
    return reason::quota_exceeded;
  default:
    return reason::unspecified_error;
  }
}

closed_reason closed_reason_of(reason code) {
  if (code == reason::packet_too_large) return closed_reason::max_payload_exceeded;
  if (code == reason::quota_exceeded || code == reason::server_unavailable)
    return closed_reason::session_store_failure;
  if (code == reason::not_authorized) return closed_reason::authentication_failure;
  if (code == reason::unsupported_protocol_version)
    return closed_reason::bad_client_protocol_version;
  return closed_reason::protocol_violation;
}

bool takes_last_words(closed_reason why) {
  using enum closed_reason;
  return why != client_closed && why != read_error && why != write_error
         && why != slow_consumer_pending_bytes && why != slow_consumer_write_deadline;
}

} // namespace troupe::mqtt
