// Request line -> page: reads parameters, asks the pages, turns errors into status codes.
//
// No state of its own, no sockets: tests call it directly.
#pragma once

#include "actors/workers/work_lane.hpp"
#include "http/pages.hpp"
#include "http/query.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace troupe::http {

struct response;
/// Takes the rest of a request's work back to the monitor's thread, which drops it if the
/// connection has ended. Any thread, once.
using page_resumer = std::function<void(std::function<response()> rest)>;

struct response {
  int status = 200;
  std::string content_type = "application/json";
  std::string body;
  bool allow_any_origin = false;
  bool no_sniff = false;
  std::string security_policy;      // Content-Security-Policy, empty: none
  std::string location = {};        // of a redirect
  bool no_store = false;
  /// Set: this is no answer yet. It begins work elsewhere, and must not wait.
  std::function<void(const page_resumer&)> later = {};
};

/// What a request says to a page. On the monitor's thread the views hold until it is answered.
struct page_call {
  std::string_view target;      // path and query
  std::string_view accept = {}; // the formats that are wanted
  std::string_view body = {};
  std::string_view method = "GET";
  std::string_view authorization = {};
  std::string_view ip = {};
  std::string_view forwarded = {}; // by `forwarded_for`; empty: no proxy has shown itself
  bool has_login = false;          // the login gate has found a user who may monitor
};

class router {
public:
  /// `base_path` as configured: empty, "/x" or "x/". The pages must outlive the router.
  /// With a lane, the pages that wait for other servers are `response::later`.
  router(pages& from, std::string_view base_path, work_lane* lane = nullptr);

  response handle(std::string_view target, std::string_view accept = {}, bool has_login = false);

private:
  pages& pages_;
  std::string base_path_; // "/" or "/x" without a slash at the end
  work_lane* lane_;
};

/// "/" for nothing; else with one slash in front and none at the end.
std::string normalize_base_path(std::string_view path);

} // namespace troupe::http
