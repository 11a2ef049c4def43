// The number of each enumerator that is sent or stored, as the field codec writes a number.
#include <initializer_list>
#include <sstream>
#include <string>

#include "actors/jetstream/meta/meta_calls.hpp"
#include "actors/jetstream/meta/meta_catalog.hpp"
#include "actors/jetstream/migrate/migration_calls.hpp"
#include "actors/jetstream/operator/bus_socket.hpp"
#include "actors/jetstream/requests/forwarded_request.hpp"
#include "actors/mqtt/store/parcel.hpp"
#include "actors/mqtt/store/store_records.hpp"
#include "actors/mqtt/store/store_wire.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/mqtt/packet.hpp"
#include "protocol/raft/envelope.hpp"
#include "protocol/raft/ids.hpp"
#include "protocol/raft/raft_message.hpp"
#include "storage/consumer/consumer_format.hpp"
#include "storage/data_key.hpp"
#include "storage/log/log_format.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/replica/mending.hpp"
#include "storage/segment/segment_format.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using troupe::test::recorded::recording;

namespace {

template <class Enum>
void check_enum(recording& r, const std::string& prefix, const std::string& names,
                std::initializer_list<Enum> values) {
  std::istringstream list(names);
  for (const Enum one : values) {
    std::string name;
    std::getline(list >> std::ws, name, ',');
    r.check(prefix + name, one);
  }
}

} // namespace

#define CHECK_ENUMERATORS(r, type, ...)                                                            \
  do {                                                                                             \
    using enum type;                                                                               \
    check_enum(r, #type "::", #__VA_ARGS__, {__VA_ARGS__});                                        \
  } while (false)

TEST_CASE("bytes: the enumerators of JetStream are as recorded", "[bytes]") {
  recording r("jetstream_enums.txt");
  CHECK_ENUMERATORS(
      r, api_call, unknown, account_info, stream_create, stream_update, stream_names, stream_list,
      stream_info, stream_delete, stream_purge, stream_snapshot, stream_restore, stream_peer_remove,
      stream_peer_evacuate, stream_cancel_move, stream_leader_stepdown, message_get, message_delete,
      direct_get, consumer_create, consumer_durable_create, consumer_names, consumer_list,
      consumer_info, consumer_delete, consumer_pause, consumer_unpin, consumer_reset, consumer_next,
      consumer_leader_stepdown, consumer_peer_remove, consumer_peer_evacuate, meta_leader_stepdown,
      meta_rescue, server_remove, server_evacuate, account_purge, account_stream_move,
      account_stream_cancel_move, stream_redrive);
  CHECK_ENUMERATORS(r, call_outcome, done, again, unknown);
  CHECK_ENUMERATORS(r, node_role, member, draining, removed, lost);
  CHECK_ENUMERATORS(r, change_kind, scaling, move);
  CHECK_ENUMERATORS(r, request_purpose, as_asked, alone, created, updated, last_resort, migration);
  CHECK_ENUMERATORS(r, request_sender, client, command, detoured_command);
  CHECK_ENUMERATORS(r, desk_step, renew, prepare, watch, hold, fence, check, release, end, locate);
  CHECK_ENUMERATORS(r, copy_step, report, finish, serve, cancel);
  CHECK_ENUMERATORS(r, bus_frame::kind, accounts, enter, message, done, listen);
}

TEST_CASE("bytes: the enumerators of MQTT are as recorded", "[bytes]") {
  recording r("mqtt_enums.txt");
  CHECK_ENUMERATORS(r, mqtt::parcel_kind, hello, operations, goodbye, welcome, answers, greet_again,
                    unknown, page);
  CHECK_ENUMERATORS(r, mqtt::feed_level, all, own_only, nothing);
  CHECK_ENUMERATORS(r, mqtt::attach_kind, resumes, starts_new, comes_late);
  CHECK_ENUMERATORS(r, mqtt::record_kind, message, own_message, will, session, progress, group,
                    channel, filter, withheld);
  CHECK_ENUMERATORS(r, mqtt::reason, success, disconnect_with_will, no_matching_subscribers,
                    no_subscription_existed, unspecified_error, malformed_packet, protocol_error,
                    unsupported_protocol_version, client_identifier_not_valid,
                    bad_user_name_or_password, not_authorized, server_unavailable,
                    server_shutting_down, bad_authentication_method, keep_alive_timeout,
                    session_taken_over, topic_filter_invalid, topic_name_invalid,
                    packet_identifier_in_use, packet_identifier_not_found, receive_maximum_exceeded,
                    topic_alias_invalid, packet_too_large, quota_exceeded, administrative_action,
                    qos_not_supported, use_another_server, maximum_connect_time);
}

TEST_CASE("bytes: the enumerators of Raft are as recorded", "[bytes]") {
  recording r("raft_enums.txt");
  CHECK_ENUMERATORS(r, raft::envelope_kind, piece, probe, ack);
  CHECK_ENUMERATORS(r, raft::entry_kind, empty, command, members);
  CHECK_ENUMERATORS(r, raft::reluctance, none, slow_disk, leaving, full_disk, hole, no_state,
                    no_files);
}

TEST_CASE("bytes: the enumerators of the store are as recorded", "[bytes]") {
  recording r("storage_enums.txt");
  CHECK_ENUMERATORS(r, storage::format::effect_kind, message, skip, remove, erase, first, id,
                    consumers, digest, gone, needs, cold, cold_digest, cold_range);
  CHECK_ENUMERATORS(r, storage::cold_stage, announced, unused, ordered, deleted);
  CHECK_ENUMERATORS(r, storage::format::record_kind, message, skip, removal, erasure, encrypted,
                    optional, mark, ids, cold);
  CHECK_ENUMERATORS(r, storage::format::log_record_kind, changes, encrypted, optional);
  CHECK_ENUMERATORS(r, storage::format::change, select, create, update, remove, delivered, acked,
                    floor, restart, advance, mark, clear);
  CHECK_ENUMERATORS(r, storage::log_format::record_kind, entry, moved_entry, vote, checkpoint,
                    drop_entries, forget_entries, drop_group);
  CHECK_ENUMERATORS(r, storage::cipher_kind, chacha, aes);
  CHECK_ENUMERATORS(r, storage::hole_kind, none, messages, consumers, all);
}
