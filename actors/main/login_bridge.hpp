// Gives the monitor's login and its console the users and streams of a running node.
//
// Thread: those of the monitoring and profiling ports. No call but `stop` waits.
#pragma once

#include "actors/node/monitor_logins.hpp"
#include "actors/node/node.hpp"
#include "http/login_gate.hpp"

namespace troupe {

class login_bridge final : public http::login_port {
public:
  explicit login_bridge(node& server);

  http::login_settings settings() const override;
  void log_in(const http::credentials& given, const std::string& ip,
              std::function<void(result<http::visitor>)> done) override;
  /// After both ports have closed, and before `node::finish`.
  void stop() { logins_.stop(); }

private:
  node& node_;
  monitor_logins logins_;
};

} // namespace troupe
