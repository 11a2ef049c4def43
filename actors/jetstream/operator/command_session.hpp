// The server's side of one command: it turns the command's frames into calls and messages of any
// account, and their answers into frames.
//
// | the command sends        | its way                                                        |
// |--------------------------|----------------------------------------------------------------|
// | a call of the API        | straight into the gate; the answer comes to a private subject  |
// | a chunk or a chunk's ack | the private subject that the transfer has named                |
// | any other message        | it is published, and only such a one can get a public answer   |
//
// Thread: one, which may wait.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/api/api_front.hpp"
#include "actors/jetstream/operator/bus_socket.hpp"

namespace troupe::jetstream {

class command_session {
public:
  struct parts {
    std::shared_ptr<api_front> front;
    std::function<client_id()> next_id;
    /// nullptr: it is not known, or not yet.
    std::function<routing::account_ptr(const std::string&)> find_account;
  };
  using account_lister = std::function<result<std::vector<std::string>>()>;
  /// Called on any thread, also after the session's end. It must not wait.
  using frame_sink = std::function<void(bus_frame)>;

  static constexpr std::size_t most_waiting_bytes = std::size_t{256} << 20;

  command_session(const parts& server, account_lister accounts, frame_sink to_command);
  ~command_session();
  command_session(const command_session&) = delete;
  command_session& operator=(const command_session&) = delete;

  void take(bus_frame frame);

private:
  class relay;

  void await_transfer(const bus_frame& frame);

  const parts server_;
  const account_lister accounts_;
  const frame_sink to_command_;
  const routing::internal_handle client_;
  const std::shared_ptr<relay> relay_;
  routing::account_ptr account_;
  std::string awaited_; // the last transfer's subject
};

} // namespace troupe::jetstream
