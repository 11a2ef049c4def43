// The header by which a connection confines a request to its user's own consumers, or a list to the
// names that the user may see. It only narrows, so no server has to trust its sender.
//
//   Troupe-Scope: <owner>[,<owner>...] [<name>...] [.<term>...]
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
// An owner stands for one identity with one set of `read` filters. The terms (`scope_terms`) add
// the identity alone and the filters themselves, so that a consumer serves its user for as long as
// the user may read all that it delivers. A revocation names the owners of several users.
//
// No other call reads the header. The guard first asks `account.scopes().objection()`
// (actors/routing/scope_slot.hpp), and checks a creation's filters and the subjects that it sends
// to. The stream's leader refuses the rest with 403: a durable, direct or sourcing consumer, one on
// a work queue, and each use of a consumer that `own_consumers.hpp` does not admit.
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
inline constexpr std::string_view scope_api_level = "scope-checks";
/// For the creation of a consumer that gets no owner.
inline constexpr std::string_view ownerless_scope = "*";
inline constexpr std::size_t most_scope_owners = 64;
/// A scope has no room for longer `read` filters. Then only its owners admit a request.
inline constexpr std::size_t max_scope_read_bytes = 4096;

/// 32 hex digits of a SHA-256; keep it between acks. `identity` is `user_rules::identity`, and
/// `read_text` is `role_rights::read_text` of the stream.
std::string scope_owner(std::string_view account, std::string_view identity,
                        std::string_view read_text);

/// Returns the hash that stands for the identity whatever its rights are. It equals no owner.
std::string scope_user(std::string_view account, std::string_view identity);

/// The words of a scope that begin with a dot.
struct scope_terms {
  /// The `scope_user`. With `selects_lost`, those of several users.
  std::vector<std::string> users{};
  /// The user's `read` filters on the stream.
  std::vector<std::string> reads{};
  /// For CONSUMER.CREATE without a filter: the leader chooses filters from `reads`, or refuses.
  bool implies_filters = false;
  /// For a revocation: selects the consumers of the users that neither `reads` nor a name covers.
  bool selects_lost = false;
  /// For STREAM.UPDATE: the positions in `subjects` of those that the stream must have already.
  std::vector<std::size_t> kept_subjects{};

  /// Returns the words to append to a `scope_value`, each after a blank.
  std::string text() const;
};

/// Returns the value without its `read` filters, for a message that has no room for them. It admits
/// no more than the whole value does.
std::string shortened_scope(std::string_view value);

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

  // The terms; see `scope_terms`.
  /// Returns the first of the users, or nothing.
  std::string_view user() const;
  bool has_user(std::string_view wanted) const;
  /// Returns whether one of the `read` filters includes all of `filter`.
  bool reads(std::string_view filter) const;
  std::vector<std::string> read_filters() const;
  bool implies_filters() const;
  bool selects_lost() const;
  /// Returns the positions, with commas between them.
  std::string_view kept_subjects() const;

private:
  std::optional<std::string_view> term(std::string_view key) const;

  std::string_view owners_, names_, terms_, reads_;
};

/// Keeps those of the streams that the request may see.
void keep_visible_streams(std::vector<std::string>& names, std::string_view headers);
/// The body of a scoped ack, as its client has sent it.
std::string_view scoped_ack_body(std::string_view body);

} // namespace troupe
