// Reads the bodies of S3's answers, and of those that bring credentials.
//
// Pure. Safe on any bytes. No error repeats a part of its input, which may hold a secret.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/result.hpp"

namespace troupe::s3 {

/// The parts of an error that are safe in a log. Its message may repeat a token, and is left out.
struct refusal {
  std::string code;   // empty if the body has none
  std::string region; // of the bucket, if the request has named another one
};
/// Reads an error of S3 or STS. Both fields have only letters, digits, `-`, `_` and `.`.
refusal read_refusal(std::string_view body);
/// Returns the text if it would do as such a field, and the empty one otherwise.
std::string as_plain_word(std::string_view text);

struct listed_object {
  std::string key;
  uint64_t size = 0;
  bool is_archived = false;
};
struct listing_page {
  std::vector<listed_object> objects;
  std::vector<std::string> prefixes;
  std::optional<std::string> continuation; // nothing: this is the last page
};
/// Reads an answer to ListObjectsV2. `malformed` unless it is whole, and says whether more follow.
result<listing_page> read_listing(std::string_view body);

struct credentials {
  std::string access_key, secret_key;
  std::string session_token;        // may be empty
  std::optional<int64_t> expires{}; // nanoseconds since 1970
  bool operator==(const credentials&) const = default;
};
/// Returns whether a key or token can stand in a header: printable ASCII without a blank.
bool is_header_word(std::string_view text);
/// Reads an answer to AssumeRoleWithWebIdentity.
result<credentials> read_assumed_role(std::string_view body);
/// Reads the JSON that the endpoint of a container or an instance gives.
result<credentials> read_role_document(std::string_view body);

} // namespace troupe::s3
