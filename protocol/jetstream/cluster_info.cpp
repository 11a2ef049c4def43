#include "protocol/jetstream/cluster_info.hpp"

#include "protocol/jetstream/request_reader.hpp"
#include "protocol/jetstream/stream_record.hpp"

namespace troupe {

template <>
struct json_record<replica_info> {
  static constexpr std::string_view go_name = "PeerInfo";
  static constexpr auto fields = std::to_array<record_field<replica_info>>({
      field<&replica_info::name>("name"),
      field<&replica_info::current>("current"),
      field_if<&replica_info::offline>("offline"),
      field<&replica_info::active>("active"),
      field_if<&replica_info::lag>("lag"),
      field<&replica_info::peer>("peer"),
      field_if<&replica_info::pending>("pending"),
  });
};

template <>
struct json_record<desired_replica> {
  static constexpr std::string_view go_name = "DesiredPeerInfo";
  static constexpr auto fields = std::to_array<record_field<desired_replica>>({
      field<&desired_replica::name>("name"),
      field_if<&desired_replica::offline>("offline"),
      field<&desired_replica::peer>("peer"),
  });
};

template <>
struct json_record<desired_origin> {
  static constexpr std::string_view go_name = "DesiredOrigin";
  static constexpr auto fields = std::to_array<record_field<desired_origin>>({
      field<&desired_origin::replicas>("replicas"),
      field_if<&desired_origin::placement>("placement"),
  });
};

template <>
struct json_record<desired_status> {
  static constexpr std::string_view go_name = "DesiredStatus";
  static constexpr auto fields = std::to_array<record_field<desired_status>>({
      field<&desired_status::description>("description"),
      field<&desired_status::type>("type"),
  });
};

template <>
struct json_record<desired_info> {
  static constexpr std::string_view go_name = "DesiredClusterInfo";
  static constexpr auto fields = std::to_array<record_field<desired_info>>({
      field<&desired_info::created>("created"),
      field_if<&desired_info::name>("name"),
      field_if<&desired_info::replicas>("replicas"),
      field_if<&desired_info::origin>("origin"),
      field_if<&desired_info::status>("status"),
  });
};

template <>
struct json_record<cluster_info> {
  static constexpr std::string_view go_name = "ClusterInfo";
  static constexpr auto fields = std::to_array<record_field<cluster_info>>({
      field_if<&cluster_info::name>("name"),
      field_if<&cluster_info::raft_group>("raft_group"),
      field_if<&cluster_info::leader>("leader"),
      field_if<&cluster_info::leader_since>("leader_since"),
      field_if<&cluster_info::system_account>("system_account"),
      field_if<&cluster_info::traffic_account>("traffic_account"),
      field_if<&cluster_info::replicas>("replicas"),
      field_if<&cluster_info::desired>("desired"),
  });
};

void write_json(json_writer& w, const cluster_info& info) { write_json<cluster_info>(w, info); }

void write_json(json_writer& w, const std::vector<replica_info>& replicas) {
  detail::write_value(w, replicas);
}

} // namespace troupe
