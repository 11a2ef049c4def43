// Carries the requests of `redrive_core` to the server.
//
// One thread, which waits.
#pragma once

#include "actors/jetstream/operator/api_client.hpp"
#include "actors/jetstream/operator/redrive_port.hpp"

namespace troupe::jetstream {

class redrive_client final : public redrive_port {
public:
  explicit redrive_client(api_client& server) : server_(server) {}

  result<redrive_response> ask(const std::string& stream, const redrive_request& request,
                               span timeout) override;
  result<redrive_stream> stream(const std::string& name, span timeout) override;
  result<consumer_config> consumer(const std::string& stream, const std::string& name,
                                   span timeout) override;
  result<bool> is_taken(const std::string& subject, span timeout) override;
  span now() const override;
  void pause(span time) override { server_.bus().pause(time); }

private:
  /// The body of any answer.
  result<std::string> send(const api_query& query, span timeout);
  /// The body of a success.
  result<std::string> call(const api_query& query, span timeout);

  api_client& server_;
};

} // namespace troupe::jetstream
