#include "actors/jetstream/stream/stream_spawn.hpp"

#include <algorithm>
#include <utility>

#include "actors/jetstream/stream/stream_actor.hpp"
#include "protocol/jetstream/consumer_rules.hpp"

namespace troupe::jetstream {

std::string label_of(const stream_setup& stream) {
  return "Stream '" + stream.account->name() + " > " + stream.config.name + "'";
}

observe::job_owner owner_of(const stream_setup& stream) {
  return {stream.account->name(), stream.config.name};
}

std::optional<cluster_info> cluster_of_consumer(const stream_setup& stream,
                                                const consumer_config& config) {
  if (stream.place.id == 0) return std::nullopt;
  cluster_info out = stream.facts.describe_cluster();
  const auto replicas = static_cast<std::size_t>(replicas_of(config, stream.config));
  if (replicas > 1) {
    if (!out.leader.empty()) out.replicas.resize(std::min(out.replicas.size(), replicas - 1));
    return out;
  }
  cluster_info lone;
  lone.name = std::move(out.name);
  lone.leader = std::move(out.leader);
  lone.is_in_catalog = true;
  return lone;
}

result<spawned_stream> spawn_stream(reactor& home, stream_setup setup, stream_handle suspended) {
  const std::shared_ptr<prepared_store> prepared = std::move(setup.prepared);
  auto files = open_stream_files(*setup.files, setup.store, setup.config, label_of(setup),
                                 setup.group.has_value(), prepared.get());
  if (!files) return files.error();
  if (suspended)
    return spawned_stream{
        std::move(suspended), nullptr,
        std::make_shared<resume_stream>(resume_stream{std::move(setup), std::move(*files)})};
  // Lazy: it is not resumed before its first message.
  auto handle =
      spawn_pinned<stream_actor, caf::lazy_init>(home, std::move(setup), std::move(*files));
  auto* stream = static_cast<stream_actor*>(caf::actor_cast<caf::abstract_actor*>(handle));
  return spawned_stream{std::move(handle), [stream] {
                          stream->home().enter();
                          stream->open();
                          reactor::leave();
                        }};
}

} // namespace troupe::jetstream
