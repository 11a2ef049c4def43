// Moves a session that nats-server has stored into the session store, when its client connects:
// its subscriptions, the messages that its consumers still have, and both sides of QoS 2.
//
// nats-server's state is deleted last, so a move that is cut off is made again: it may repeat a
// message, and loses none. Pure, over the JetStream API. Its requests keep it alive.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/mqtt/channel/api_calls.hpp"
#include "actors/mqtt/channel/member_client.hpp"

namespace troupe::mqtt {

/// The session that takes it over.
class move_target {
public:
  virtual void add_filter(const stored_filter& filter) = 0;
  virtual void add_message(const message_parts& message, uint8_t qos) = 0;
  /// nats-server has received it with QoS 2, and would route it at its release.
  virtual void add_unreleased(const message_parts& message, packet_id id) = 0;
  /// Calls `then` once all of that is committed, or the store has refused a part.
  virtual void once_committed(std::function<void(bool is_whole)> then) = 0;
  /// The last call. `code` is `success` also if there was nothing to move.
  virtual void on_moved(attach_outcome what) = 0;

protected:
  ~move_target() = default;
};

class go_session_move : public std::enable_shared_from_this<go_session_move> {
public:
  /// Without `resumes` the session is only deleted.
  go_session_move(channel_port& port, api_calls& api, move_target& target, std::string client_id,
                  bool resumes)
      : port_(port), api_(api), target_(&target), client_id_(std::move(client_id)),
        resumes_(resumes) {}

  void start(std::string_view domain);
  /// The target is gone.
  void abandon() { target_ = nullptr; }
  /// Counts the messages that it has moved.
  uint64_t progress() const { return moved_messages_; }

private:
  struct go_message {
    uint64_t seq = 0;
    int64_t time = 0;
    std::string subject, headers, body;
  };
  struct go_consumer {
    std::string name, filter;
    uint8_t qos = 0; // 0: it has no messages to move
    bool hides_dollar = false;
    uint64_t next_seq = 0;
    int64_t created = 0;
    std::optional<go_message> next{};
  };
  using message_handler = std::function<void(std::optional<go_message>)>;

  /// `then` gets answers that are no error, or that one.
  void call(const api_query& query, api_errc allowed, api_calls::handler then);
  void fetch(const api_query& query, message_handler then);
  void fetch_next(std::string_view stream, std::string_view filter, uint64_t from,
                  message_handler then);
  void after_commit(std::function<void()> then);

  void on_record(const std::optional<go_message>& record);
  void read_record(const json_value& record);
  void ask_consumer(size_t place);
  void copy_messages();
  void copy_unreleased(uint64_t from);
  void find_releases(uint64_t from);
  void finish(attach_outcome what);
  void fail(const std::string& why);
  void delete_old(size_t place);
  std::string unreleased_filter() const;

  channel_port& port_;
  api_calls& api_;
  move_target* target_;
  std::string client_id_, hash_;
  bool resumes_;
  uint64_t record_seq_ = 0, last_seq_ = 0, moved_messages_ = 0;
  std::vector<go_consumer> consumers_;
  attach_outcome moved_;
  bool has_release_consumer_ = false;
};

} // namespace troupe::mqtt
