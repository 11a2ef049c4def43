// Keeps the OCSP answers of a configuration's certificates fresh: asks the responders before anybody
// connects, then again from time to time, as a timed task.
//
// Made and prepared on the thread that starts or reloads the node, which may wait; started once its
// configuration is in force, stopped when it no longer is. Answers are kept in
// `<store_dir>/ocsp/<hex SHA-256 of the certificate>`, as by the NATS server.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "actors/ocsp/staple_core.hpp"
#include "actors/reactor/tls_context.hpp"
#include "actors/workers/timed_task.hpp"
#include "config/options.hpp"

namespace troupe {

struct stapled_context {
  const char* kind;         // of its connections, for the log: "Client"
  tls_context_ptr context;  // nullptr: skipped
};

class staple_watch {
public:
  /// Asks about the certificates of `contexts` that are to be stapled. nullptr: none is. The error
  /// says why the node must not begin, or not obey a reload. Blocks for up to a minute per responder,
  /// unless the node stops.
  static result<std::shared_ptr<staple_watch>> prepare(const config::server_options& options,
                                                       const std::vector<stapled_context>& contexts,
                                                       const std::stop_token& node_stops = {});
  ~staple_watch();
  staple_watch(const staple_watch&) = delete;
  staple_watch& operator=(const staple_watch&) = delete;

  /// `end_node` is called, in the watch's lane, when a certificate must no longer be used.
  void start(std::function<void()> end_node);
  /// Returns at once.
  void stop();

private:
  struct watched;
  staple_watch(const config::server_options& options, const std::stop_token& node_stops);
  result<void> take_up(const stapled_context& user, const own_certificate& own, bool ends_node);
  result<ocsp_answer> stored(watched& w);
  result<ocsp_answer> ask(watched& w);
  result<ocsp_answer> accept(watched& w, std::string der);
  result<void> store(const watched& w, const std::string& der);
  timed_task::pause refresh();
  /// False: the node ends.
  bool look_again(watched& w);

  std::string folder_;  // empty: nothing is kept
  std::vector<std::string> urls_;
  std::chrono::nanoseconds skew_;
  std::vector<std::unique_ptr<watched>> watched_;
  std::vector<std::string_view> kinds_;  // of the connections that have staples
  std::function<void()> end_node_;
  std::stop_source stop_;
  std::stop_callback<std::function<void()>> with_node_;
  timed_task task_{"ocsp-staple", [this] { return refresh(); }};
};

} // namespace troupe
