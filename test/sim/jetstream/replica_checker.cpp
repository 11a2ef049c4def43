#include "test/sim/jetstream/replica_checker.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <memory>
#include <vector>

#include "storage/cold/cold_object.hpp"
#include "storage/consumer_log.hpp"
#include "storage/store_directory.hpp"
#include "test/storage/faulty_file_system.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

/// By stream: a text for each replica.
using replica_texts = std::map<std::string, std::vector<std::string>>;

observe::jetstream_snapshot_ptr statuses_of(const simulated_server& server) {
  return *server.streams.report({observe::jetstream_depth::statuses, "B"});
}

std::string trouble_of(const observe::jetstream_snapshot& node, const jetstream_shape& shape) {
  if (shape.jetstream_nodes > 1) {
    if (node.meta->voters != shape.meta_voters()) return "the meta group lacks a voter";
    if (!node.meta->is_voter) return "it has not joined the meta group";
    // Until the routes are back a follower may take a silent node for its leader.
    for (const replica_info& peer : node.meta->group.replicas)
      if (peer.offline) return "it does not hear " + peer.name;
    if (!node.meta->is_current || !node.meta->has_applied_catalog) return "its catalog is behind";
  }
  for (const observe::jetstream_account_snapshot& account : node.accounts)
    for (const observe::stream_status& stream : account.statuses)
      if (const std::string why = stream.offline + stream.replica_trouble; !why.empty())
        return "stream " + stream.name + ": " + why;
  return {};
}

std::string text_of(const observe::stream_snapshot& stream) {
  const stream_state& state = stream.info.state;
  std::string text = std::format("{} messages with {} bytes from {} to {}", state.messages,
                                 state.bytes, state.first_seq, state.last_seq);
  for (const consumer_info& one : stream.consumers)
    text += std::format(", {} at {}/{} awaits {}", one.name, one.delivered.consumer_seq,
                        one.delivered.stream_seq, one.num_ack_pending);
  return text;
}

std::string text_of(const storage::stored_consumer& consumer) {
  const storage::consumer_state& state = consumer.state;
  std::string text = std::format(" {} {} {} at {}/{} floor {}/{}", consumer.name,
                                 value(consumer.number), std::hash<std::string>{}(consumer.config),
                                 value(state.delivered.consumer), value(state.delivered.stream),
                                 value(state.ack_floor.consumer), value(state.ack_floor.stream));
  for (const storage::pending_message& m : state.pending)
    text += std::format(" {}/{}x{}@{}", value(m.consumer), value(m.stream), m.deliveries, m.time);
  return text;
}

result<std::string> text_of(storage::file_system& disk, storage::store_options options) {
  const auto log = storage::consumer_log::open_replicated(disk, options.directory);
  if (!log) return log.error();
  const auto store = storage::stream_store::open(disk, std::move(options));
  if (!store) return store.error();
  const storage::store_state state = (*store)->totals();
  std::string text = std::format("{} to {}:", value(state.first), value(state.last));
  std::string buffer;
  for (stream_seq at = state.first; at <= state.last; at = at + 1) {
    if (!(*store)->contains(at)) continue;
    const auto where = (*store)->place_later(at)();
    const auto m = where ? where->read(buffer, storage::wait_mode::may_wait) : where.error();
    if (!m) return m.error();
    text += std::format(
        " {}={}@{}", value(at),
        std::hash<std::string>{}(std::format("{} {} {}", m->subject, m->headers, m->body)),
        m->time);
  }
  for (const storage::stored_consumer& one : (*log)->take_entries())
    text += text_of(one);
  return text;
}

std::string compare_texts(const replica_texts& streams, unsigned replicas) {
  for (const auto& [name, texts] : streams) {
    if (texts.size() != replicas)
      return std::format("a stream has {} replicas: {}", texts.size(), name);
    for (const std::string& text : texts)
      if (text != texts[0]) return std::format("replicas differ: {}\n{}\n{}", name, texts[0], text);
  }
  return {};
}

} // namespace

std::string check_meta_leader(const cluster_simulation& world, const jetstream_shape& shape) {
  for (size_t node = 0; node < shape.jetstream_nodes; ++node) {
    if (!world.servers[node]) return host_of_node(node) + " is down";
    if (!statuses_of(*world.servers[node])) return host_of_node(node) + " was removed";
    if (shape.jetstream_nodes > 1 && statuses_of(*world.servers[node])->meta->leader_id.empty())
      return host_of_node(node) + " knows no meta leader";
  }
  return {};
}

std::string check_health(const cluster_simulation& world, const jetstream_shape& shape) {
  if (std::string why = check_meta_leader(world, shape); !why.empty()) return why;
  for (size_t node = 0; node < shape.jetstream_nodes; ++node)
    if (const std::string why = trouble_of(*statuses_of(*world.servers[node]), shape); !why.empty())
      return host_of_node(node) + " is not healthy: " + why;
  return {};
}

bool has_replica_in_doubt(const simulated_server& server) {
  const observe::jetstream_snapshot_ptr node = statuses_of(server);
  if (!node) return false; // it was removed, or its start has failed the run
  for (const observe::jetstream_account_snapshot& account : node->accounts)
    for (const observe::stream_status& stream : account.statuses)
      if (stream.replica_trouble.ends_with("in doubt")) return true;
  return false;
}

std::set<std::string> streams_on(const simulated_server& server) {
  const observe::jetstream_snapshot_ptr node = statuses_of(server);
  std::set<std::string> names;
  for (const observe::jetstream_account_snapshot& account : node->accounts)
    for (const observe::stream_status& stream : account.statuses)
      names.insert(stream.name);
  return names;
}

std::string compare_reports(cluster_simulation& world, const jetstream_shape& shape) {
  const auto reports = std::make_shared<std::vector<observe::jetstream_snapshot_ptr>>();
  for (size_t node = 0; node < shape.jetstream_nodes; ++node) {
    simulated_server& server = *world.servers[node];
    server.process.spawn([&server, reports] {
      if (const auto one = server.streams.report({observe::jetstream_depth::consumers, "B"}))
        reports->push_back(*one);
    });
  }
  if (!world.run_until([&] { return reports->size() == shape.jetstream_nodes; }, world.time + 5s))
    return "a node gives no report";
  replica_texts streams;
  for (const observe::jetstream_snapshot_ptr& node : *reports)
    for (const observe::jetstream_account_snapshot& account : node->accounts)
      for (const observe::stream_snapshot& stream : account.streams)
        streams[stream.info.config.name].push_back(text_of(stream));
  return compare_texts(streams, shape.replicas);
}

nanos lag_of_files(const cluster_simulation& world) {
  const jetstream::deferral_limits& limits = world.hosts[0].sizes.deferral;
  const nanos delay = limits.write_delay(8);
  return delay + std::max(limits.max_time, delay + 1s) + 300ms + 2 * world.distance;
}

std::string compare_files(cluster_simulation& world, const jetstream_shape& shape) {
  replica_texts streams;
  for (size_t node = 0; node < shape.jetstream_nodes; ++node) {
    storage::test::faulty_file_system& disk = world.hosts[node].disk.files();
    disk.is_cached = true;
    const auto store = storage::store_directory::open(disk, "/store");
    if (!store) return store.error().context;
    for (const storage::stream_meta& stream : (*store)->streams()) {
      storage::store_options options;
      options.directory = (*store)->directory_of(stream.id);
      options.stream_id = stream.id;
      if (const auto& cold = world.hosts[node].sizes.cold.store) {
        options.pages = true;
        options.cache = std::make_shared<storage::page_cache>(1 << 20);
        options.cold = std::make_shared<storage::cold_access>(
            cold, std::make_shared<storage::range_cache>(1 << 20));
      }
      const result<std::string> text = text_of(disk, std::move(options));
      if (!text) return "a replica cannot be read: " + text.error().context;
      streams[stream.name].push_back(
          std::format("config {} {}", std::hash<std::string>{}(stream.config), *text));
    }
  }
  return compare_texts(streams, shape.replicas);
}

} // namespace troupe::test
