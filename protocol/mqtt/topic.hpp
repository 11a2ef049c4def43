// Topics and topic filters as NATS subjects, and subjects as topics. Pure.
//
// As in nats-server, a level becomes a token, an empty level `/`, and a dot `//`. nats-server
// writes `/` in no other way, so `/` with two hex digits stands for what a subject cannot hold:
// white space, DEL, and `*` or `>` as a whole level. Every topic comes back as it was.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/mqtt/packet.hpp"

namespace troupe::mqtt {

/// The subjects of the servers' own MQTT traffic.
inline constexpr std::string_view internal_prefix = "$MQTT.";

/// `topic` is a text. False: it is empty, or has a wildcard or a control character.
bool to_subject(std::string_view topic, std::string& subject);

/// False: no valid topic has that subject.
bool to_topic(std::string_view subject, std::string& topic);

struct converted_filter {
  std::string subject;
  /// Of a shared subscription: its whole text as a word, since NATS merges queue groups of one name
  /// across filters and MQTT must not.
  std::string queue;
};

/// `filter` is a text. Nothing: it is no valid filter. In 3.1.1 `*` and `>` are wildcards too.
std::optional<converted_filter> convert_filter(std::string_view filter, version level);

/// `a/#` matches `a` too: the subject `a` for `a.>`. Empty where the filter has no such parent.
constexpr std::string_view parent_of(std::string_view subject) {
  return subject.ends_with(".>") ? subject.substr(0, subject.size() - 2) : std::string_view();
}

/// A filter whose first level is a wildcard matches no topic that begins with `$`.
constexpr bool hides_dollar_topics(std::string_view filter) {
  return filter == ">" || filter == "*" || filter.starts_with("*.");
}

/// Whether an MQTT subscription with the subject `filter` matches, its parent level included.
bool filter_matches(std::string_view filter, std::string_view subject);

/// The share name within a `converted_filter::queue`; any other queue name as it is.
std::string_view share_name_of(std::string_view queue);

} // namespace troupe::mqtt
