// Calls of nats-server's API for one account, through the system account.
//
// One thread, which waits. An error's text begins with "nats-server".
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "actors/jetstream/api/node_bus.hpp"
#include "actors/jetstream/migrate/foreign_documents.hpp"
#include "protocol/jetstream/client/api_query.hpp"

namespace troupe::jetstream {

class foreign_api {
public:
  struct pause_change {
    std::string consumer;
    std::optional<api_time> until; // nothing: it resumes
  };

  foreign_api(node_bus& port, const std::string& account);

  result<api_response> account_info();
  result<std::vector<std::string>> names();
  result<foreign_stream> info(const std::string& stream, bool with_deleted = false);
  /// Without those of mirrors and sources that their streams make anew.
  result<std::vector<foreign_consumer>> consumers(const std::string& stream);
  result<void> update(const stream_config& config);
  /// Returns when the stream's leader has applied all that it had proposed. It asks to delete
  /// message 0, which no stream has; `deny_delete` makes it fail.
  result<void> await_proposals(const std::string& stream);
  /// A consumer that is gone is no error.
  result<void> pause(const std::string& stream, std::span<const pause_change> changes);
  /// For each sequence the first message at or after it, or `not_found`. The answers are private.
  std::vector<result<foreign_message>> next_messages(const std::string& stream,
                                                     std::span<const std::uint64_t> sequences,
                                                     std::string_view filter = ">");
  result<void> begin_snapshot(const std::string& stream, const std::string& deliver_subject);

private:
  bus_request request(const api_query& query) const;
  result<std::string> ask(const api_query& query);

  node_bus& port_;
  const std::string headers_;
};

} // namespace troupe::jetstream
