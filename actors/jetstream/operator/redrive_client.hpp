// Carries the requests of `redrive_core` to the server.
//
// Below protocol level 2 the server lacks the call for them. The client then gets, publishes and
// deletes one letter at a time, and the origin's duplicate window stands in for its receipts.
// If the level rises meanwhile, it goes on publishing, but reports each job and deletes by the
// call: a backup then relies on what the call has counted.
//
// One thread, which waits.
#pragma once

#include <optional>

#include "actors/jetstream/operator/api_client.hpp"
#include "actors/jetstream/operator/redrive_port.hpp"

namespace troupe::jetstream {

inline constexpr std::string_view published_jobs_warning =
    "until `troupe cluster upgrade`, all consumers and subscribers get the jobs";

class redrive_client final : public redrive_port {
public:
  explicit redrive_client(api_client& server) : server_(server) {}

  result<redrive_response> ask(const std::string& stream, const redrive_request& request,
                               span timeout) override;
  result<redrive_stream> stream(const std::string& name, span timeout) override;
  result<consumer_config> consumer(const std::string& stream, const std::string& name,
                                   span timeout) override;
  result<bool> is_taken(const std::string& subject, span timeout) override;
  bool publishes() const override { return publishes_; }
  span now() const override;
  void pause(span time) override { server_.bus().pause(time); }

private:
  result<bus_message> receive(bus_inbox& from, span timeout);
  /// The body of any answer.
  result<std::string> send(const api_query& query, span timeout);
  /// The body of a success.
  result<std::string> call(const api_query& query, span timeout);
  /// Nothing: the server lacks the call.
  result<std::optional<redrive_response>> try_call(const std::string& stream,
                                                   const redrive_request& request, span timeout);
  result<redrive_response> get_one(const std::string& stream, const read_letters& asked,
                                   span timeout);
  result<redrive_response> publish_one(const std::string& stream, const redriven_job& job,
                                       span timeout);
  result<redrive_response> find_one(const std::string& stream, const find_letters& asked,
                                    span timeout);

  api_client& server_;
  bool has_call_ = false, publishes_ = false; // neither until the first answer
};

} // namespace troupe::jetstream
