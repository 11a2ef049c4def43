// The configuration of a stream, as clients send it and stream infos show it.
//
// Pure. Fields are named and ordered as in the document; a default is what Go has for a field that
// is missing, and not yet what the server makes of it: see stream_rules.hpp.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_time.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {

enum class retention_policy : uint8_t { limits, interest, workqueue };
enum class discard_policy : uint8_t { old_messages, new_messages };
enum class storage_type : uint8_t { unset, file, memory };
enum class store_compression : uint8_t { none, s2 };
enum class persist_mode : uint8_t { standard, async };

struct stream_placement {
  std::string cluster;
  std::vector<std::string> tags;
  std::string preferred;
  bool operator==(const stream_placement&) const = default;
};

struct transform_config {
  std::string src;
  std::string dest;
  bool operator==(const transform_config&) const = default;
};

struct external_stream {
  std::string api;
  std::string deliver;
  bool operator==(const external_stream&) const = default;
};

struct source_consumer {
  std::string name;
  std::string deliver_subject;
  bool operator==(const source_consumer&) const = default;
};

/// Another stream that this one mirrors or sources.
struct stream_source {
  std::string name;
  uint64_t opt_start_seq = 0;
  std::optional<api_time> opt_start_time;
  std::string filter_subject;
  std::vector<transform_config> subject_transforms;
  std::optional<external_stream> external;
  std::optional<source_consumer> consumer;
  bool operator==(const stream_source&) const = default;
};

struct republish_config {
  std::string src;
  std::string dest;
  bool headers_only = false;
  bool operator==(const republish_config&) const = default;
};

/// What consumers of the stream get if they do not say otherwise, and may not exceed.
struct consumer_defaults {
  std::chrono::nanoseconds inactive_threshold{0};
  int64_t max_ack_pending = 0;
  bool operator==(const consumer_defaults&) const = default;
};

struct stream_config {
  std::string name;
  std::string description;
  std::vector<std::string> subjects;
  retention_policy retention = retention_policy::limits;
  int64_t max_consumers = 0;
  int64_t max_msgs = 0;
  int64_t max_bytes = 0;
  std::chrono::nanoseconds max_age{0};
  int64_t max_msgs_per_subject = 0;
  int32_t max_msg_size = 0;
  discard_policy discard = discard_policy::old_messages;
  storage_type storage = storage_type::unset;
  int64_t num_replicas = 0;
  bool no_ack = false;
  std::chrono::nanoseconds duplicate_window{0};
  std::optional<stream_placement> placement;
  std::optional<stream_source> mirror;
  std::vector<stream_source> sources;
  store_compression compression = store_compression::none;
  uint64_t first_seq = 0;
  std::optional<transform_config> subject_transform;
  std::optional<republish_config> republish;
  bool allow_direct = false;
  bool mirror_direct = false;
  bool discard_new_per_subject = false;
  bool sealed = false;
  bool deny_delete = false;
  bool deny_purge = false;
  bool allow_rollup_hdrs = false;
  consumer_defaults consumer_limits;
  bool allow_msg_ttl = false;
  std::chrono::nanoseconds subject_delete_marker_ttl{0};
  bool allow_msg_counter = false;
  bool allow_atomic = false;
  bool allow_msg_schedules = false;
  persist_mode persist = persist_mode::standard;
  bool allow_batched = false;
  std::map<std::string, std::string> metadata;

  bool operator==(const stream_config&) const = default;
};

/// The body of STREAM.CREATE and STREAM.UPDATE.
struct stream_config_request {
  stream_config config;
  /// The server must not change a field silently: error 10157 instead.
  bool pedantic = false;
  bool operator==(const stream_config_request&) const = default;
};

std::optional<api_error> read_request(std::string_view body, unknown_fields rule,
                                      stream_config_request& out);

/// For what the server itself stored: unknown fields are an error, so that a stream of a newer
/// version is not served by rules that do not know all of its configuration.
result<stream_config> read_stream_config(std::string_view json);
/// The members that this release understands, of a configuration that it cannot read as a whole.
/// They reserve the stream's name, subjects and space; no stream runs on them.
stream_config outline_stream_config(std::string_view name, std::string_view json);

void write_json(json_writer& w, const stream_config& config);
/// Byte for byte as Go's encoding/json writes it.
std::string to_json(const stream_config& config);
std::string to_json(const stream_config_request& request);

} // namespace troupe
