// The permissions of users whose signing key has a scope: its template, filled in.
//
// Templates know {{name()}}, {{subject()}}, {{account-name()}}, {{account-subject()}}, {{tag(x)}}
// and {{account-tag(x)}}. A tag with several values makes one rule for each, several tags all their
// combinations, 4096 rules at most. A rule that comes out as no valid subject is left out of an
// allow list, and refuses the user when it was to deny.
//
// Pure. Errors: `unauthorized` with the reason for the log.
#pragma once

#include <functional>
#include <optional>

#include "protocol/auth/claims.hpp"
#include "protocol/result.hpp"

namespace troupe {

inline constexpr size_t max_template_expansions = 4096;

result<user_permission_limits> fill_template(const user_scope& scope, const user_claims& user,
                                             const account_claims& account);

/// A user of a scoped key must not state permissions or limits of its own.
bool states_nothing(const user_permission_limits& limits);

// -- in roles: {{claim(/pointer)}} and {{namespace()}} -------------------------------------------

/// The claim at a JSON pointer as text; nothing if it is missing, a list or an object.
using claim_lookup = std::function<std::optional<std::string>(std::string_view pointer)>;

/// The claim that {{namespace()}} stands for.
inline constexpr std::string_view namespace_claim = "/kubernetes.io/namespace";

/// The pointers that the templates in `text` read. Errors: `unauthorized` with the fault.
result<std::vector<std::string>> claims_in_template(std::string_view text);

/// With a plain token for each template, so that the rest can be checked.
std::string sample_of_template(std::string_view text);

/// A JSON pointer (RFC 6901) other than the empty one.
bool is_claim_pointer(std::string_view text);

/// The claim if it is a plain token: at most 255 ASCII letters, digits and `-_:@|=`. Else empty.
std::string plain_claim(const claim_lookup& claims, std::string_view pointer);

/// Nothing unless each claim is a plain token. A claim cannot put `_` first, which begins reserved
/// subjects, nor hold the character that parts it from a further template or `*` in its token:
/// "{{..}}-*" would give "a" the names of "a-b".
std::optional<std::string> fill_claims(std::string_view text, const claim_lookup& claims);

} // namespace troupe
