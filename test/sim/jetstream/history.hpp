// All that the clients of one run have asked of one stream, and what they were told.
//
// Moments are numbers of one counter for all clients, so they give the order in real time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::test {

using moment = uint64_t;
inline constexpr moment not_yet = UINT64_MAX;

/// From a request to its answer.
struct call_span {
  moment began = 0, ended = not_yet;
};

struct stream_history {
  /// All attempts to publish one message. Its body is its key in `writes`, and its Nats-Msg-Id.
  struct write {
    std::string subject;
    moment began = 0;
    std::optional<uint64_t> expected{}; // a compare-and-set, which is sent once
    bool has_id = false;
    bool was_answered = false;
    bool has_failed_compare = false;
    /// Not 0: it was sent once and without an id, on the same connection as the others of this run.
    moment run = 0;
  };
  /// A PubAck, a read or a delivery has shown a message.
  struct sighting {
    uint64_t sequence = 0;
    std::string subject, body;
    moment at = 0;
  };
  /// A stream's info, a read by subject or a failed compare-and-set has named the last sequence.
  struct last_read {
    std::string subject; // empty: of the stream
    uint64_t sequence = 0;
    call_span span;
  };
  struct sequence_read {
    uint64_t sequence = 0;
    bool was_found = false;
    call_span span;
  };
  /// A purge or a delete. It has ended if it was confirmed; otherwise it may take effect any time.
  struct removal {
    uint64_t first = 0, last = 0;
    call_span span;
  };
  /// A delivery with the span of its pull request, or an ack, which has ended if it was confirmed.
  struct consumer_step {
    uint64_t sequence = 0;
    call_span span;
  };
  /// The stream in a backup that has succeeded.
  struct copy {
    struct message {
      std::string subject, body;
      bool operator==(const message&) const = default;
    };
    call_span span;
    uint64_t consumers = 0;
    std::map<uint64_t, message> messages{};
  };

  std::string name;
  uint64_t most_per_subject = 0; // 0: any number
  bool is_work_queue = false;    // acks remove messages
  bool has_consumer = false;
  /// With one replica a crash may undo an unconfirmed removal after a get has said "not found", or
  /// after the consumer's log has recorded the purge or the ack.
  bool has_one_replica = false;

  std::map<std::string, write> writes{};
  std::vector<sighting> sightings{};
  std::vector<last_read> last_reads{};
  std::vector<sequence_read> sequence_reads{};
  std::vector<removal> removals{};
  std::vector<consumer_step> deliveries{}, acks{};
  std::vector<copy> backups{};
  /// The subjects of the messages that are there at the end, when the consumer has nothing pending.
  std::map<uint64_t, std::string> remaining{};
};

} // namespace troupe::test
