#include "actors/jetstream/backup/restore_receiver.hpp"

#include <deque>
#include <utility>
#include <vector>

#include "actors/observe/logger.hpp"
#include "protocol/compress/s2.hpp"
#include "protocol/jetstream/backup_requests.hpp"
#include "protocol/jetstream/consumer_rules.hpp"
#include "storage/backup/stream_restore.hpp"

namespace troupe::jetstream {
namespace {

class restore_receiver {
public:
  explicit restore_receiver(restore_job& job)
      : job_(job),
        restore_(*job.place.files, job.place.store,
                 {static_cast<std::uint64_t>(job.max_payload), job.of.start,
                  [this](std::uint64_t bytes) { return reserve(bytes); },
                  [this](storage::stored_consumer& consumer) { return admit(consumer); }}) {}

  result<void> run(transfer_channel& channel) {
    // After a fault the remaining chunks are dropped: clients read the error in the last answer.
    result<void> state;
    while (true) {
      auto chunk = channel.receive();
      if (!chunk) return state ? chunk.error() : state;
      if (chunk->reply.empty())
        return error{errc::malformed, "each chunk requires a reply subject"};
      if (chunk->body.empty()) {
        job_.reply = std::move(chunk->reply);
        return state ? finish() : state;
      }
      job_.bytes += chunk->body.size();
      if (state) state = unpack(chunk->body);
      job_.of.publish(std::move(chunk->reply), {}, {}, {});
    }
  }

private:
  result<void> finish() {
    if (auto ok = restore_.finish(); !ok) return ok;
    if (const std::uint64_t missing = restore_.missing_messages(); missing > 0)
      log::warn("The backup of stream {} lacks {} messages that the stream had when it began",
                job_.of.label(), missing);
    return {};
  }

  result<void> unpack(std::string_view packed) {
    while (true) {
      const auto plain = s2_.next();
      if (!plain) return plain.error();
      if (*job_.of.stopping) return error{errc::unavailable, "JetStream is stopping"};
      if (!plain->empty()) {
        if (auto ok = restore_.add(*plain); !ok) return ok;
        continue;
      }
      if (packed.empty()) return {};
      const std::span<char> room = s2_.room();
      const std::size_t taken = packed.copy(room.data(), room.size());
      s2_.add(taken);
      packed.remove_prefix(taken);
    }
  }

  result<void> reserve(std::uint64_t bytes) {
    const auto wanted = static_cast<std::int64_t>(bytes);
    if (job_.usage->server_has_room() && job_.usage->account_has_room(wanted - reserved_)) {
      reserved_ = wanted;
      job_.usage->set(reserved_);
      return {};
    }
    job_.failure = make_api_error(job_.config.storage == storage_type::memory
                                      ? api_errc::memory_resources_exceeded
                                      : api_errc::storage_resources_exceeded);
    return error{errc::limit_exceeded, job_.failure->description};
  }

  result<void> admit(storage::stored_consumer& consumer) {
    auto config = read_consumer_config(consumer.config);
    if (!config) return config.error();
    config->name = consumer.name;
    if (!config->durable_name.empty()) config->durable_name = consumer.name;
    // The stream of a cluster is restored with fewer replicas; its consumers follow.
    if (config->num_replicas > job_.config.num_replicas) config->num_replicas = 0;
    consumer_rules_context context;
    context.account = job_.limits.account;
    context.server = job_.limits.server;
    if (context.account.max_consumers <= 0 && job_.config.max_consumers <= 0)
      context.account.max_consumers = job_.limits.default_max_consumers;
    auto why = check_consumer_config(*config, job_.config, context);
    if (!why)
      why = check_new_consumer(*config, consumer_action::create, job_.config, others_, context);
    if (why) return error{errc::malformed, to_text(*why)};
    consumer.config = to_json(*config);
    const consumer_config& kept = configs_.emplace_back(std::move(*config));
    others_.push_back({kept.name, &kept});
    return {};
  }

  restore_job& job_;
  s2_reader s2_;
  storage::stream_restore restore_;
  std::int64_t reserved_ = 0;
  std::deque<consumer_config> configs_;
  std::vector<consumer_beside> others_; // refer to configs_
};

} // namespace

void receive_restore(restore_job& job) {
  const transfer& of = job.of;
  log::info("Starting restore for stream {}", of.label());
  const std::string subject = "$JS.SNAPSHOT.RESTORE." + of.stream + '.' + nuid().next();
  transfer_channel channel(of, subject);
  of.advise("STREAM.RESTORE_CREATE", "restore_create", [](json_writer&) {});
  of.front->respond(of.request, restore_response(subject));
  const result<void> done = restore_receiver(job).run(channel);
  if (!done && !job.failure)
    job.failure = make_api_error(api_errc::stream_restore, done.error().context);
}

} // namespace troupe::jetstream
