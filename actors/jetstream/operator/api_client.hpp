// A command's client of the JetStream API, in one account at a time.
//
// One thread, which waits.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "actors/jetstream/operator/command_bus.hpp"
#include "protocol/jetstream/client/api_query.hpp"
#include "storage/backup/packed_archive.hpp"

namespace troupe::jetstream {

class api_client {
public:
  /// `timeout` is for each answer.
  api_client(std::unique_ptr<frame_port> port, std::chrono::nanoseconds timeout)
      : bus_(std::move(port), timeout), timeout_(timeout) {}

  command_bus& bus() { return bus_; }
  std::chrono::nanoseconds timeout() const { return timeout_; }
  /// The server has gone: no further call can succeed.
  bool is_broken() const { return bus_.is_broken(); }
  result<std::vector<std::string>> accounts() { return bus_.accounts(); }
  result<void> enter(const std::string& account);

  /// The first answer, which may be a status.
  result<bus_message> request(std::string subject, std::string headers, std::string body);
  /// Further ones to the same request.
  result<bus_message> next_answer();
  /// The body of a success; errors as of `api_response::outcome`. It repeats as `call_api` does.
  result<std::string> call(const api_query& query);
  result<std::vector<std::string>> stream_names();
  result<foreign_stream> stream(const std::string& name);
  /// The bytes of an archive with the messages from `from` on; 0: all. It ends the one before.
  result<storage::packed_archive::byte_source> snapshot(const std::string& stream,
                                                        std::uint64_t from);

private:
  /// `make_body` is called for each attempt.
  result<std::string> call(const api_query& query, const std::function<std::string()>& make_body);
  /// False: the time is up, or the server has gone.
  bool pause_before_retry(std::chrono::nanoseconds until);

  command_bus bus_;
  const std::chrono::nanoseconds timeout_;
  command_bus::inbox_ptr answers_; // of the last request
};

} // namespace troupe::jetstream
