// What the configuration of a stream may be, and what the server makes of fields that are left
// open.
//
// Pure. A check returns the error of the Go server, with its number and text, or nothing if all is
// well. Before it come the level of the API and the JSON (api_request.hpp).
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/limits.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// Of streams and consumers.
inline constexpr size_t max_asset_name_bytes = 255;
inline constexpr size_t max_asset_description_bytes = 4 * 1024;
inline constexpr size_t max_asset_metadata_bytes = 128 * 1024;

/// Not empty; without blanks, dots, wildcards and slashes.
bool is_asset_name(std::string_view name);

/// What the rules have to know besides the configuration.
struct stream_rules_context {
  jetstream_limits account; // of the tier of the stream's replicas
  jetstream_server_limits server;
  int64_t other_streams = 0; // of the account, in the same tier
  storage_room memory, file;
  bool clustered = false;
  bool pedantic = false;
  std::string_view cold_obstacle; // what the account lacks to use cold storage; empty: nothing
  /// The configuration of a stream of the account, or nullptr. May be left empty if there is none.
  std::function<const stream_config*(std::string_view name)> find_stream;
};

/// STREAM.CREATE of `name`: fills in the defaults and checks everything but the subjects of other
/// streams, which the caller compares with `subjects_overlap` (10065). A stream of that name that
/// is already there is no error if the request asks for the same.
std::optional<api_error> check_stream_create(std::string_view name, stream_config& config,
                                             const stream_rules_context& context);

/// STREAM.UPDATE of `name`. `existing`: the stream's configuration, or nullptr. Then the caller
/// looks at the stream's consumers, whose limits may be too high now, and at overlapping subjects.
std::optional<api_error> check_stream_update(std::string_view name, stream_config& config,
                                             const stream_config* existing,
                                             const stream_rules_context& context);

/// What both have in common: defaults and the rules for each field. `config` is unspecified if
/// there is an error.
std::optional<api_error> check_stream_config(stream_config& config,
                                             const stream_rules_context& context);

/// Whether a request to create a stream that exists asks for what is there. Both are checked ones.
bool is_same_stream(const stream_config& asked, const stream_config& existing);

/// Whether a message could belong to both. One list is compared with many by an `overlap_finder`.
bool subjects_overlap(std::span<const std::string> subjects, std::span<const std::string> others);

/// Writes the level of the API that a server needs to serve the stream into its metadata. The
/// checks do that; responses add `add_server_metadata` of asset_metadata.hpp.
void set_required_api_level(stream_config& config);

} // namespace troupe
