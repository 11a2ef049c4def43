#include "protocol/auth/web_token.hpp"

#include <algorithm>
#include <utility>

#include "protocol/auth/jwt.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {
namespace {

bool has_replacement_character(std::string_view text) {
  return text.find("\xEF\xBF\xBD") != std::string_view::npos;
}

/// Parsers differ in which of two equal names counts.
bool repeats_member(const json_value& object) {
  std::vector<std::string_view> names;
  for (const auto& member : object.members())
    names.push_back(member.first);
  std::sort(names.begin(), names.end());
  return std::adjacent_find(names.begin(), names.end()) != names.end();
}

void read_registered_claims(const json_value& claims, web_token& token) {
  token.issuer = claims["iss"].text();
  token.subject = claims["sub"].text();
  token.is_of_kubernetes = claims["kubernetes.io"].exists();
  const json_value audience = claims["aud"];
  if (audience.is_text()) token.audiences.emplace_back(audience.text());
  for (const json_value& one : audience.items())
    if (one.is_text()) token.audiences.emplace_back(one.text());
  const auto seconds_of = [&](std::string_view name) {
    const json_value time = claims[name];
    const auto seconds = static_cast<int64_t>(time.amount());
    if (time.exists() && seconds == 0 && !time.is_number())
      token.flaw = "its exp, nbf or iat is no time";
    return seconds;
  };
  token.expires_at_s = seconds_of("exp");
  token.not_before_s = seconds_of("nbf");
  token.issued_at_s = seconds_of("iat");
  if (repeats_member(claims)) token.flaw = "it repeats a claim";
}

void read_jose_header(const json_value& header, web_token& token) {
  token.algorithm = header["alg"].text();
  token.key_id = header["kid"].text();
  if (!header.exists() || repeats_member(header)) token.flaw = "its header is malformed";
  if (header["crit"].exists()) token.flaw = "its header has crit";
}

std::string wrong_audience_text(const web_token& token, std::string_view audience) {
  std::string text = "its aud lacks ";
  append_json_string(text, audience);
  if (token.audiences.empty()) return text;
  text += ", and has ";
  append_json_string(text, std::string_view(token.audiences.front()).substr(0, max_claim_bytes));
  return text;
}

} // namespace

bool may_be_web_token(std::string_view text) {
  constexpr size_t shortest_signature = 86; // of ES256
  return text.size() > shortest_signature && std::count(text.begin(), text.end(), '.') == 2;
}

std::optional<web_token> read_web_token(std::string_view text) {
  if (!may_be_web_token(text)) return std::nullopt;
  const size_t first = text.find('.'), second = text.rfind('.');
  web_token token;
  token.claims = base64url_decode(text.substr(first + 1, second - first - 1)).value_or("");
  json_reader reader;
  read_registered_claims(json_value::read(reader, token.claims), token);
  if (token.issuer.empty()) return std::nullopt;
  const std::string header = base64url_decode(text.substr(0, first)).value_or("");
  read_jose_header(json_value::read(reader, header), token);
  token.signature_bytes = base64url_decode(text.substr(second + 1)).value_or("").size();
  if (token.signature_bytes == 0) token.flaw = "its signature is missing or not base64url";
  if (text.size() > max_web_token_bytes) token.flaw = "it is larger than 64 KiB";
  token.text = text;
  return token;
}

result<void> check_web_claims(const web_token& token, std::string_view audience,
                              int64_t max_lifetime_s, int64_t now_s) {
  const auto refusal = [](std::string why) { return error{errc::unauthorized, std::move(why)}; };
  if (token.subject.empty()) return refusal("it has no sub");
  if (!is_claim_name(token.subject) || has_replacement_character(token.subject))
    return refusal("its sub is too long or not printable");
  if (std::find(token.audiences.begin(), token.audiences.end(), audience) == token.audiences.end())
    return refusal(wrong_audience_text(token, audience));
  if (token.expires_at_s == 0) return refusal("it has no exp");
  if (now_s >= token.expires_at_s + token_skew_s) return refusal("it has expired");
  if (std::max(token.not_before_s, token.issued_at_s) > now_s + token_skew_s)
    return refusal("it is not valid yet; compare the clocks");
  if (token.lifetime_s(now_s) > max_lifetime_s)
    return refusal("it is valid for longer than max_lifetime");
  return {};
}

bool is_claim_name(std::string_view text) {
  return !text.empty() && text.size() <= max_claim_bytes
         && std::ranges::none_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; });
}

std::optional<std::string> claim_text(const json_value& claim) {
  if (has_replacement_character(claim.text())) return std::nullopt;
  if (claim.is_text()) return std::string(claim.text());
  if (!claim.exists() || claim.is_array()) return std::nullopt;
  std::string text = claim.json();
  if (claim.is_number() || claim.signed_number() < 0 || text == "true" || text == "false")
    return text;
  return std::nullopt;
}

} // namespace troupe
