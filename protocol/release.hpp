// This release, and the levels of the protocol between nodes that it speaks.
// docs/internals/releases.md has the rules for a new level. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace troupe {

struct consumer_config;
struct stream_config;

inline constexpr std::string_view own_version = "0.4.0";

using level_number = std::uint32_t;
inline constexpr level_number first_level = 1;
/// The lowest level at which this release serves a cluster. It still reads bytes of lower levels.
inline constexpr level_number floor_level = 3;

/// Behaviour that a node below its level would misread.
struct level_feature {
  level_number since = first_level;
  std::string_view name; // for operators
  // Set if a configuration asks for it.
  bool (*is_in_stream)(const stream_config&) = nullptr;
  bool (*is_in_consumer)(const consumer_config&) = nullptr;
};

struct release_info {
  std::string_view version;
  level_number level = first_level; // the highest
  std::span<const level_feature> features{};
};

inline constexpr level_feature reserved_restores{
    2, "restores, migrations and imports reserve their subjects and limits"};
inline constexpr level_feature unique_terms{2, "two histories of a group never share a term"};
inline constexpr level_feature interleaved_pieces{
    2, "a large message of one stream does not delay the others"};
inline constexpr level_feature resumed_pulls{2, "waiting pulls go on at the next leader"};
inline constexpr level_feature pieced_transfers{
    2, "the catalog and the consumers of a stream are copied in pieces"};
inline constexpr level_feature shrinking_evacuation{
    2, "a server is evacuated also where no other one can replace it"};
inline constexpr level_feature held_publishes{2, "publishes wait for the next leader"};
inline constexpr level_feature copied_ids{
    2, "transfers and repairs bring the ids of removed messages"};
inline constexpr level_feature kept_consumers{
    2, "the catalog keeps the durable consumers of memory streams"};
inline constexpr level_feature spreading_leaders{2, "leaders spread out again after restarts"};
inline constexpr level_feature private_transfers{
    2, "no client sees a backup or restore pass between servers"};
inline constexpr level_feature migrated_jobs{2, "a migration keeps failed jobs"};
inline constexpr level_feature addressed_redrive{
    2, "a redriven job goes only to the consumers where it died"};
inline constexpr level_feature mqtt_records{
    2, "MQTT sessions keep denied messages, and more than 4,096 subscriptions"};
bool is_pinned_stream(const stream_config& config); // in jetstream/pinned_options.cpp
bool is_pinned_consumer(const consumer_config& config);
inline constexpr level_feature pinned_options{2, "metadata troupe.pinned", is_pinned_stream,
                                              is_pinned_consumer};
bool is_lazy_stream(const stream_config& config); // in jetstream/asset_options.cpp; O(log keys)
inline constexpr level_feature lazy_syncs{2, "metadata troupe.sync", is_lazy_stream};
bool is_owned_consumer(const consumer_config& config); // in jetstream/own_consumers.cpp
inline constexpr level_feature owned_consumers{2, "a consumer by a role's `read`", nullptr,
                                               is_owned_consumer};
bool is_confined_stream(const stream_config& config); // in jetstream/confinement.cpp
bool is_confined_consumer(const consumer_config& config);
inline constexpr level_feature confined_assets{
    2, "a role's source, mirror, republish or deliver subject", is_confined_stream,
    is_confined_consumer};
inline constexpr level_feature held_imports{
    3, "publishes through a stream import wait for the next leader"};
inline constexpr level_feature stored_will_conditions{
    3, "a new leader knows when an MQTT will became due"};
bool has_kept_subjects(const stream_config& asked); // in jetstream/confinement.cpp
inline constexpr level_feature kept_subjects{
    3, "a role's update of a stream without `subscribe` for its subjects", has_kept_subjects};
inline constexpr level_feature drafted_segments{3, "replicas write large messages only once"};
bool is_tiered_stream(const stream_config& config); // in jetstream/cold_rules.cpp
inline constexpr level_feature cold_storage{3, "metadata troupe.cold_after or troupe.local_bytes",
                                            is_tiered_stream};
inline constexpr std::array built_features{
    reserved_restores, pieced_transfers,  shrinking_evacuation, unique_terms,
    copied_ids,        kept_consumers,    spreading_leaders,    interleaved_pieces,
    resumed_pulls,     pinned_options,    held_publishes,       private_transfers,
    migrated_jobs,     addressed_redrive, lazy_syncs,           mqtt_records,
    owned_consumers,   confined_assets,   held_imports,         stored_will_conditions,
    kept_subjects,     drafted_segments,  cold_storage};
inline constexpr release_info built_release{own_version, 3, built_features};

/// `built_release`. A weak symbol: tests link a later release in its place.
const release_info& own_release();

inline bool speaks_level(level_number level) {
  return level == first_level || (level > first_level && level <= own_release().level);
}
/// The reason why this release stays out of a cluster of that level, and the remedy.
std::string later_level_text(level_number level);
/// The reason why a stream or consumer is offline, and the remedy. `fault` is that of its reader.
std::string unsupported_text(std::string_view fault);

/// The level at which a node writes: that of its JetStream cluster, and without one the highest.
/// Copies share the value.
class shared_level {
public:
  level_number get() const { return level_->load(std::memory_order_relaxed); }
  void set(level_number level) { level_->store(level, std::memory_order_relaxed); }

private:
  std::shared_ptr<std::atomic<level_number>> level_ =
      std::make_shared<std::atomic<level_number>>(own_release().level);
};

} // namespace troupe
