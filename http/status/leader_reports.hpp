// Gets the figures of /backlogz, /leaderz and /stopz from the leaders of streams, over the system
// account, and answers other servers. Nothing is counted or sent until a page asks.
//
// Any thread that may wait for the reactors. A page waits for other servers at most
// `reply_cache::longest_wait`; a later answer serves the next page. A server without JetStream has
// no catalog, so it asks a relay, a peer with JetStream, for the whole page. /stopz differs: it has
// no use for late answers and waits up to 3 s, and it needs no relay.
#pragma once

#include <cstddef>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "http/endpoints/backlogz.hpp"
#include "http/endpoints/stopz.hpp"
#include "http/monitor_source.hpp"
#include "http/status/peer_poll.hpp"

namespace troupe::http {

/// The options of LEADERZ.
struct leader_request {
  leader_question question;
  std::size_t max_bytes = 0;    // 0: no leaf connection lies between the servers
  bool lacks_login = false;     // the asker shows the answer to everybody
  bool needs_no_domain = false; // the system account's filter `domain` cannot say this
  bool is_relayed = false;      // for the whole page, as the `report` of the answer
};

class leader_reports {
public:
  leader_reports(monitor_source& source, status_board& board) : source_(source), board_(board) {}

  result<std::string> backlogz(const leader_question& question, observe::wall_time now);
  result<std::string> leaderz(const leader_question& question, observe::wall_time now);
  /// Of this server's streams, unless the request is relayed.
  result<std::string> serve(const leader_request& request, observe::wall_time now);
  result<stopz_page> stopz(const stopz_options& options);
  /// Answers another server's /stopz with the groups that this server leads.
  result<std::string> serve_led_groups();
  /// Frees the figures that no page has asked for lately.
  void forget_old();

private:
  result<std::string> list_here(const leader_question& question, std::size_t max_bytes,
                                observe::wall_time now);
  result<std::string> report_here(const leader_question& question, observe::wall_time now);
  std::vector<server_answer> ask(const std::set<std::string>& servers,
                                 const leader_question& question,
                                 const config::server_options& options,
                                 const observe::meta_snapshot& meta);
  result<std::string> ask_relay(const leader_question& question,
                                const config::server_options& options, observe::wall_time now);
  result<std::string> relay(const leader_question& question, observe::wall_time now);
  std::vector<server_answer> ask_for_led_groups(const observe::node_snapshot& node,
                                                const observe::meta_snapshot& meta);

  monitor_source& source_;
  status_board& board_;
  peer_poll poll_;
  peer_poll group_poll_{std::size_t{16} * 1024 * 1024}; // a whole JSZ is large
  std::mutex table_mutex_; // of the next three; held while the streams report
  std::optional<backlog_table> table_;
  reply_cache::time_point counted_, table_expires_;
};

} // namespace troupe::http
