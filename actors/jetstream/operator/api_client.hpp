// The command's end of the operator's bus: a client of the JetStream API, in one account at a time.
//
// One thread, which waits.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/operator/bus_socket.hpp"
#include "protocol/jetstream/client/api_query.hpp"
#include "protocol/nuid.hpp"
#include "storage/backup/packed_archive.hpp"

namespace troupe::jetstream {

class api_client {
public:
  /// Owns the descriptor. `patience` is for each answer.
  api_client(int fd, std::chrono::milliseconds patience) : socket_(fd), patience_(patience) {}

  /// The server has gone: no further call can succeed.
  bool is_broken() const { return is_broken_; }
  result<std::vector<std::string>> accounts();
  result<void> enter(const std::string& account);

  /// The first answer, which may be a status.
  result<bus_frame> request(std::string subject, std::string headers, std::string body);
  /// Further ones to the same request.
  result<bus_frame> next_answer();
  /// The body of a success; errors as of `api_response::outcome`. It repeats as `call_api` does.
  result<std::string> call(const api_query& query);
  result<std::vector<std::string>> stream_names();
  result<foreign_stream> stream(const std::string& name);
  result<std::vector<foreign_consumer>> consumers(const std::string& stream);
  /// The bytes of an archive with the messages from `from` on; 0: all. No other call in between.
  result<storage::packed_archive::byte_source> snapshot(const std::string& stream,
                                                        std::uint64_t from);

private:
  result<void> send(const bus_frame& frame);
  /// An empty `subject`: the next `done`.
  result<bus_frame> await(const std::string& subject);
  result<void> wait_for_socket(short events, std::chrono::steady_clock::time_point until);
  result<std::string> order(const bus_frame& frame);
  std::string new_inbox() { return inbox_ + std::to_string(++requests_); }
  error broken(const error& why);

  bus_socket socket_;
  const std::chrono::milliseconds patience_;
  const std::string inbox_ = "_TROUPE." + nuid().next() + ".";
  std::string reply_, transfer_;
  std::deque<bus_frame> early_; // chunks that have overtaken the answer to their request
  std::uint64_t requests_ = 0;
  bool is_broken_ = false;
};

} // namespace troupe::jetstream
