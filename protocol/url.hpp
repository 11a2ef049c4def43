// Splits a URL into its parts, and hides its secret for messages.
//
// Pure. Splitting never fails: each caller checks the parts that it uses.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// The points in which readers of URLs differ. By default the scheme is all in front of the first
/// "://", a text without one begins with its authority, and / ? or # ends the authority.
struct url_syntax {
  bool is_strict = false;     // as Go's net/url: a valid scheme, and an authority only behind "//"
  bool has_fragment = true;   // false for the target of a request, where # is an ordinary byte
  bool has_raw_login = false; // the login reaches to the last @, so it may hold / ? and #
};

/// `scheme://user:password@host/path?query#fragment`, as views of the text. Nothing is decoded.
struct url_parts {
  std::optional<std::string_view> scheme;
  std::optional<std::string_view> authority; // login and host; only a strict URL can lack it
  std::optional<std::string_view> login;     // user and password, without the @
  std::string_view user;
  std::optional<std::string_view> password;
  std::string_view host; // with its port
  std::string_view rest; // path, query and fragment, with their delimiters
  std::string_view path;
  std::string_view fragment;
};

url_parts split_url(std::string_view text, url_syntax syntax = {});

/// Returns the URL with "xxxxx" for its password. A user without a password may be a token, and is
/// hidden too, except in a strict URL, which is shown as nats-server shows it.
std::string redacted_url(std::string_view text, url_syntax syntax = {});

} // namespace troupe
