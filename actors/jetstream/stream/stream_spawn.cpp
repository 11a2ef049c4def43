#include "actors/jetstream/stream/stream_spawn.hpp"

#include <utility>

#include "actors/jetstream/stream/stream_actor.hpp"

namespace troupe::jetstream {

result<spawned_stream> spawn_stream(reactor& home, stream_setup setup) {
  auto files = open_stream_files(*setup.files, setup.store, setup.config, label_of(setup));
  if (!files) return files.error();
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
