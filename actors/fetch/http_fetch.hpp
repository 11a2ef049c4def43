// One HTTP request to a web server, and its answer, by libcurl; the calling thread waits for it. http and
// https (the system's authorities, or those of a tls block), proxies of the environment, redirects as in
// Go's http client.
//
// All that comes is hostile: headers, body, redirects and time are bounded, and looking up names counts in
// the time. Not for a reactor.
// Errors: `malformed` for a URL that is none, `limit_exceeded` for an answer that is too large,
// `unavailable` for everything that a later try may find better; texts as Go's http.Client has them. No
// error tells a login of a URL.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/result.hpp"

namespace troupe {

class fetch_tls;
class kept_connections;

using http_headers = std::vector<std::pair<std::string, std::string>>;

/// The keys for an S3 signature of version 4.
struct s3_signer {
  std::string region, access_key, secret_key;
};

struct http_question {
  std::string method = "GET";  // or "POST", "PUT", "DELETE"
  std::string url{};
  http_headers headers{};
  std::string body{};         // of a POST
  std::string_view upload{};  // the body of a PUT, which outlives the request
  std::chrono::milliseconds timeout = std::chrono::seconds(30);  // of everything, redirects included
  size_t max_body_bytes = 256 * 1024;
  std::shared_ptr<const fetch_tls> tls{};  // nullptr: the system's authorities, no certificate of ours
  bool uses_proxy = true;                // the environment's, as Go's default client
  bool follows_redirects = true;         // false: a redirect is the answer
  kept_connections* kept = nullptr;      // nullptr: each request has a connection of its own
  std::optional<s3_signer> signer{};
};

struct http_answer {
  unsigned status = 0;
  std::string reason;  // as the server words the status
  std::string body;
  http_headers headers{};

  /// Returns the value of the first header with this name; empty if there is none.
  std::string_view header(std::string_view name) const;
};

/// Returns at once when a stop is asked for.
result<http_answer> http_fetch(http_question question, const std::stop_token& stop);

} // namespace troupe
