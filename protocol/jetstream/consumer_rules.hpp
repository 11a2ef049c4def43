// What the configuration of a consumer may be, and what the server makes of fields that are left
// open.
//
// Pure. A check returns the error of the Go server, with its number and text, or nothing if all is
// well. Go's order for a request to create one: `check_consumer_request`, the stream (10059),
// `check_consumer_config`; then for a name that exists `check_consumer_update`, otherwise
// `check_new_consumer`.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/limits.hpp"
#include "protocol/jetstream/request_bounds.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

struct consumer_rules_context {
  jetstream_limits account; // of the tier of the consumer's replicas
  jetstream_server_limits server;
  bool clustered = false;
  bool pedantic = false;
  /// Limitable consumers that `others` leaves out, since their filters cannot matter.
  size_t unlisted_consumers = 0;
  size_t comparisons = max_subject_comparisons; // of each search among filters
  bool keeps_filters = false; // of an existing consumer: they are not compared again
  size_t of_same_owner = 0;   // with the new consumer; 0 if it is no user's own
};

/// Whether it counts for `max_consumers`, and for the rules of a work queue.
inline bool is_limitable(const consumer_config& c) { return !c.direct && !c.sourcing; }

/// Whether the body fits the subject that it came with; takes the consumer's name from there.
std::optional<api_error> check_consumer_request(const api_subject& subject,
                                                create_consumer_request& request, bool clustered);

/// `old` may be null. A consumer that is beyond the limit already may stay as large as it is.
std::optional<api_error> check_filter_count(const consumer_config& config,
                                            const consumer_config* old, size_t size_factor = 1);

/// Fills in the defaults and checks every field. `config` is unspecified if there is an error.
std::optional<api_error> check_consumer_config(consumer_config& config, const stream_config& stream,
                                               const consumer_rules_context& context);

/// Another consumer of the stream, as far as the rules look at it.
struct consumer_beside {
  std::string_view name;
  const consumer_config* config = nullptr;
};

/// Whether the stream can have `config`, a checked one, beside `others`: their number, and on a
/// work queue their filters. `action` is that of the request. An ephemeral consumer gets its
/// `inactive_threshold` here.
std::optional<api_error> check_new_consumer(consumer_config& config, consumer_action action,
                                            const stream_config& stream,
                                            std::span<const consumer_beside> others,
                                            const consumer_rules_context& context);

/// Whether the consumer `old` may become `config`, a checked one, which takes over what requests
/// cannot change. `others` may contain the consumer itself. `has_interest`: somebody listens to the
/// subject that `old` delivers to.
std::optional<api_error> check_consumer_update(const consumer_config& old, consumer_config& config,
                                               consumer_action action, const stream_config& stream,
                                               std::span<const consumer_beside> others,
                                               bool has_interest, size_t size_factor = 1);

/// 1 to 16 letters, digits and -_/=
bool is_priority_group_name(std::string_view name);

/// Writes the level of the API that a server needs to serve the consumer into its metadata. The
/// checks do that.
void set_required_api_level(consumer_config& config);

/// How many replicas infos show for the consumer.
int64_t replicas_of(const consumer_config& config, const stream_config& stream);
/// The consumer's `num_replicas`, or the stream's if the stream no longer allows that number.
int64_t fitting_replicas(const consumer_config& config, const stream_config& stream);

/// Adds the result of resolve_pinned() to a checked configuration, which may become too large.
std::optional<api_error> add_pinned(consumer_config& config, const asset_metadata& kept);

} // namespace troupe
