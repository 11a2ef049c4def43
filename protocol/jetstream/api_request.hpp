// How the documents of JetStream's API are read: as nats-server reads them, with its errors word by
// word.
//
// Pure. What a request consists of stands beside its answer: stream_requests.hpp,
// message_requests.hpp, consumer_requests.hpp. A `read_request` fills a request from a body and
// returns what the Go server would refuse it with: invalid JSON (10025), options that exclude each
// other (10003), a body where none is allowed (10038).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/jetstream/api_error.hpp"

namespace troupe {

/// Whether a document may have fields that the server does not know: the option `jetstream.strict`,
/// on by default.
enum class unknown_fields : uint8_t { refused, ignored };

/// Nothing, `{}` or an object without members: what DELETE and CONSUMER.INFO want. Otherwise error
/// 10038.
std::optional<api_error> check_empty_request(std::string_view body);

inline constexpr std::string_view required_api_level_header = "Nats-Required-Api-Level";

/// The error of a request that wants a higher API level than `level` in its header
/// Nats-Required-Api-Level.
std::optional<api_error> check_required_api_level(std::string_view headers, int level);

/// Which page of a list a request asks for.
struct api_offset {
  int64_t offset = 0; // never negative once read
  bool operator==(const api_offset&) const = default;
};

/// A page as its response describes it.
struct api_page {
  int64_t total = 0;
  int64_t offset = 0;
  int64_t limit = 0;
};
inline constexpr int64_t names_per_page = 1024;
inline constexpr int64_t infos_per_page = 256;
inline constexpr int64_t subjects_per_page = 100'000;

} // namespace troupe
