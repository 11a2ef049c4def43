// Gets the clients of the other servers for /clientz, over the system account.
//
// Any thread that may wait for the reactors and for other servers.
#pragma once

#include <string>
#include <vector>

#include "http/endpoints/clientz.hpp"
#include "http/monitor_source.hpp"
#include "http/status/peer_poll.hpp"
#include "http/status/status_board.hpp"

namespace troupe::http {

class client_reports {
public:
  client_reports(monitor_source& source, status_board& board) : source_(source), board_(board) {}

  result<std::string> clientz(const clientz_options& options, observe::wall_time now);
  /// Frees the answers that no page has asked for lately.
  void forget_old() { poll_.forget_old(); }

private:
  std::vector<server_clients> ask_peers(const clientz_options& options,
                                        const observe::node_snapshot& self, observe::wall_time now);

  monitor_source& source_;
  status_board& board_;
  peer_poll poll_{std::size_t{8} * 1024 * 1024};
};

} // namespace troupe::http
