#include "protocol/client/redact.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "protocol/text.hpp"

namespace troupe {

namespace {

constexpr std::string_view hidden = "[REDACTED]";
constexpr std::string_view json_blanks = " \t\r\n";

constexpr std::array<std::string_view, 8> secret_names = {
    "user", "pass", "password", "auth_token", "jwt", "sig", "proxy_sig", "nkey"};

bool is_secret(std::string_view name, user_field user) {
  if (name.find('\\') != name.npos) return true;
  // Go's JSON reader takes some letters beyond ASCII for plain ones (the long s, the Kelvin sign).
  if (std::any_of(name.begin(), name.end(), [](char c) { return (c & 0x80) != 0; })) return true;
  auto same = [&](std::string_view secret) { return same_ignoring_case(name, secret); };
  return std::any_of(secret_names.begin() + (user == user_field::shown ? 1 : 0), secret_names.end(), same);
}

/// One pass over the document, copying what may be shown.
class redactor {
public:
  redactor(std::string_view in, user_field user) : in_(in), user_(user) {}

  std::string run() {
    while (at_ < in_.size()) {
      if (in_[at_] != '"') {
        if (!copy_plain()) return cut();
        continue;
      }
      auto n = string_at(at_);
      if (n == 0) return cut();
      auto name = in_.substr(at_ + 1, n - 2);
      copy(n);
      copy_blanks();
      if (at_ == in_.size() || in_[at_] != ':' || !is_secret(name, user_)) continue;
      copy(1);
      copy_blanks();
      if (!hide_value()) return cut();
    }
    return std::move(out_);
  }

private:
  void copy(size_t n) {
    out_ += in_.substr(at_, n);
    at_ += n;
  }

  void copy_blanks() {
    while (at_ < in_.size() && json_blanks.find(in_[at_]) != json_blanks.npos)
      copy(1);
  }

  /// A mark, a number or a word of JSON. False: something else.
  bool copy_plain() {
    constexpr std::string_view marks = "{}[]:, \t\r\n";
    if (marks.find(in_[at_]) != marks.npos) {
      copy(1);
      return true;
    }
    auto token = in_.substr(at_, in_.find_first_of("{}[]:, \t\r\n\"", at_) - at_);
    bool word = token == "true" || token == "false" || token == "null";
    if (!word && token.find_first_not_of("0123456789+-.eE") != token.npos) return false;
    copy(token.size());
    return true;
  }

  /// Bytes of the string that begins here, quotes included; 0 without an end.
  size_t string_at(size_t from) const {
    for (size_t i = from + 1; i < in_.size(); ++i) {
      if (in_[i] == '\\') ++i;
      else if (in_[i] == '"') return i - from + 1;
    }
    return 0;
  }

  /// False: a value that does not end well, or is neither text nor a plain word.
  bool hide_value() {
    if (at_ == in_.size()) return true;
    if (in_[at_] == '"') {
      auto n = string_at(at_);
      if (n == 0) return false;
      if (n == 2) out_ += "\"\"";
      else out_.append("\"").append(hidden).append("\"");
      at_ += n;
    } else {
      auto word = in_.substr(at_, in_.find_first_of("{}[]:, \t\r\n\"", at_) - at_);
      if (word == "null" || word == "true" || word == "false") out_ += word;
      else if (!word.empty()) out_.append("\"").append(hidden).append("\"");
      at_ += word.size();
    }
    copy_blanks();
    return at_ == in_.size() || in_[at_] == ',' || in_[at_] == '}';
  }

  std::string cut() {
    out_ += hidden;
    return std::move(out_);
  }

  std::string_view in_;
  user_field user_;
  size_t at_ = 0;
  std::string out_;
};

bool is_word(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; }

/// Letters of a seed that begins here, as long as all nkeys are; 0: none does.
size_t seed_length(std::string_view text) {
  constexpr size_t length = 58;
  constexpr std::string_view roles = "OAUNCXP", base32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  if (text.size() < length || text[0] != 'S' || roles.find(text[1]) == roles.npos) return 0;
  const size_t end = std::min(text.find_first_not_of(base32), text.size());
  return end == length && (end == text.size() || !is_word(text[end])) ? length : 0;
}

size_t jwt_length(std::string_view text) {
  constexpr size_t shortest = 12; // a word like "eyJack" is none
  if (!text.starts_with("eyJ")) return 0;
  size_t end = 0;
  while (end < text.size() && (is_word(text[end]) || text[end] == '-' || text[end] == '_' || text[end] == '.')) ++end;
  return end >= shortest ? end : 0;
}

size_t bcrypt_length(std::string_view text) {
  if (text.size() < 4 || text[0] != '$' || text[1] != '2' || text[3] != '$') return 0;
  size_t end = 4;
  while (end < text.size() && (is_word(text[end]) || text[end] == '$' || text[end] == '.' || text[end] == '/')) ++end;
  return end;
}

/// User and password behind "://", up to the last @ of the word; 0: there is none, or it is hidden.
size_t login_length(std::string_view text) {
  const std::string_view word = text.substr(0, text.find_first_of(" \t\n\"'"));
  const size_t at = word.rfind('@');
  if (at == word.npos) return 0;
  const std::string_view login = word.substr(0, at);
  return login.ends_with(":xxxxx") || login == hidden ? 0 : at;
}

} // namespace

std::string redact_connect(std::string_view json, user_field user) {
  return redact_jwts(redactor(json, user).run());
}

std::string redact_jwts(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t length = out.empty() || !is_word(out.back()) ? jwt_length(text) : 0;
    const std::string_view part = text.substr(0, std::max<size_t>(length, 1));
    out += std::count(part.begin(), part.end(), '.') >= 2 ? hidden : part;
    text.remove_prefix(part.size());
  }
  return out;
}

std::string redact_message(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size();) {
    const std::string_view rest = text.substr(i);
    const bool begins = i == 0 || !is_word(text[i - 1]);
    size_t secret = begins ? std::max({seed_length(rest), jwt_length(rest), bcrypt_length(rest)}) : 0;
    if (i >= 3 && text.substr(i - 3, 3) == "://") secret = std::max(secret, login_length(rest));
    if (secret > 0) out += hidden;
    else out += text[i];
    i += std::max<size_t>(secret, 1);
  }
  return out;
}

} // namespace troupe
