// The monitoring pages as functions of their options: for HTTP, which reads the options from a
// query, and for the system account, which reads them from JSON (page_request.hpp).
//
// Each returns a document laid out as the NATS server's page. An error's context is what the NATS
// server says; its code tells whose fault it is: `unavailable` the node did not answer (503),
// `not_found` there is no such thing, everything else: the options are bad (400).
//
// Any thread but a reactor's and CAF's workers: a page waits until the reactors have answered, for a
// few seconds at most.
#pragma once

#include "http/endpoints/accounts.hpp"
#include "http/endpoints/connz.hpp"
#include "http/endpoints/gatewayz.hpp"
#include "http/endpoints/historyz.hpp"
#include "http/endpoints/ipqueuesz.hpp"
#include "http/endpoints/jsz.hpp"
#include "http/endpoints/leafz.hpp"
#include "http/endpoints/raftz.hpp"
#include "http/endpoints/routez.hpp"
#include "http/endpoints/mqttz.hpp"
#include "http/endpoints/streamz.hpp"
#include "http/endpoints/subsz.hpp"
#include "http/monitor_source.hpp"
#include "http/open_metrics.hpp"
#include "http/process_usage.hpp"
#include "http/status/client_reports.hpp"
#include "http/status/leader_reports.hpp"
#include "http/status/statusz.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>

namespace troupe::http {

class pages {
public:
  using clock = std::function<observe::wall_time()>;

  /// The source must outlive the pages.
  explicit pages(monitor_source& source, clock now = observe::wall_now);

  result<std::string> varz();
  /// `options` as parse_connz or check_connz returned them; subsz alike.
  result<std::string> connz(const connz_options& options);
  result<std::string> clientz(const clientz_options& o) { return clients_.clientz(o, now_()); }
  result<std::string> subsz(const subsz_options& options);
  result<std::string> accountz(const accountz_options& options);
  result<std::string> accstatz(const accstatz_options& options);
  result<std::string> routez(const routez_options& options);
  result<std::string> gatewayz(const gatewayz_options& options);
  result<std::string> leafz(const leafz_options& options);
  result<std::string> jsz(const jsz_options& options);
  result<std::string> account_jsz(const jsz_options& options);
  result<std::string> raftz(const raftz_options& options);
  result<std::string> ipqueuesz(const ipqueuesz_options& options);
  result<std::string> mqttz(const observe::mqtt_query& query);
  result<std::string> streamz(const streamz_options& options);
  std::string historyz() const { return render_historyz(board_.node_history()); }
  result<std::string> consumerz(const consumerz_options& options);
  result<std::string> backlogz(const leader_question& q) { return leaders_.backlogz(q, now_()); }
  result<std::string> leaderz(const leader_question& q) { return leaders_.leaderz(q, now_()); }
  result<std::string> answer_peer(const leader_request& r) { return leaders_.serve(r, now_()); }
  result<stopz_page> stopz(const stopz_options& options) { return leaders_.stopz(options); }
  result<std::string> led_groups() { return leaders_.serve_led_groups(); }
  /// To be called periodically.
  void free_old_figures() {
    leaders_.forget_old();
    clients_.forget_old();
  }
  result<std::string> actorz();
  result<std::string> statusz(const statusz_options& options);
  std::shared_ptr<const node_status> status() { return board_.current(now_()); }
  status_board& board() { return board_; }
  result<std::string> metrics(metrics_format format);
  /// Health is never an error: the page says what is wrong, with a status code of HTTP.
  observe::health_snapshot healthz(const health_request& request);
  /// Memory and command line, in the shape of Go's expvar.
  std::string expvarz();
  /// What every thread of the process is doing, as text.
  std::string stacksz();

  /// Counts a request for varz' http_req_stats; `path` is the page's main name, "/connz".
  void count(const std::string& path);
  std::map<std::string, uint64_t> request_counts() const;

private:
  process_usage measure();

  monitor_source& source_;
  clock now_;
  status_board board_{source_};
  leader_reports leaders_{source_, board_};
  client_reports clients_{source_, board_};
  std::mutex sums_mutex_; // held during a scrape, so that the sums get their values in order
  rising_sums sums_;
  mutable std::mutex mutex_; // of what follows
  usage_meter usage_;
  std::map<std::string, uint64_t> counts_;
};

} // namespace troupe::http
