// Texts as a log may show them: with [REDACTED] where passwords, tokens, JWTs and signatures stood.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

enum class user_field : bool { shown, hidden };

/// CONNECT's argument with the values of pass, password, auth_token, jwt, sig, proxy_sig and nkey
/// replaced; field names count in any case, and escaped ones are hidden too, as nobody honest
/// escapes them. It also hides a JWT in any field, and keeps all other bytes. It cuts invalid JSON
/// at the first error, since the rest may hold a secret.
std::string redact_connect(std::string_view json, user_field user = user_field::shown);

/// Replaces only JWTs of three parts. For a user name: a client may send its token there.
std::string redact_jwts(std::string_view text);

/// A message about something that a person wrote: what is a secret by its form is replaced, wherever
/// it stands. These are seeds of nkeys, JWTs, bcrypt hashes, and what an URL says before its host.
std::string redact_message(std::string_view text);

} // namespace troupe
