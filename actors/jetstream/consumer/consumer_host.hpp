// The stream, as its consumers see it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "actors/jetstream/consumer/activity_log.hpp"
#include "actors/jetstream/consumer/job_exclusions.hpp"
#include "actors/jetstream/consumer/move_tracker.hpp"
#include "actors/jetstream/stream/stream_clock.hpp"
#include "actors/jetstream/stream/stream_port.hpp"
#include "actors/jetstream/stream/subject_formats.hpp"
#include "protocol/jetstream/cluster_info.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/nuid.hpp"
#include "storage/stream_store.hpp"

namespace troupe::jetstream {

struct consumer_settings {
  std::string stream, domain, account_hash;
  subject_formats_ptr formats = std::make_shared<subject_formats>();
  std::int64_t max_payload = 1 << 20;
  /// Consumers in memory are in the log too, so that they outlive a leader.
  bool logs_all = false;
  /// For infos; may be empty.
  std::function<std::optional<cluster_info>(const consumer_config&)> cluster_of{};
  std::function<void(const std::string& name)> on_created{}; // may be empty
  /// Durable ones with `mem_storage` are in the log, so that they last as long as their stream.
  bool logs_durables = false;
  /// For each consumer with order per key: see key_order.hpp.
  std::size_t key_list_bytes = 4 << 20;
};

struct consumer_host {
  consumer_settings settings;
  const storage::stream_store& store;
  stream_clock& clock;
  stream_port& port;
  /// A consumer needs this message no longer. Retention may remove it within the call.
  std::function<void(stream_seq)> release;
  /// Later messages may still be lost in a crash, so consumers do not get them.
  stream_seq committed{};
  nuid ids{};
  bool is_work_queue = false;
  /// Whether the stream takes this subject.
  std::function<bool(std::string_view)> stores{};
  /// Interest may have ended for any message.
  std::function<void()> sweep{};
  activity_log activities{};
  /// Whether infos show more than one replica for such a consumer.
  std::function<bool(const consumer_config&)> is_replicated{};
  job_exclusions exclusions{};
  move_tracker moves{};
};

} // namespace troupe::jetstream
