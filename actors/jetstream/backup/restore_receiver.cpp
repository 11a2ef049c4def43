#include "actors/jetstream/backup/restore_receiver.hpp"

#include <utility>

#include "actors/jetstream/backup/restore_limits.hpp"
#include "actors/observe/logger.hpp"
#include "protocol/jetstream/backup_requests.hpp"

namespace troupe::jetstream {
namespace {

class restore_receiver {
public:
  explicit restore_receiver(restore_job& job)
      : job_(job), limits_(job), restore_(job, limits_.rules()) {}

  result<void> run(blocking_bus& bus, bus_inbox& chunks) {
    // After a fault the remaining chunks are dropped: clients read the error in the last answer.
    result<void> state;
    while (true) {
      auto chunk = job_.of.receive(bus, chunks);
      if (!chunk) return state ? chunk.error() : state;
      if (chunk->reply.empty())
        return error{errc::malformed, "each chunk requires a reply subject"};
      if (chunk->body.empty()) {
        job_.reply = std::move(chunk->reply);
        return state ? finish() : state;
      }
      job_.bytes += chunk->body.size();
      if (state) state = restore_.add(chunk->body);
      job_.of.publish(std::move(chunk->reply), {}, {}, {});
    }
  }

private:
  result<void> finish() {
    if (auto ok = restore_.files().finish(); !ok) return ok;
    if (const std::uint64_t missing = restore_.files().missing_messages(); missing > 0)
      log::warn("The backup of stream {} lacks {} messages that the stream had when it began",
                job_.of.label(), missing);
    return {};
  }

  restore_job& job_;
  restore_limits limits_;
  packed_restore restore_;
};

} // namespace

void receive_restore(restore_job& job) {
  const transfer& of = job.of;
  log::info("Starting restore for stream {}", of.label());
  const std::string subject = of.new_subject("RESTORE");
  node_bus bus = of.open_bus();
  const node_bus::inbox_ptr chunks = bus.listen(subject);
  of.advise("STREAM.RESTORE_CREATE", "restore_create", [](json_writer&) {});
  of.front->respond(of.request, restore_response(subject));
  job.has_begun = true;
  const result<void> done = restore_receiver(job).run(bus, *chunks);
  if (!done && !job.failure)
    job.failure = make_api_error(api_errc::stream_restore, done.error().context);
}

} // namespace troupe::jetstream
