#include "protocol/s3/answers.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/jetstream/api_time.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/json/fields.hpp"
#include "protocol/s3/xml_walk.hpp"
#include "protocol/text.hpp"

namespace troupe::s3 {
namespace {

constexpr size_t max_word_bytes = 64, max_token_bytes = 16 * 1024;

struct credential_texts {
  std::string access_key, secret_key, session_token, expires;
};

result<credentials> checked(credential_texts texts) {
  if (!is_header_word(texts.access_key) || !is_header_word(texts.secret_key)
      || (!texts.session_token.empty() && !is_header_word(texts.session_token)))
    return error{errc::malformed, "the answer has no usable keys"};
  const auto expires = parse_api_time(texts.expires);
  if (!expires) return error{errc::malformed, "the answer has no time of expiry"};
  return credentials{std::move(texts.access_key), std::move(texts.secret_key),
                     std::move(texts.session_token), expires->unix_ns()};
}

} // namespace

std::string as_plain_word(std::string_view text) {
  const bool is_plain = text.size() <= max_word_bytes && std::ranges::all_of(text, [](char c) {
                          return is_letter(c) || is_digit(c) || c == '-' || c == '_' || c == '.';
                        });
  return std::string{is_plain ? text : ""};
}

bool is_header_word(std::string_view text) {
  return !text.empty() && text.size() <= max_token_bytes
         && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

refusal read_refusal(std::string_view body) {
  refusal found;
  const auto read = walk_xml(body, [&](std::string_view path, std::string_view text) {
    if (path == "/Error/Code" || path == "/ErrorResponse/Error/Code")
      found.code = as_plain_word(text);
    if (path == "/Error/Region") found.region = as_plain_word(text);
  });
  return read ? found : refusal{};
}

result<listing_page> read_listing(std::string_view body) {
  constexpr std::string_view root = "/ListBucketResult/";
  listing_page page;
  listed_object object;
  std::optional<uint64_t> size;
  std::string is_truncated, continuation;
  bool is_sound = true;
  const auto read = walk_xml(body, [&](std::string_view path, std::string_view text) {
    if (!path.starts_with(root)) return;
    path.remove_prefix(root.size());
    if (path == "IsTruncated") is_truncated = text;
    if (path == "NextContinuationToken") continuation = text;
    if (path == "CommonPrefixes/Prefix") page.prefixes.emplace_back(text);
    if (path == "Contents/Key") object.key = text;
    if (path == "Contents/Size") size = parse_exact_number(text);
    if (path == "Contents/StorageClass")
      object.is_archived = text == "GLACIER" || text == "DEEP_ARCHIVE";
    if (path != "Contents") return;
    is_sound = is_sound && size && !object.key.empty();
    object.size = std::exchange(size, {}).value_or(0);
    page.objects.push_back(std::exchange(object, {}));
  });
  if (!read) return error{errc::malformed, "the listing is broken XML: " + read.error().context};
  if (!is_sound) return error{errc::malformed, "the listing has an object without name or size"};
  if (is_truncated == "false") return page;
  if (is_truncated != "true" || continuation.empty() || continuation.size() > max_token_bytes / 8)
    return error{errc::malformed, "the listing does not say how it goes on"};
  page.continuation = std::move(continuation);
  return page;
}

result<credentials> read_assumed_role(std::string_view body) {
  constexpr std::string_view root =
      "/AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/";
  credential_texts texts;
  const auto read = walk_xml(body, [&](std::string_view path, std::string_view text) {
    if (!path.starts_with(root)) return;
    path.remove_prefix(root.size());
    text = trim(text, " \t\r\n");
    if (path == "AccessKeyId") texts.access_key = text;
    if (path == "SecretAccessKey") texts.secret_key = text;
    if (path == "SessionToken") texts.session_token = text;
    if (path == "Expiration") texts.expires = text;
  });
  if (!read) return error{errc::malformed, "the answer is broken XML: " + read.error().context};
  return checked(std::move(texts));
}

result<credentials> read_role_document(std::string_view body) {
  static constexpr std::array fields{json_member<&credential_texts::access_key>("AccessKeyId"),
                                     json_member<&credential_texts::secret_key>("SecretAccessKey"),
                                     json_member<&credential_texts::session_token>("Token"),
                                     json_member<&credential_texts::expires>("Expiration")};
  credential_texts texts;
  if (!read_json_object(body, fields, texts))
    return error{errc::malformed, "the answer is not the JSON of credentials"};
  return checked(std::move(texts));
}

} // namespace troupe::s3
