// Judges a message of a user with roles: its subject, its reply subject, its headers, and the body
// of a JetStream call. It refuses all that its tables lack; docs/guides/roles.md has the
// rights.
//
// The caller maps the subject first, and checks it against the user's `permissions` too.
// Pure, and safe on any bytes. A body is parsed only within the API's bounds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/auth_core.hpp"
#include "protocol/jetstream/api_subject.hpp"

namespace troupe {

struct guarded_message {
  std::string_view subject{}, reply{}, headers{}, body{};
};

/// The user's account and node. `session/account_guard_port.hpp` implements it.
class guard_port {
public:
  virtual std::string_view account_name() const = 0;
  /// Why no message with a scope may be sent; empty: it may.
  virtual std::string_view scope_objection() const = 0;
  /// The option `request_size_factor`.
  virtual size_t size_factor() const = 0;
  /// Each subject that the account's mappings can make of this literal one, or else itself.
  virtual std::vector<std::string> destinations_of(std::string_view subject) const = 0;
  /// Whether a service import takes the subject, or a part of the filter, to a JetStream API.
  virtual bool is_imported_api(std::string_view subject) const = 0;
  /// Whether a service import or stream export takes this literal subject to another account.
  virtual bool is_imported(std::string_view subject) const = 0;

protected:
  ~guard_port() = default;
};

struct guard_verdict {
  std::string refusal{};      // names the missing right; empty: the message may go
  std::string scope{};        // not empty: it may go only after `add_scope` with this value
  bool lacks_subject = false; // the missing right is `publish` on the message's own subject

  bool is_allowed() const { return refusal.empty(); }
};

/// `+ACK` after `add_scope`.
struct scoped_ack {
  std::string payload;
  int32_t header_bytes = -1;
  std::string scope{}; // for the audit log
};

/// Allows all to a user without roles. `is_answer`: the session has got a request with this subject
/// as its reply.
guard_verdict guard_message(const user_rules& user, const guard_port& port,
                            const guarded_message& message, bool is_answer = false);

/// Returns whether an answer to this subject needs no further right. The subject has no prefix of
/// the server.
bool is_plain_subject(const guard_port& port, std::string_view subject);

/// True: these headers, or none, change no verdict on a plain subject. False: they may.
bool are_plain_headers(std::string_view block);

/// The missing right to have the server or another client publish there; empty: none is missing.
std::string guard_destination(const user_rules& user, const guard_port& port,
                              std::string_view subject);

struct refusal_answer {
  std::string headers{}, body{};
};
/// Whether the sender reads an answer as an error. Any answer would confirm an ack.
bool takes_refusal_answer(std::string_view subject);
/// Status 403 for a pull or a direct get, and otherwise the API's error with code 403.
refusal_answer answer_to_refused(std::string_view subject, std::string_view why);

/// For the audit log: "stream.purge". Empty for an unknown call.
std::string_view action_of(api_call call);
bool is_changing_call(api_call call);

} // namespace troupe
