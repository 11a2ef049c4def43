// Works off the API requests and the direct gets that wait at a stream, in their order and a slice
// per turn. Part of the stream's actor.
#pragma once

#include <deque>
#include <string_view>

#include "actors/jetstream/commit/commit_core.hpp"
#include "actors/jetstream/consumer/consumer_set.hpp"
#include "actors/jetstream/requests/request_queue.hpp"
#include "actors/jetstream/stream/stream_bus.hpp"
#include "actors/jetstream/stream/stream_spawn.hpp"

namespace troupe::jetstream {

class request_server final : public api_target, private answer_sink {
public:
  request_server(stream_setup& setup, stream_bus& bus, stream_turns& turns)
      : setup_(setup), bus_(bus), turns_(turns) {}

  // In the middle of a match.
  bool take_api_request(const api_request_ptr& request) override;
  void take_direct_get(const routing::message& m);

  request_step serve_some(stream_core& core, consumer_set& consumers, commit_core& commits,
                          std::int64_t now);
  /// The stream cannot work.
  void refuse_all(const api_error& why);
  /// The stream ends: the manager answers instead.
  void give_back_all();

private:
  request_step serve_first(stream_core& core, consumer_set& consumers, std::int64_t now);
  void answer(std::string_view headers, std::string_view body, stream_seq depends_on) override;
  void pop();

  stream_setup& setup_;
  stream_bus& bus_;
  stream_turns& turns_;
  request_queue requests_;
  std::deque<api_request_ptr> origins_; // one for each request; nullptr for a direct get
  std::size_t waiting_bytes_ = 0;
  commit_core* commits_ = nullptr; // during serve_some()
};

} // namespace troupe::jetstream
