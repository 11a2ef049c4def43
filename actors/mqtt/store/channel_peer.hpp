// A channel as its store knows it: how far its operations are applied, and the answers of this
// turn. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/mqtt/store/channel_clock.hpp"
#include "actors/mqtt/store/parcel.hpp"
#include "actors/mqtt/store/store_records.hpp"

namespace troupe::mqtt {

struct stored_session;

/// What a store needs of its surroundings.
class store_port {
public:
  /// Publishes once all that is staged has been committed.
  virtual void send(std::string_view subject, std::string_view headers, std::string_view body) = 0;
  /// Publishes a record of `$MQTT_rmsgs`. Its PubAck is for `store_core::on_will_answer`.
  virtual void retain(const message_parts& record, stream_seq will) = 0;
  /// Whether the limits of stream, account and disk let this record in.
  virtual bool has_room(std::string_view record) = 0;
  /// True only if that channel has ended for certain.
  virtual bool is_gone(channel_id) { return false; }
  /// The category is one of a few constants. The text names the latest case after "; last ".
  virtual void report(std::string_view category, std::string text) = 0;

protected:
  ~store_port() = default;
};

class channel_peer {
public:
  /// A channel that has so many bytes of answers unheard gets no deliveries.
  static constexpr uint64_t window_bytes = uint64_t{4} << 20;

  channel_peer(store_port& port, channel_id id, uint64_t life);

  channel_id id() const { return record.id; }
  bool is_greeted() const { return is_greeted_; }
  /// After a change of the leader, if it is alive.
  bool is_about_to_greet() const { return !is_greeted_ && silent_s < 2 && !is_lost; }
  uint64_t greeting() const { return greeting_; }
  /// Answers a hello. False: it repeats one that was answered.
  bool welcome(uint64_t greeting, uint32_t part_bytes, level_number level);
  /// Sends nothing more before the next hello.
  void drop_greeting();
  /// Takes the figures of a parcel with operations. Answers the first with the `dealing_terms`.
  void on_head(const parcel_head& head, int64_t now_ms);
  /// Forgets the refusals that the channel has heard.
  void confirm(uint64_t number);
  bool is_congested() const { return sent_bytes_ + batch_.view().size() > heard_ + window_bytes; }

  /// Does nothing unless it is greeted.
  void answer(const store_answer& what);
  /// Call it before each pair of message and delivery, which have to be in one batch.
  void begin_delivery();
  /// Its place among the messages of this batch, if it is there.
  std::optional<uint32_t> place_of(stream_seq seq) const;
  uint32_t add_message(stream_seq seq, const message_parts& message);
  void send_answers();
  /// Lets go of buffers.
  void rest();

  channel_record record;
  stream_seq stored_at{};
  std::unordered_map<member_id, stored_session*> members;
  std::vector<reader_number> waiting; // for its window
  parcel_joiner joiner;
  channel_clock clock;
  int64_t heard_ms = 0; // Unix time up to which its server is known to have lived
  uint32_t silent_s = 0;
  bool has_changed = false; // since `stored_at`, by an operation that must not be repeated
  bool is_lost = false;     // its members are being detached

private:
  static constexpr size_t batch_bytes = size_t{256} * 1024, remembered_messages = 512;
  struct sent_message {
    stream_seq seq{};
    uint64_t number = 0; // counted over all batches
  };

  void send(parcel_kind kind, uint64_t number, std::string_view body);

  store_port& port_;
  std::string subject_;
  uint64_t life_, greeting_ = 0;
  uint64_t batches_ = 0, sent_bytes_ = 0, heard_ = 0; // since the greeting
  uint64_t sent_before_trip_ = 0;                     // when the present round trip began
  uint64_t messages_ = 0, messages_before_batch_ = 0;
  field_writer batch_;
  std::unique_ptr<std::array<sent_message, remembered_messages>> sent_;
  uint32_t part_bytes_ = 0;
  bool is_greeted_ = false, has_spoken_ = false;
};

} // namespace troupe::mqtt
