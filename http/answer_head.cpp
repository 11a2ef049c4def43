#include "http/answer_head.hpp"

#include "protocol/websocket/http_request.hpp"

namespace troupe::http {

namespace {

const char* reason_of(int status) {
  switch (status) {
  case 200:
    return "OK";
  case 307:
    return "Temporary Redirect";
  case 400:
    return "Bad Request";
  case 401:
    return "Unauthorized";
  case 403:
    return "Forbidden";
  case 404:
    return "Not Found";
  case 405:
    return "Method Not Allowed";
  case 408:
    return "Request Timeout";
  case 413:
    return "Request Entity Too Large";
  case 431:
    return "Request Header Fields Too Large";
  case 500:
    return "Internal Server Error";
  case 503:
    return "Service Unavailable";
  case 504:
    return "Gateway Timeout";
  default:
    return "";
  }
}

} // namespace

std::string answer_head(const response& page, const answer_form& form,
                        std::chrono::sys_seconds now) {
  std::string out = form.version_1_0 ? "HTTP/1.0 " : "HTTP/1.1 ";
  ((out += std::to_string(page.status)) += ' ') += reason_of(page.status);
  out += "\r\n";
  auto add = [&out](std::string_view name, std::string_view value) {
    if (!value.empty()) (((out += name) += ": ") += value) += "\r\n";
  };
  if (page.allow_any_origin) add("Access-Control-Allow-Origin", "*");
  add("Content-Type", page.content_type);
  add("Location", page.location);
  // A browser would keep Basic credentials, and add them to the requests of other sites.
  if (page.status == 401) add("WWW-Authenticate", "Bearer");
  if (page.status == 405) add("Allow", "POST");
  if (page.no_store) add("Cache-Control", "no-store");
  if (page.no_sniff) add("X-Content-Type-Options", "nosniff");
  if (!page.security_policy.empty()) {
    add("Content-Security-Policy", page.security_policy);
    add("Referrer-Policy", "no-referrer");
    add("Cache-Control", "no-cache");
  }
  add("Date", websocket::http_date(now));
  add("Content-Length", std::to_string(page.body.size()));
  if (form.keeps_alive == form.version_1_0)
    add("Connection", form.keeps_alive ? "keep-alive" : "close");
  return out += "\r\n";
}

response refusal(int status) {
  return {status,
          "text/plain; charset=utf-8",
          std::to_string(status) + ' ' + reason_of(status),
          false,
          false,
          {}};
}

} // namespace troupe::http
