// Follows one origin of a stream, as its mirror or as one of its sources: asks for a consumer
// there, copies what it delivers, and asks again after a gap or a refusal.
//
// Ten silent seconds may also be a large message on a slow line. The source then sends a probe,
// whose answer queues behind the deliveries, and gives the consumer up only if it comes first.
//
// Flow control is answered after the commit, so a work queue gives up a message only when its copy
// is safe.
//
// A mirror keeps its origin's sequences. If the origin was created anew, the mirror asks for what
// that has stored since the mirror's last message, and stops at one whose sequence it has used.
//
// Pure; times are steady ones (see stream_clock.hpp).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jetstream/stream/stream_intake.hpp"
#include "actors/jetstream/stream/stream_port.hpp"
#include "actors/jetstream/stream/subject_formats.hpp"
#include "protocol/jetstream/ack_subject.hpp"
#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/source_header.hpp"
#include "protocol/nuid.hpp"
#include "protocol/subject/transform.hpp"

namespace troupe::jetstream {

/// The stream, as its sources see it.
struct source_host {
  stream_core& stream;
  stream_port& port;
  std::string account, domain;
  subject_formats_ptr formats = std::make_shared<subject_formats>();
  nuid ids{};
  std::optional<stream_seq> wanted_read{}; // a copy was put off until this message is in memory
  std::map<std::string, std::size_t> sources_by_origin{};
};

class source_core {
public:
  source_core(source_host& host, stream_source config, bool is_mirror);

  const stream_source& config() const { return config_; }
  /// The last message that it has copied or passed.
  const source_position& position() const { return at_; }
  void resume_at(const source_position& at);
  /// While it has no position, it leaves out the origin's messages before this wall time. 0: none.
  std::int64_t start_time() const { return start_time_; }
  void set_start_time(std::int64_t time) { start_time_ = time; }
  /// The sequence in this stream of the last message that it has stored.
  stream_seq newest_copy() const { return newest_copy_; }
  /// Where it expects the API's answer or the deliveries; empty between two attempts.
  const std::string& inbox() const { return inbox_; }
  /// Where it expects the answer to a probe; empty while none is under way.
  const std::string& probe_inbox() const { return probe_inbox_; }
  /// It has been near the end of its origin.
  bool has_caught_up() const { return caught_up_; }
  stream_source_info info(std::int64_t now) const;

  /// `m` came to the inbox, with the subject that it has in the origin. `out` is published after
  /// the commit. If this sets the host's `wanted_read`, the caller has to repeat the message.
  void on_message(const published_message& m, std::int64_t now, held_answers& out);
  /// Any answer, also "no responders", came to `probe_inbox`.
  void on_probe_answered(std::int64_t now) { retry(error_, now); }
  std::int64_t next_deadline() const { return deadline_; }
  void on_time(std::int64_t now);
  /// It ends for good: a work queue must not keep messages for it.
  void end() { delete_consumer(consumer_name()); }
  /// The name of its consumer depends on whether another source has the same origin.
  void on_siblings_changed();

private:
  /// `halted`, for good: an earlier version stored a configuration that makes no valid request.
  enum class phase : std::uint8_t { pausing, asking, copying, halted };

  std::string api_subject(const std::string& call) const;
  /// For a request about this consumer of the origin.
  std::string new_reply_subject(const std::string& consumer);
  bool has_siblings() const;
  std::string stable_name() const;
  /// Made at its first use, since a stream may begin thousands of sources at once.
  const std::string& consumer_name();
  void choose_start(consumer_config& c) const;
  consumer_config wanted_consumer();
  void delete_consumer(const std::string& name);
  void ask(std::int64_t now);
  void probe();
  void on_answer(const published_message& m, std::int64_t now);
  void on_identity(std::string_view identity);
  /// A mirror cannot take this message of a new origin.
  bool collides(const ack_subject& about) const;
  void on_collision(const ack_subject& about, std::int64_t now);
  void on_refusal(api_error why, std::int64_t now);
  void on_status(const published_message& m, std::int64_t now, held_answers& out);
  void on_heartbeat(std::string_view stalled_on);
  void on_delivery(const published_message& m, const ack_subject& about, std::int64_t now,
                   held_answers& out);
  publish_result copy(const published_message& m, const ack_subject& about, std::int64_t wall,
                      held_answers& out);
  api_error setup_error(std::string_view why) const;
  void retry(std::optional<api_error> why, std::int64_t now);

  source_host& host_;
  stream_source config_;
  bool is_mirror_;
  std::vector<subject_transform> transforms_;
  source_position at_;
  std::int64_t start_time_ = 0;
  stream_seq newest_copy_{};
  /// Of a mirror's new origin, until its first message is copied; empty while it is not known.
  std::optional<std::string> new_identity_;
  bool has_collided_ = false;
  bool is_named_by_key_;
  std::string consumer_name_, former_name_;

  phase phase_ = phase::pausing;
  std::int64_t deadline_ = 0, last_heard_ = 0;
  std::chrono::nanoseconds patience_{}; // with a silent consumer
  std::string inbox_, deliver_subject_, probe_inbox_;
  notice request_; // the last one for a consumer
  std::uint64_t deliveries_ = 0, last_delivered_ = 0, lag_ = 0;
  unsigned failures_ = 0;
  std::string stalled_on_; // the request of flow control that the last heartbeats have named
  unsigned stalled_beats_ = 0;
  bool origin_is_old_ = false; // it does not know `sourcing`, which came with nats-server 2.14
  bool caught_up_ = false;
  std::optional<api_error> error_;
};

} // namespace troupe::jetstream
