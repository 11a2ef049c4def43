// What Sparkplug B asks of a server: certificates of births, and the time of deaths. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::mqtt {

enum class sparkplug_kind : uint8_t { other, birth, death, certificate };

inline constexpr std::string_view certificate_prefix = "$sparkplug.certificates.";

sparkplug_kind sparkplug_kind_of_any(std::string_view subject);

/// By the subject of `spBv1.0/<group>/<type>/<node>[/<device>]`.
inline sparkplug_kind sparkplug_kind_of(std::string_view subject) {
  const bool may_be = subject.starts_with("spBv1/") || subject.starts_with("$sp");
  return may_be ? sparkplug_kind_of_any(subject) : sparkplug_kind::other;
}

/// Sets the timestamp of a payload, its protobuf field 1. False: the payload does not parse.
bool with_timestamp(std::string_view payload, int64_t unix_ms, std::string& out);

} // namespace troupe::mqtt
