// One end of a leaf connection or a gateway after its handshake: real lines, delayed at random.
#pragma once

#include <string>

#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {

class simulated_link final : public links::server_link {
public:
  explicit simulated_link(simulated_server& server) : server_(server) {}

  /// `account` is empty for a gateway.
  void open(simulated_link& other, links::link_kind kind, const std::string& account);
  void close();
  /// Whether it read a malformed line or its own loop detection subject.
  bool has_failed() const { return has_failed_; }

  void send(std::string_view bytes) override;
  bool send_message(const peer_message& line, std::string_view payload, buffer*,
                    const routing::producer_ref& from) override;
  void pace(uint32_t, bool) override {}
  void pause_for_link(reactor_index) override {}

private:
  void receive(std::string_view line);

  simulated_server& server_;
  simulated_link* other_ = nullptr;
  nanos last_arrival_{};
  bool has_failed_ = false;
};

} // namespace troupe::test
