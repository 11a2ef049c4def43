// The header by which a connection confines a request to its user's own consumers, or a list to the
// names that the user may see. It only narrows, so no server has to trust its sender.
//
//   Troupe-Scope: <owner>[,<owner>...] [<name>...]
//
// The guard passes these messages through `add_scope`, after mappings, unless `manage` or a name in
// `consumers` allows them:
//
//   message                                     owner           names
//   CONSUMER.CREATE, INFO, DELETE, PAUSE,       `scope_owner`   none
//     UNPIN, RESET, MSG.NEXT; $JS.ACK, $JS.FC
//   CONSUMER.NAMES, CONSUMER.LIST               `scope_owner`   the stream's `consumers`
//   STREAM.NAMES, STREAM.LIST                   empty           the streams with any right
//
// And these in spite of `manage` or a name, for confinement.hpp:
//
//   STREAM.CREATE, UPDATE, RESTORE              empty           the streams with `manage`
//   CONSUMER.CREATE that pushes to no inbox     `*`             none
//
// No other call reads the header. The guard first asks `account.scopes().objection()`
// (actors/routing/scope_slot.hpp), and checks a creation's filters and the subjects that it sends
// to. The stream's leader refuses the rest with 403: a durable, direct or sourcing consumer, one on
// a work queue, and each use of a consumer with another owner or none.
//
// A server that does not know the header must not serve the message. So it also requires an API
// level that is no number, and an ack, where no server checks that, gets a body of no known kind.
//
// Pure, and safe on any bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/api_error.hpp"

namespace troupe {

inline constexpr std::string_view scope_header = "Troupe-Scope";
/// In Nats-Required-Api-Level, in front of the client's own line.
inline constexpr std::string_view scope_api_level = "scope";
/// For the creation of a consumer that gets no owner.
inline constexpr std::string_view ownerless_scope = "*";
inline constexpr std::size_t most_scope_owners = 64;

/// 32 hex digits of a SHA-256; keep it between acks. `identity` is `user_rules::identity`, and
/// `read_text` is `role_rights::read_text` of the stream.
std::string scope_owner(std::string_view account, std::string_view identity,
                        std::string_view read_text);

/// The header's value. An owner alone is one too. Names may end in `*`.
std::string scope_value(std::string_view owner, std::span<const std::string> names);

/// The payload of a message to `subject` with that scope in place of any other. Updates
/// `header_bytes`, which is -1 without headers. Refuse the message if the result exceeds the
/// server's `max_payload`, over which a leaf node would close its connection.
std::string add_scope(std::string_view subject, std::string_view payload,
                      std::int32_t& header_bytes, std::string_view value);

/// The error of a call that a role does not allow: code 403, with `why` as its description.
api_error forbidden_error(std::string why);

/// Views into the header block. A malformed value allows nothing.
class request_scope {
public:
  /// Nothing: the request is not confined.
  static std::optional<request_scope> of(std::string_view headers);

  /// For a new consumer. Empty unless it names exactly one.
  std::string_view owner() const;
  bool is_ownerless() const { return owners_ == ownerless_scope; }
  bool has_owner(std::string_view wanted) const;
  /// A flag for each of the `sorted` names. O(names + patterns * log names).
  std::vector<bool> named(std::span<const std::string> sorted) const;

private:
  std::string_view owners_, names_;
};

/// Keeps those of the streams that the request may see.
void keep_visible_streams(std::vector<std::string>& names, std::string_view headers);
/// The body of a scoped ack, as its client has sent it.
std::string_view scoped_ack_body(std::string_view body);

} // namespace troupe
