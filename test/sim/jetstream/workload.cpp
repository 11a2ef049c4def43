#include "test/sim/jetstream/workload.hpp"

#include <fmt/core.h>

#include <algorithm>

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
  role_count,
};

constexpr size_t most_passing_streams = 2, publish_attempts = 4;

} // namespace

workload::workload(cluster_simulation& world, unsigned replicas)
    : streams{{{.name = "log", .has_consumer = true},
               {.name = "keys", .most_per_subject = 1 + world.below(2)},
               {.name = "queue", .is_work_queue = true, .has_consumer = true}}},
      world_(world), replicas_(replicas), commons_{world} {
  for (stream_history& stream : streams)
    stream.has_one_replica = replicas == 1;
  for (size_t role = 0; role < role_count; ++role)
    clients_.emplace_back(commons_, role,
                          200ms + world.up_to(world.below(4) == 0 ? 2500ms : 500ms));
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
      // The window is longer than any run.
      const std::string more =
          fmt::format(R"(,"duplicate_window":{},"max_msgs_per_subject":{},"retention":"{}")",
                      nanos(24h).count(), stream.most_per_subject,
                      stream.is_work_queue ? "workqueue" : "limits");
      insist(client, "the creation of " + stream.name,
             [&] { return client.create_stream(stream.name, replicas_, more); });
      if (stream.has_consumer)
        insist(client, "the creation of the consumer of " + stream.name,
               [&] { return client.create_consumer(stream); });
    }
    is_set_up_ = true;
  });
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
  if (role == log_writer || role == other_log_writer || role == producer) {
    stream_history& stream = role == producer ? queue_ : log_;
    client.publish(stream, subject_in(stream), publish_attempts);
  } else if (role == key_writer || role == other_key_writer) {
    const std::string key = subject_in(keys_);
    if (const auto last = client.read_last(keys_, key)) client.compare_and_set(keys_, key, *last);
  } else if (role == log_consumer || role == worker || role == other_worker) {
    client.consume(role == log_consumer ? log_ : queue_, 1 + world_.below(3), true);
  } else if (role == janitor) {
    tend(client);
  } else if (world_.below(3) == 0) {
    client.read_info(streams.at(world_.below(streams.size())));
  } else {
    const bool was_removed = !log_.removals.empty() && world_.below(2) == 0;
    client.read(log_, was_removed ? log_.removals.back().last : known_sequence(log_) + 1);
  }
}

void workload::tend(jetstream_client& client) {
  const uint64_t sequence = known_sequence(log_), choice = world_.below(6);
  if (choice == 0) return create_or_delete(client);
  if (sequence == 0) return client.connection.sleep(5ms);
  if (choice == 1) client.purge(log_, 1 + world_.below(sequence));
  else client.delete_message(log_, sequence);
}

/// Each order is sent once: a repeated one could take effect after a later one.
void workload::create_or_delete(jetstream_client& client) {
  if (!passing_.empty() && passing_.back().must_exist && world_.below(4) != 0) {
    passing_stream& stream = passing_.back();
    stream.must_exist = false;
    stream.must_be_gone = client.delete_stream(stream.name);
    if (stream.must_be_gone) ++world_.paths[rare_path::stream_delete];
  } else if (passing_.size() < most_passing_streams) {
    passing_.push_back({"passing" + std::to_string(passing_.size())});
    passing_.back().must_exist = client.create_stream(passing_.back().name, replicas_, {});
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

void workload::read_back() {
  jetstream_client& client = clients_[janitor];
  client.connection.start([this, &client] {
    for (stream_history& stream : streams) {
      if (stream.has_consumer)
        insist(client, "the last ack in " + stream.name, [&] {
          client.consume(stream, 100, false);
          return client.is_consumed(stream);
        });
      insist(client, "a read of " + stream.name,
             [&] { return client.read_info(stream) && client.read_all(stream); });
    }
    for (const passing_stream& stream : passing_)
      insist(client, "the info of " + stream.name, [&] {
        const std::optional<bool> exists = client.has_stream(stream.name);
        if (exists && (*exists ? stream.must_be_gone : stream.must_exist))
          world_.fail("a confirmed creation or deletion was undone: stream " + stream.name);
        return exists.has_value();
      });
  });
}

} // namespace troupe::test
