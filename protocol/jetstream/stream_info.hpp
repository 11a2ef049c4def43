// What the API tells about streams: StreamInfo and the responses that consist of it.
//
// Pure. An error is answered with `error_response` and a bare success with `success_response` of
// api_subject.hpp.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/cluster_info.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

struct lost_messages {
  std::vector<uint64_t> msgs;
  uint64_t bytes = 0;
  bool operator==(const lost_messages&) const = default;
};

struct stream_state {
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t first_seq = 0;
  api_time first_ts;
  uint64_t last_seq = 0;
  api_time last_ts;
  int64_t num_subjects = 0;
  std::string subjects; // JSON or empty, as is `deleted`: both are long, and written in steps
  int64_t num_deleted = 0;
  std::string deleted;
  std::optional<lost_messages> lost;
  int64_t consumer_count = 0;
  bool operator==(const stream_state&) const = default;
};

/// How far a mirror or a source has come.
struct stream_source_info {
  std::string name;
  std::optional<external_stream> external;
  uint64_t lag = 0;
  std::chrono::nanoseconds active{0}; // since the last message; -1: there was none
  std::optional<api_error> error;
  std::string filter_subject;
  std::vector<transform_config> subject_transforms;
  // For the status, and not in the JSON.
  bool is_blocked = false;    // `error` is this stream's refusal of the next message
  uint64_t new_histories = 0; // how often it has found its origin rewound or created anew
  std::string last_new_history{};
};

struct stream_alternate {
  std::string name;
  std::string domain;
  std::string cluster;
};

struct stream_info {
  stream_config config;
  api_time created;
  stream_state state;
  std::string domain;
  std::optional<cluster_info> cluster;
  std::optional<stream_source_info> mirror;
  std::vector<stream_source_info> sources;
  std::vector<stream_alternate> alternates;
  api_time ts; // when the info was put together
};

void write_json(json_writer& w, const stream_state& state);
void write_json(json_writer& w, const stream_info& info);
/// The members `mirror` and `sources`, if the stream has them.
void write_origins(json_writer& w, const stream_info& info);

/// Also the answer if the stream was there already, with the same configuration.
std::string stream_create_response(const stream_info& info);
std::string stream_update_response(const stream_info& info);
/// `subjects`: the page of `info.state.subjects`; all zero if none were asked for or found.
std::string stream_info_response(const stream_info& info, const api_page& subjects = {});
std::string stream_names_response(std::span<const std::string> names, const api_page& page);
/// `offline`: why streams are not served, by name; they are missing in `infos`.
std::string stream_list_response(std::span<const stream_info> infos, const api_page& page,
                                 const std::map<std::string, std::string>& offline = {});
std::string to_json(const stream_info& info);
/// The same from the JSON of each info.
std::string stream_list_response_of(std::span<const std::string> infos, const api_page& page,
                                    const std::map<std::string, std::string>& offline);
std::string stream_purge_response(uint64_t purged);

} // namespace troupe
