// Which of two JWTs of an account counts, and whether a deletion covers one. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

inline constexpr std::string_view jwt_older_text =
    "jwt is older than the stored jwt, it must be re-issued";
inline constexpr std::string_view jwt_deleted_text = "jwt was deleted, it must be re-issued";
inline constexpr std::string_view jwt_reissued_text = "jwt was re-issued after the delete";

/// How a JWT came. It decides between JWTs of the same second, which `iat` cannot order.
enum class jwt_origin : uint8_t {
  push,    // replaces the held one
  peer,    // the greater text counts, so that all servers end with the same
  preload, // yields: it is offered again at each start, also after a push
};

enum class jwt_verdict : uint8_t {
  taken,
  same,      // as the held one
  older,     // than the held one
  deleted,   // issued no later than the account's deletion
  contested, // a peer still has the JWT that a push of the same second replaced here
};

struct jwt_version {
  std::string_view text;
  int64_t issued_at = 0;
};

/// `taken`, `same` or `older`.
constexpr jwt_verdict order_jwts(jwt_version held, jwt_version offered, jwt_origin origin) {
  if (offered.text == held.text) return jwt_verdict::same;
  if (offered.issued_at != held.issued_at)
    return offered.issued_at > held.issued_at ? jwt_verdict::taken : jwt_verdict::older;
  const bool wins =
      origin == jwt_origin::push || (origin == jwt_origin::peer && offered.text > held.text);
  return wins ? jwt_verdict::taken : jwt_verdict::older;
}

constexpr bool deletion_covers(int64_t deleted_at, int64_t issued_at) {
  return issued_at <= deleted_at;
}

} // namespace troupe
