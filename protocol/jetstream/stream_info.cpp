#include "protocol/jetstream/stream_info.hpp"

#include "protocol/jetstream/response_writer.hpp"
#include "protocol/jetstream/stream_record.hpp"

namespace troupe {

template <>
struct json_record<lost_messages> {
  static constexpr std::string_view go_name = "LostStreamData";
  static constexpr auto fields = std::to_array<record_field<lost_messages>>({
      field<&lost_messages::msgs>("msgs"),
      field<&lost_messages::bytes>("bytes"),
  });
};

template <>
struct json_record<stream_alternate> {
  static constexpr std::string_view go_name = "StreamAlternate";
  static constexpr auto fields = std::to_array<record_field<stream_alternate>>({
      field<&stream_alternate::name>("name"),
      field_if<&stream_alternate::domain>("domain"),
      field<&stream_alternate::cluster>("cluster"),
  });
};

namespace {

void write_json(json_writer& w, const stream_source_info& source) {
  w.begin_object();
  w.member("name", source.name);
  if (source.external) write_member(w, "external", *source.external);
  w.member("lag", source.lag);
  write_member(w, "active", source.active);
  if (source.error) write_member(w, "error", *source.error);
  w.member_if("filter_subject", source.filter_subject);
  write_member_if(w, "subject_transforms", source.subject_transforms);
  w.end_object();
}

/// As in nats-server, `domain` and `cluster` depend on the call.
void write_info_members(json_writer& w, const stream_info& info, api_call call) {
  const bool is_clustered =
      info.cluster && (info.cluster->is_in_catalog || !info.cluster->raft_group.empty());
  write_member(w, "config", info.config);
  write_member(w, "created", info.created);
  write_member(w, "state", info.state);
  if (call != api_call::stream_create && (call != api_call::stream_update || !is_clustered))
    w.member_if("domain", info.domain);
  if (is_clustered || (info.cluster && call == api_call::stream_info))
    write_member(w, "cluster", *info.cluster);
  write_origins(w, info);
  write_member_if(w, "alternates", info.alternates);
  write_member(w, "ts", info.ts);
}

} // namespace

void write_origins(json_writer& w, const stream_info& info) {
  if (info.mirror) {
    w.key("mirror");
    write_json(w, *info.mirror);
  }
  if (!info.sources.empty()) {
    w.key("sources");
    w.begin_array();
    for (const stream_source_info& source : info.sources)
      write_json(w, source);
    w.end_array();
  }
}

void write_json(json_writer& w, const stream_state& state) {
  w.begin_object();
  w.member("messages", state.messages);
  w.member("bytes", state.bytes);
  w.member("first_seq", state.first_seq);
  write_member(w, "first_ts", state.first_ts);
  w.member("last_seq", state.last_seq);
  write_member(w, "last_ts", state.last_ts);
  w.member_if("num_subjects", state.num_subjects);
  if (!state.subjects.empty()) {
    w.key("subjects");
    w.raw(state.subjects);
  }
  w.member_if("num_deleted", state.num_deleted);
  if (!state.deleted.empty()) {
    w.key("deleted");
    w.raw(state.deleted);
  }
  if (state.lost) write_member(w, "lost", *state.lost);
  w.member("consumer_count", state.consumer_count);
  w.end_object();
}

void write_json(json_writer& w, const stream_info& info) {
  w.begin_object();
  write_info_members(w, info, api_call::stream_list);
  w.end_object();
}

std::string stream_create_response(const stream_info& info) {
  return write_response(api_call::stream_create, [&](json_writer& w) {
    write_info_members(w, info, api_call::stream_create);
    w.member("did_create", true);
  });
}

std::string stream_update_response(const stream_info& info) {
  return write_response(api_call::stream_update, [&](json_writer& w) {
    write_info_members(w, info, api_call::stream_update);
  });
}

std::string stream_info_response(const stream_info& info, const api_page& subjects) {
  const auto members = [&](json_writer& w) {
    write_page(w, subjects);
    write_info_members(w, info, api_call::stream_info);
  };
  const size_t lists = info.state.subjects.size() + info.state.deleted.size();
  return write_response(api_call::stream_info, members, lists + lists / 8);
}

std::string stream_names_response(std::span<const std::string> names, const api_page& page) {
  return write_response(api_call::stream_names, [&](json_writer& w) {
    write_page(w, page);
    if (!names.empty()) return write_list(w, "streams", names);
    w.key("streams");
    w.null();
  });
}

std::string stream_list_response(std::span<const stream_info> infos, const api_page& page,
                                 const std::map<std::string, std::string>& offline) {
  return write_response(api_call::stream_list, [&](json_writer& w) {
    write_page(w, page);
    write_list(w, "streams", infos);
    write_offline(w, offline);
  });
}

std::string to_json(const stream_info& info) {
  std::string out;
  json_writer w{out};
  write_json(w, info);
  return out;
}

std::string stream_list_response_of(std::span<const std::string> infos, const api_page& page,
                                    const std::map<std::string, std::string>& offline) {
  return write_info_page(api_call::stream_list, "streams", infos, page, offline);
}

std::string stream_purge_response(uint64_t purged) {
  return write_response(api_call::stream_purge, [&](json_writer& w) {
    w.member("success", true);
    w.member("purged", purged);
  });
}

} // namespace troupe
