// Streams and push consumers pass stored messages on for the user who has configured them, and no
// guard sees those messages. So a scoped request (scope_header.hpp) leaves a mark in the metadata:
//
//   a confined                                   effect
//   push consumer                                no stream stores its deliveries
//   republish                                    drops the headers that need a right
//   source or mirror, without `manage` there     takes no jobs, and answers no gets for the origin
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"
#include "protocol/jetstream/asset_metadata.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"

namespace troupe {

/// On a confined source's request for a consumer: its origin may be newer than its configuration.
inline constexpr std::string_view reading_source_header = "Troupe-Reads-Only";

bool is_confined(const asset_metadata& metadata);

/// Before the other rules of a create, update or restore. False: the request has no scope.
bool confine_stream(stream_config& asked, std::string_view headers);
/// Returns whether the metadata has the note of `scope_terms::kept_subjects`.
bool has_kept_subjects(const stream_config& asked);
/// Refuses an update that adds one of the `scope_terms::kept_subjects`, and removes the note of
/// them that `confine_stream` has made. The catalog's leader calls it, so no other update
/// intervenes.
std::optional<api_error> check_kept_subjects(stream_config& asked, const stream_config& existing);
/// For a repeated create, where the marks are no difference.
void copy_confinement(stream_config& asked, const stream_config& existing);
/// For an update, since tools drop the server's metadata.
void keep_confinement(stream_config& asked, const stream_config& existing);
bool only_reads_origin(const stream_config& config, const std::string& origin);
/// Whether a stream that only reads `origin` may copy it.
std::optional<api_error> check_read_origin(const stream_config& origin);

/// The request that chooses the deliver subject decides. `old` may be nullptr.
void confine_consumer(consumer_config& asked, const consumer_config* old, bool is_scoped);

/// A stream would store a delivery under its original subject. Streams of every release and of
/// nats-server refuse it with these headers.
std::string confined_delivery_headers(std::string_view stored);
std::string confined_republish_headers(std::string_view block);

} // namespace troupe
