// The packets of one connection that wait for a stream or the store, so that messages and
// acknowledgements keep their order. It outlives the connection until it is empty. Pure.
//
// A step is *written* to the streams that it needs, then *submitted* to the store and routed, and
// *finished* with its answer to the client. A retained message is thus routed only after its
// stream has it, or a new subscriber could miss both copies.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "actors/mqtt/channel/api_calls.hpp"
#include "actors/mqtt/channel/member_client.hpp"

namespace troupe::mqtt {

class account_channel;
class channel_member;

/// Which messages wait until the store has put wills in order.
enum class step_gate : uint8_t { none, stored, all };

class step_queue {
public:
  step_queue(account_channel& channel, channel_member& member)
      : channel_(channel), member_(member) {}
  ~step_queue() { clear(); }
  step_queue(const step_queue&) = delete;
  step_queue& operator=(const step_queue&) = delete;

  bool empty() const { return steps_.empty(); }
  /// No message waits to be routed, so the next one may go at once.
  bool is_clear() const {
    return submitted_ == steps_.size() && unrouted_ == 0 && gate != step_gate::all;
  }
  bool is_full() const;
  bool has_unrouted() const { return messages_ > 0; }
  bool defers_filters() const { return messages_ > 0 || deferred_ > 0; }
  bool awaits_outcomes() const;

  void publish(const queued_publish& what);
  /// An acknowledgement that needs nothing but its place in the order.
  void answer(packet_type type, packet_id id, reason code);
  void release(packet_id id);
  void change(filter_change what);
  void detach();
  /// The client leaves, and its session has to hear of its last changes.
  void take_deferred_filters();
  // Unless they are written already.
  void drop_will();
  void drop_retained();
  /// The patience with its writes begins now.
  void open_gate();

  /// Of its operations, in their order.
  void on_outcome(reason code);
  void on_group_copy(reason code);
  /// `ticket`: as in the reply subject of the write.
  void on_written(uint64_t ticket, const api_response& ack);
  void on_tick(nanos now);
  /// True: it waits for the channel or a stream, and wants ticks.
  bool advance();
  /// The store has forgotten the channel: only the messages stay that no client repeats.
  void start_over();
  /// Returns the number of messages that were never routed.
  size_t clear();

  step_gate gate = step_gate::none;

private:
  enum class step_kind : uint8_t { publish, answer, release, filters, detach };
  struct held_publish {
    std::string subject, reply, headers, body;
    std::string retained_headers; // empty: it is not retained
    packet_id once{};
    uint8_t open_writes = 0; // a bit for each stream
    bool is_copied = false, is_will = false;

    size_t bytes() const {
      return sizeof *this + subject.size() + reply.size() + headers.size() + body.size()
             + retained_headers.size();
    }
  };
  struct step {
    step_kind kind = step_kind::answer;
    packet_type answer = packet_type::reserved; // none
    packet_id id{};
    uint8_t qos = 0;
    reason code = reason::success;
    uint32_t open_operations = 0;
    std::unique_ptr<held_publish> message{};
    std::unique_ptr<filter_change> change{};
  };

  void push(step next);
  bool may_write(const step& one) const;
  void write(size_t place);
  /// False: it has to wait.
  bool submit(size_t place);
  bool submit_publish(size_t place);
  void mark_live_groups(held_publish& message);
  void take_filters(filter_change& change);
  bool submit_filters(step& one);
  /// True: the step waits for that.
  bool stores_for_left_groups(step& one);
  void restart_patience();
  void finish(size_t place);
  void count(size_t bytes);
  void uncount(size_t bytes);
  std::unique_ptr<held_publish> take_message(step& one);
  void route(const held_publish& message, uint8_t qos);
  void refuse_write(step& one, reason code, std::string why);

  account_channel& channel_;
  channel_member& member_;
  std::vector<step> steps_;
  uint64_t passed_ = 0; // the steps that have left the queue
  nanos progress_at_{};
  // So many steps have come that far.
  uint32_t written_ = 0, submitted_ = 0, answered_ = 0;
  uint32_t unrouted_ = 0; // among the submitted ones
  uint32_t held_bytes_ = 0, messages_ = 0, deferred_ = 0;
  uint8_t round_ = 0, repeats_ = 0; // of writes; without progress
  bool is_overdue_ = false;         // its writes have had no answer for the channel's patience
  bool is_advancing_ = false, awaits_group_copy_ = false;
};

} // namespace troupe::mqtt
