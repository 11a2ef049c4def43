// JetStream's API as client libraries speak it. Each call waits for its answer or a timeout, and
// records both in the stream's history. Calls belong to the program of `connection`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/json/reader.hpp"
#include "test/sim/jetstream/catalog_checker.hpp"
#include "test/sim/jetstream/history.hpp"
#include "test/sim/jetstream/job_checker.hpp"
#include "test/sim/jetstream/simulated_connection.hpp"

namespace troupe::test {

/// Shared by the clients of one run.
struct client_commons {
  cluster_simulation& world;
  moment clock = 0;
  uint64_t writes = 0;
  json_reader reader{};
};

class jetstream_client {
public:
  jetstream_client(client_commons& commons, size_t number, nanos timeout, bool is_system);

  /// All that return a bool: true if the server has confirmed it.
  /// `more`: further members of the configuration, each with a comma in front.
  bool create_stream(const std::string& name, const std::string& more);
  bool update_stream(const std::string& name, const std::string& more);
  /// Creates, updates or removes it. Each order is sent once, and has a label of its own.
  bool order(catalog_history& stream, catalog_history::action what, const std::string& more);
  /// `is_settled`: the leader of a deleted stream has had the time to end.
  bool look_up(catalog_history& stream, bool is_settled);
  bool step_down(const stream_history& stream);
  /// For the system account.
  bool step_down_meta_leader();
  /// The stream's one durable pull consumer.
  bool create_consumer(const stream_history& stream, const std::string& more = {});

  /// A new message with a Nats-Msg-Id, repeated until it is acknowledged.
  bool publish(stream_history& stream, const std::string& subject, size_t attempts);
  /// Sends a message of `publish` again that any client has seen, however long ago.
  void repeat_publish(stream_history& stream);
  /// New messages without ids, one after the other without waiting for their PubAcks.
  void publish_run(stream_history& stream, const std::string& subject, size_t count,
                   nanos longest_pause);
  void compare_and_set(stream_history& stream, const std::string& subject, uint64_t expected);

  /// The sequence; 0 if the subject has no message.
  std::optional<uint64_t> read_last(stream_history& stream, const std::string& subject);
  /// The same by a direct get, which has to be linearizable.
  std::optional<uint64_t> read_last_directly(stream_history& stream, const std::string& subject);
  void read(stream_history& stream, uint64_t sequence);
  /// It may be stale, so only a message that it finds is recorded.
  void read_directly(stream_history& stream, uint64_t sequence);
  bool read_info(stream_history& stream);
  /// Fills `stream.remaining`.
  bool read_all(stream_history& stream);

  /// Removes the messages up to and including this one.
  void purge(stream_history& stream, uint64_t last);
  void delete_message(stream_history& stream, uint64_t sequence);

  /// Pulls a batch and acknowledges it with double acks; `may_drop`: not each message.
  void consume(stream_history& stream, size_t batch, bool may_drop);
  /// Pulls a batch; acknowledges, terminates or refuses each job, or drops it.
  void work_on(job_history& jobs, size_t batch, bool ends_each = false);
  /// The consumer has nothing pending and awaits no ack.
  bool is_consumed(const stream_history& stream);

  simulated_connection connection;

private:
  /// Valid until the next call of any client.
  struct api_response {
    bool is_ok() const { return span.ended != not_yet && error == 0; }
    uint64_t number(std::string_view pointer) const;
    std::string text(std::string_view pointer) const;

    call_span span;
    uint64_t error = 0;
    simdjson::dom::element json{};
  };

  api_response call(const std::string& subject, const std::string& body,
                    const std::string& headers = {});
  /// For a stream, or its consumer, whose creation was confirmed.
  api_response call_on(const stream_history& stream, const std::string& what,
                       const std::string& body, const std::string& suffix = {});
  api_response get(stream_history& stream, const std::string& body);
  std::string add_write(stream_history& stream, const std::string& subject);
  api_response send_write(stream_history& stream, const std::string& body,
                          const std::string& header);
  bool remove(stream_history& stream, uint64_t first, uint64_t last, const std::string& what,
              const std::string& body);
  void acknowledge(stream_history& stream, uint64_t sequence, const std::string& subject);

  client_commons& commons_;
  cluster_simulation& world_;
};

} // namespace troupe::test
