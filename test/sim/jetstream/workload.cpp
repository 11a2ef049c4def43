#include "test/sim/jetstream/workload.hpp"

#include <algorithm>
#include <format>

#include "test/sim/jetstream/regions.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

enum client_role : uint8_t {
  log_writer,
  other_log_writer,
  key_writer,
  other_key_writer,
  producer,
  log_consumer,
  worker,
  other_worker,
  reader,
  janitor,
  catalog_writer,
  catalog_reader,
  stream_operator,
  system_operator,
  role_count,
};

constexpr size_t publish_attempts = 4;
/// Leaves room for the calls under way and for the last one.
constexpr size_t most_catalog_steps = catalog_history::most_steps - 8;

std::string placement_in(cluster_simulation& world, const jetstream_shape& shape) {
  if (shape.regions == 1) return {};
  return R"(,"placement":{"cluster":")" + region_name(world.below(shape.regions)) + R"("})";
}

} // namespace

workload::workload(cluster_simulation& world, const jetstream_shape& shape)
    : streams{{{.name = "log", .has_consumer = true},
               {.name = "keys", .most_per_subject = 1 + world.below(2)},
               {.name = "queue", .is_work_queue = true, .has_consumer = true}}},
      world_(world), shape_(shape),
      storage_(std::format(R"(,"num_replicas":{},"storage":"{}")", shape.replicas,
                           shape.is_in_memory ? "memory" : "file")
               + placement_in(world, shape)),
      commons_{world} {
  for (stream_history& stream : streams)
    stream.has_one_replica = shape.replicas == 1 || shape.changes == member_changes::through_one;
  for (size_t role = 0; role < role_count; ++role)
    clients_.emplace_back(commons_, role,
                          200ms + 20 * world.distance
                              + world.up_to(world.below(4) == 0 ? 2500ms : 500ms),
                          role == system_operator);
}

bool workload::is_idle() const {
  return std::ranges::none_of(clients_, [](const auto& one) { return one.connection.is_busy(); });
}

void workload::insist(jetstream_client& client, const std::string& what,
                      const std::function<bool()>& step) {
  while (!gives_up_ && !step()) {
    awaited_ = what;
    client.connection.sleep(100ms);
  }
}

void workload::set_up() {
  jetstream_client& client = clients_[janitor];
  client.connection.start([this, &client] {
    for (const stream_history& stream : streams) {
      // The window is longer than any run, unless it would keep the messages local.
      const std::string more = std::format(
          R"(,"duplicate_window":{},"max_msgs_per_subject":{},"retention":"{}","allow_direct":true)",
          nanos(is_cold(stream) ? 100ms : 24h).count(), stream.most_per_subject,
          stream.is_work_queue ? "workqueue" : "limits");
      std::string storage = storage_;
      if (shape_.changes == member_changes::through_one && world_.below(2) == 0)
        storage.at(storage.find(':') + 1) = '1';
      if (shape_.has_options && &stream == &keys_)
        storage += R"(,"metadata":{"troupe.linearizable":"true"})";
      if (shape_.lazy != lazy_streams::none) storage += R"(,"metadata":{"troupe.sync":"lazy"})";
      if (is_cold(stream))
        storage += std::format(R"(,"metadata":{{"troupe.cold_after":"{}ms"}})",
                               100 << 2 * world_.below(3));
      if (&stream == &log_) log_config_ = storage + more;
      insist(client, "the creation of " + stream.name,
             [&] { return client.create_stream(stream.name, storage + more); });
      if (stream.has_consumer)
        insist(client, "the creation of the consumer of " + stream.name,
               [&] { return client.create_consumer(stream); });
    }
    if (shape_.has_options) set_up_jobs(client);
    is_set_up_ = true;
  });
}

void workload::set_up_jobs(jetstream_client& client) {
  const std::string common =
      storage_ + std::format(R"(,"duplicate_window":{})", nanos(24h).count());
  insist(client, "the creation of the jobs", [&] {
    return client.create_stream("jobs", common + R"(,"retention":"workqueue")")
           && client.create_stream("dead", common)
           && client.create_consumer(
               jobs.queue, R"(,"max_deliver":3,"backoff":[300000000,100000000],"metadata":{)"
                           R"("troupe.dead_letter":"dead.jobs","troupe.order_by":"2",)"
                           R"("troupe.nak_backoff":"true"})");
  });
}

void workload::operate_on_jobs(jetstream_client& client) {
  if (world_.below(2) == 0) return client.work_on(jobs, 1 + world_.below(4));
  for (uint64_t count = 1 + world_.below(3); count > 0; --count)
    client.publish(jobs.queue, subject_in(jobs.queue), publish_attempts);
}

void workload::read_jobs_back(jetstream_client& client) {
  // The back-offs of one key add up, and would alone exceed the time for progress.
  const nanos last_retry = world_.time + 3s;
  insist(client, "the end of the jobs", [&] {
    for (int pulls = 0; pulls < 8; ++pulls)
      client.work_on(jobs, 4, world_.time > last_retry);
    return client.is_consumed(jobs.queue) && client.read_all(jobs.queue)
           && jobs.queue.remaining.empty();
  });
  insist(client, "a read of the dead letters", [&] { return client.read_all(jobs.dead); });
}

// -- under faults ---------------------------------------------------------------------------------

void workload::burst() {
  for (size_t role = 0; role < role_count && is_set_up_; ++role) {
    jetstream_client& client = clients_[role];
    if (client.connection.is_busy() || world_.below(4) == 0) continue;
    client.connection.start([this, &client, role] {
      for (uint64_t count = 1 + world_.below(3); count > 0; --count)
        operate(client, role);
    });
  }
}

void workload::read_through(size_t node) {
  jetstream_client& client = clients_[stream_operator];
  if (!is_set_up_ || client.connection.is_busy()) return;
  client.connection.start([this, &client, node] {
    client.connection.stick_to((node + 1) % shape_.nodes);
    for (stream_history& stream : streams)
      client.publish(stream, stream.name + ".probe", 1);
    client.connection.stick_to(node);
    if (shape_.has_options) client.read_last_directly(keys_, "keys.probe");
    for (stream_history& stream : streams)
      client.read_info(stream);
    client.connection.stick_to(std::nullopt);
  });
}

std::string workload::subject_in(const stream_history& stream) {
  return stream.name + (world_.below(3) == 0 ? ".a" : ".b");
}

/// Mostly a recent one; 0 if there is none.
uint64_t workload::known_sequence(const stream_history& stream) {
  const size_t count = stream.sightings.size();
  if (count == 0) return 0;
  return stream.sightings[count - 1 - world_.below(1 + world_.below(count))].sequence;
}

void workload::operate(jetstream_client& client, size_t role) {
  if (shape_.has_options && role >= producer && role <= other_worker) {
    operate_on_jobs(client);
  } else if (role == other_log_writer && world_.below(2) == 0) {
    client.publish_run(log_, subject_in(log_), 2 + world_.below(6), world_.up_to(40ms));
  } else if (role == log_writer || role == other_log_writer || role == producer) {
    stream_history& stream = role == producer ? queue_ : log_;
    client.publish(stream, subject_in(stream), is_cold(stream) ? 1 : publish_attempts);
    if (is_cold(stream)) client.publish_run(stream, subject_in(stream), 1 + world_.below(12), 2ms);
    else if (world_.below(4) == 0) client.repeat_publish(stream);
  } else if (role == key_writer || role == other_key_writer) {
    const std::string key = subject_in(keys_);
    const auto last =
        shape_.has_options ? client.read_last_directly(keys_, key) : client.read_last(keys_, key);
    if (last) client.compare_and_set(keys_, key, *last);
  } else if (role == log_consumer || role == worker || role == other_worker) {
    client.consume(role == log_consumer ? log_ : queue_, 1 + world_.below(3), true);
  } else if (role == janitor) {
    tend(client);
  } else if (role == catalog_writer || role == catalog_reader) {
    if (passing.steps.size() >= most_catalog_steps || world_.below(2) == 0) return;
    if (role == catalog_writer) change_catalog(client);
    else client.look_up(passing, false);
  } else if (role == stream_operator || role == system_operator) {
    step_down(client, role);
  } else if (world_.below(4) == 0) {
    client.read_directly(log_, known_sequence(log_) + world_.below(3));
  } else if (world_.below(3) == 0) {
    client.read_info(streams.at(world_.below(streams.size())));
  } else {
    const bool was_removed = !log_.removals.empty() && world_.below(2) == 0;
    client.read(log_, was_removed ? log_.removals.back().last : known_sequence(log_) + 1);
  }
}

void workload::tend(jetstream_client& client) {
  const uint64_t sequence = known_sequence(log_), choice = world_.below(5);
  if (sequence == 0) return client.connection.sleep(5ms);
  if (choice == 1) client.purge(log_, 1 + world_.below(sequence));
  else if (choice > 2 && shape_.toggles_paging)
    client.update_stream(log_.name,
                         log_config_ + (choice == 3 ? R"(,"allow_rollup_hdrs":true)" : ""));
  else client.delete_message(log_, sequence);
}

void workload::change_catalog(jetstream_client& client) {
  using enum catalog_history::action;
  const bool is_sensible = world_.below(8) != 0;
  const auto what = may_exist_ != is_sensible ? create : world_.below(2) == 0 ? update : remove;
  const bool is_confirmed = client.order(passing, what, storage_);
  if (what != update) may_exist_ = what == create;
  if (!is_confirmed) return;
  if (what == update) ++world_.paths[rare_path::stream_update];
  if (what == remove) ++world_.paths[rare_path::stream_delete];
  if (what == create && was_deleted_) ++world_.paths[rare_path::stream_created_again];
  was_deleted_ = was_deleted_ || what == remove;
  client.connection.reconnect();
  if (world_.below(2) == 0) {
    client.look_up(passing, false);
  } else {
    // Nodes that have missed a deletion still serve the old stream, beside its successor.
    const size_t answers =
        shape_.replicas < shape_.jetstream_nodes || shape_.changes != member_changes::none
            ? shape_.jetstream_nodes
            : 1;
    client.connection.send(passing.name + ".a", "passing", {}, answers);
    client.connection.receive();
  }
}

void workload::step_down(jetstream_client& client, size_t role) {
  if (shape_.jetstream_nodes == 1 || world_.below(6) != 0) return;
  client.connection.sleep(world_.up_to(20ms));
  if (role == system_operator) {
    if (client.step_down_meta_leader()) ++world_.paths[rare_path::meta_step_down];
  } else if (client.step_down(streams.at(world_.below(streams.size())))) {
    ++world_.paths[rare_path::step_down];
  }
}

// -- after the faults -----------------------------------------------------------------------------

void workload::probe() {
  for (size_t node = 0; node < std::min(world_.servers.size(), clients_.size()); ++node) {
    jetstream_client& client = clients_[node];
    client.connection.start([this, &client, node] {
      client.connection.stick_to(node);
      for (stream_history& stream : streams)
        insist(client, "a write to " + stream.name + " through " + host_of_node(node),
               [&] { return client.publish(stream, stream.name + ".probe", 1); });
    });
  }
}

void workload::find_consumers() {
  jetstream_client& client = clients_[janitor];
  client.connection.start([this, &client] {
    for (const stream_history& stream : streams)
      if (stream.has_consumer)
        insist(client, "the consumer of " + stream.name,
               [&] { return client.is_consumed(stream); });
  });
}

void workload::read_back() {
  jetstream_client& client = clients_[janitor];
  client.connection.start([this, &client] {
    for (stream_history& stream : streams) {
      for (int left = is_cold(stream) ? 0 : 10; left > 0; --left)
        client.repeat_publish(stream);
      if (stream.has_consumer)
        insist(client, "the last ack in " + stream.name, [&] {
          if (shape_.has_leaf_region) client.connection.reconnect(); // pulls stay on their side
          client.consume(stream, 100, false);
          return client.is_consumed(stream);
        });
      insist(client, "a read of " + stream.name,
             [&] { return client.read_info(stream) && client.read_all(stream); });
    }
    if (shape_.has_options) read_jobs_back(client);
    insist(client, "the info of " + passing.name, [&] { return client.look_up(passing, true); });
  });
}

} // namespace troupe::test
