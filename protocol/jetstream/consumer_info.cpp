#include "protocol/jetstream/consumer_info.hpp"

#include "protocol/jetstream/response_writer.hpp"

namespace troupe {

template <>
struct json_record<sequence_info> {
  static constexpr std::string_view go_name = "SequenceInfo";
  static constexpr auto fields = std::to_array<record_field<sequence_info>>({
      field<&sequence_info::consumer_seq>("consumer_seq"),
      field<&sequence_info::stream_seq>("stream_seq"),
      field_if<&sequence_info::last_active>("last_active"),
  });
};

template <>
struct json_record<priority_group_state> {
  static constexpr std::string_view go_name = "PriorityGroupState";
  static constexpr auto fields = std::to_array<record_field<priority_group_state>>({
      field<&priority_group_state::group>("group"),
      field_if<&priority_group_state::pinned_client_id>("pinned_client_id"),
      field<&priority_group_state::pinned_ts>("pinned_ts"), // Go's omitempty keeps times
  });
};

namespace {

void write_members(json_writer& w, const consumer_info& info, bool with_config = true) {
  w.member("stream_name", info.stream_name);
  w.member("name", info.name);
  write_member(w, "created", info.created);
  if (with_config) write_member(w, "config", info.config);
  write_member(w, "delivered", info.delivered);
  write_member(w, "ack_floor", info.ack_floor);
  w.member("num_ack_pending", info.num_ack_pending);
  w.member("num_redelivered", info.num_redelivered);
  w.member("num_waiting", info.num_waiting);
  w.member("num_pending", info.num_pending);
  if (info.cluster) write_member(w, "cluster", *info.cluster);
  w.member_if("push_bound", info.push_bound);
  w.member_if("paused", info.paused);
  w.member_if("pause_remaining", info.pause_remaining.count());
  write_member(w, "ts", info.ts);
  write_member_if(w, "priority_groups", info.priority_groups);
}

} // namespace

void write_json(json_writer& w, const consumer_info& info) {
  w.begin_object();
  write_members(w, info);
  w.end_object();
}

std::string to_json(const consumer_info& info) {
  std::string out;
  json_writer w{out};
  write_json(w, info);
  return out;
}

void write_json_without_config(json_writer& w, const consumer_info& info) {
  w.begin_object();
  write_members(w, info, false);
  w.end_object();
}

std::string consumer_response(api_call call, const consumer_info& info) {
  return write_response(call, [&](json_writer& w) { write_members(w, info); });
}

std::string consumer_reset_response(const consumer_info& info, uint64_t reset_seq) {
  return write_response(api_call::consumer_reset, [&](json_writer& w) {
    write_members(w, info);
    w.member("reset_seq", reset_seq);
  });
}

std::string consumer_names_response(std::span<const std::string> names, const api_page& page) {
  return write_response(api_call::consumer_names, [&](json_writer& w) {
    write_page(w, page);
    write_list(w, "consumers", names);
  });
}

std::string consumer_list_response(std::span<const std::string> infos, const api_page& page,
                                   const std::map<std::string, std::string>& offline) {
  return write_info_page(api_call::consumer_list, "consumers", infos, page, offline);
}

std::string consumer_pause_response(const api_time& until, std::chrono::nanoseconds remaining) {
  return write_response(api_call::consumer_pause, [&](json_writer& w) {
    w.member("paused", remaining.count() > 0);
    write_member(w, "pause_until", until);
    if (remaining.count() > 0) w.member("pause_remaining", remaining.count());
  });
}

} // namespace troupe
