// What the API tells about consumers: ConsumerInfo and the responses that consist of it.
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
#include <vector>

#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/cluster_info.hpp"
#include "protocol/jetstream/consumer_config.hpp"

namespace troupe {

struct sequence_info {
  uint64_t consumer_seq = 0;
  uint64_t stream_seq = 0;
  std::optional<api_time> last_active;
};

struct priority_group_state {
  std::string group;
  std::string pinned_client_id;
  api_time pinned_ts;
};

struct consumer_info {
  std::string stream_name;
  std::string name;
  api_time created;
  consumer_config config;
  sequence_info delivered;
  sequence_info ack_floor;
  int64_t num_ack_pending = 0;
  int64_t num_redelivered = 0;
  int64_t num_waiting = 0;
  uint64_t num_pending = 0;
  std::optional<cluster_info> cluster;
  bool push_bound = false;
  bool paused = false;
  std::chrono::nanoseconds pause_remaining{0};
  api_time ts; // when the info was put together
  std::vector<priority_group_state> priority_groups;
};

void write_json(json_writer& w, const consumer_info& info);
std::string to_json(const consumer_info& info);
void write_json_without_config(json_writer& w, const consumer_info& info);

/// The answer to a call that creates a consumer, or asks for its info.
std::string consumer_response(api_call call, const consumer_info& info);
std::string consumer_reset_response(const consumer_info& info, uint64_t reset_seq);
std::string consumer_names_response(std::span<const std::string> names, const api_page& page);
/// `offline`: why consumers are not served, by name; they are missing in `infos`, which are JSON.
std::string consumer_list_response(std::span<const std::string> infos, const api_page& page,
                                   const std::map<std::string, std::string>& offline = {});
std::string consumer_pause_response(const api_time& until, std::chrono::nanoseconds remaining);

} // namespace troupe
