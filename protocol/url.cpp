#include "protocol/url.hpp"

#include <algorithm>

#include "protocol/text.hpp"

namespace troupe {
namespace {

/// Returns where the scheme ends, or npos for a text without one.
size_t end_of_scheme(std::string_view text, url_syntax syntax) {
  if (!syntax.is_strict) {
    const size_t end = text.find("://");
    const bool is_in_password = syntax.has_raw_login && text.find(':') < end;
    return is_in_password ? text.npos : end;
  }
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == ':') return i;
    if (!is_letter(c) && (i == 0 || !(is_digit(c) || c == '+' || c == '-' || c == '.'))) break;
  }
  return text.npos;
}

void split_authority(std::string_view authority, url_parts& out) {
  const size_t at = authority.rfind('@');
  out.authority = authority;
  out.host = authority.substr(at + 1);
  if (at == authority.npos) return;
  out.login = authority.substr(0, at);
  out.user = out.login->substr(0, out.login->find(':'));
  if (out.user.size() < at) out.password = out.login->substr(out.user.size() + 1);
}

bool has_bad_port(std::string_view host) {
  const size_t colon = host.find(':');
  return colon != host.npos && !host.starts_with('[')
         && !std::ranges::all_of(host.substr(colon + 1), is_digit);
}

} // namespace

url_parts split_url(std::string_view text, url_syntax syntax) {
  url_parts out;
  if (const size_t end = end_of_scheme(text, syntax); end != text.npos) {
    out.scheme = text.substr(0, end);
    text.remove_prefix(end + 1);
  }
  const bool has_slashes = text.starts_with("//") && (syntax.is_strict || out.scheme);
  const bool is_path = text.starts_with("///") && out.scheme.value_or("").empty();
  if (!syntax.is_strict || (has_slashes && !is_path)) {
    text.remove_prefix(has_slashes ? 2 : 0);
    const size_t from = syntax.has_raw_login ? text.rfind('@') + 1 : 0;
    const size_t end = text.find_first_of(syntax.has_fragment ? "/?#" : "/?", from);
    split_authority(text.substr(0, end), out);
    text.remove_prefix(out.authority->size());
  }
  out.rest = text;
  const size_t hash = syntax.has_fragment ? text.find('#') : text.npos;
  out.path = text.substr(0, std::min(hash, text.find('?')));
  if (hash != text.npos) out.fragment = text.substr(hash + 1);
  return out;
}

std::string redacted_url(std::string_view text, url_syntax syntax) {
  url_parts parts = split_url(text, syntax);
  if (!parts.login && has_bad_port(parts.host)) {
    syntax.has_raw_login = true; // the bad port may be the front of a password with a slash
    parts = split_url(text, syntax);
  }
  std::string out(text);
  if (const auto secret = parts.password || syntax.is_strict ? parts.password : parts.login)
    out.replace(static_cast<size_t>(secret->data() - text.data()), secret->size(), "xxxxx");
  return out;
}

} // namespace troupe
