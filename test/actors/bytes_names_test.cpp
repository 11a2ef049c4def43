// The subjects and queue groups on which nodes meet. raft_transport_test.cpp fixes Raft's.
#include <string>

#include "actors/jetstream/migrate/migration_calls.hpp"
#include "actors/jetstream/stream/cluster_subjects.hpp"
#include "actors/mqtt/store/parcel.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/peer/handover_group.hpp"
#include "protocol/peer/offer_group.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using troupe::test::recorded::recording;

TEST_CASE("bytes: the private subjects and queue groups of JetStream are fixed", "[bytes]") {
  const raft::node_id node = raft::node_id_of("n0");
  CHECK(forward_subject(node) == "$NRG.T.6DVFpukC.API");
  CHECK(answer_subject(node, 2, "3") == "$NRG.T.A.6DVFpukC.2.3");
  CHECK(leader_subject(42, node) == "$NRG.T.L.42.6DVFpukC");
  CHECK(desk_subject(node) == "$NRG.T.M.6DVFpukC");
  CHECK(stream_queue(42) == "_sys_.42");
  CHECK(api_queue_group("") == "_sys_.api");
  CHECK(api_queue_group("hub") == "_sys_.api.hub");
  CHECK(direct_get_queue == "_sys_");
  CHECK(handover_group_prefix == "_sys_.");
  CHECK(offer_group_prefix == "$SYS..OFFER.");
}

TEST_CASE("bytes: the ids of nodes, groups and lanes are as recorded", "[bytes]") {
  recording r("ids.txt");
  r.check("node_id_of", raft::node_id_of("n0"));
  r.check("lane_of", raft::lane_of("account", "stream"));
  r.check("meta_group", raft::meta_group);
  r.check("calls_group", raft::calls_group);
  r.check("assigned_long_ago", assigned_long_ago);
}

TEST_CASE("bytes: the private subjects, streams and queue groups of MQTT are fixed", "[bytes]") {
  CHECK(mqtt::session_stream == "$MQTT_store");
  CHECK(mqtt::session_stream_subject == "$MQTT.store");
  CHECK(mqtt::retained_stream == "$MQTT_rmsgs");
  CHECK(mqtt::retained_prefix == "$MQTT.rmsgs.");
  CHECK(mqtt::copy_prefix == "$MQTT.msgs.");
  CHECK(mqtt::store_prefix_of("") == "$MQTT.store._.");
  CHECK(mqtt::store_prefix_of("hub") == "$MQTT.store.hub.");
  CHECK(mqtt::partition_token == "0");
  CHECK(mqtt::pages_token == "retained");
  CHECK(mqtt::inquiry_token == "sessions");
  CHECK(mqtt::subject_of(mqtt::channel_id{42}) == "$MQTT.node.42");
  CHECK(mqtt::copy_queue_of(42) == "$MQTT_store.42");
}
