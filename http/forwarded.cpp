#include "http/forwarded.hpp"

#include <algorithm>
#include <vector>

#include "protocol/text.hpp"

namespace troupe::http {
namespace {

constexpr size_t max_address_bytes = 128, max_address_headers = 3;

constexpr std::string_view cloudfront_header = "cloudfront-viewer-address";
constexpr std::string_view address_headers[] = {
    "x-forwarded-for",  "forwarded",        "x-real-ip",        "x-original-forwarded-for",
    "forwarded-for",    "x-client-ip",      "client-ip",        "x-cluster-client-ip",
    "true-client-ip",   "cf-connecting-ip", "fastly-client-ip", "x-envoy-external-address",
    "x-azure-clientip", cloudfront_header};

bool is_proxy_header(std::string_view name) {
  const std::string lower = lower_case(name);
  return lower == "via" || lower.starts_with("x-forwarded")
         || std::ranges::count(address_headers, lower) > 0;
}

/// Returns the text without the ports behind its addresses, which differ for each connection.
std::string without_ports(std::string_view addresses) {
  std::string out;
  char mark = 0; // the last character that is no digit
  bool is_in_port = false;
  for (const char c : addresses) {
    if (!is_digit(c)) {
      is_in_port = c == ':' && (mark == '.' || mark == ']');
      mark = c;
    }
    if (!is_in_port) out += c;
  }
  return out;
}

/// Returns the values of this header as one printable list. A long list loses its front, because
/// each proxy appends to what the client has sent.
std::string claimed_addresses(const websocket::http_request& request, std::string_view header) {
  std::string list;
  for (const auto& [name, value] : request.headers)
    if (same_ignoring_case(name, header) && !value.empty())
      list.append(list.empty() ? "" : ", ").append(value);
  // CloudFront always adds a port, and writes no brackets around an IPv6 address.
  list = header == cloudfront_header ? list.substr(0, list.rfind(':')) : without_ports(list);
  if (list.size() > max_address_bytes) list.replace(0, list.size() - max_address_bytes, "...");
  std::ranges::replace_if(list, [](char c) { return c < ' ' || c > '~'; }, '?');
  for (size_t at = list.find("; "); at != list.npos; at = list.find("; ", at))
    list.erase(at + 1, 1); // that stands between the lists of two headers
  return list;
}

} // namespace

std::string forwarded_for(const websocket::http_request& request) {
  if (std::ranges::none_of(request.headers, [](auto& one) { return is_proxy_header(one.first); }))
    return {};
  std::vector<std::string> lists;
  std::string text;
  for (const std::string_view header : address_headers) {
    std::string list = claimed_addresses(request, header);
    if (list.empty() || std::ranges::count(lists, list) > 0) continue;
    text += (text.empty() ? "" : "; ") + list;
    lists.push_back(std::move(list));
    if (lists.size() == max_address_headers) break;
  }
  return text.empty() ? "unknown" : text;
}

std::string_view last_hop_of(std::string_view forwarded) {
  const std::string_view first_list = forwarded.substr(0, forwarded.find("; "));
  return first_list.substr(first_list.rfind(' ') + 1);
}

} // namespace troupe::http
