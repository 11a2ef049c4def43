#include "protocol/s3/refusals.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace troupe::s3 {
namespace {

struct known_refusal {
  std::string_view code;
  errc kind;
  std::string_view advice;
};

constexpr std::string_view check_region = "check cold_storage.region and cold_storage.endpoint",
                           check_keys = "check cold_storage.credentials",
                           renew_keys = "the credentials have expired",
                           make_room = "the store is full; free space there, or raise its quota",
                           wrong_bytes = "the bytes were changed on their way; check the network";

constexpr auto known_refusals = std::to_array<known_refusal>({
    {"NoSuchKey", errc::not_found, "the object is missing"},
    {"InvalidRange", errc::io_failed, "the object was cut short"},
    {"InvalidObjectState", errc::io_failed,
     "the object is archived; restore it, and remove the bucket's lifecycle rule"},
    {"NoSuchBucket", errc::unavailable, "create the bucket, or correct cold_storage.url"},
    {"InvalidBucketName", errc::unavailable, "correct the bucket in cold_storage.url"},
    {"PermanentRedirect", errc::unavailable, check_region},
    {"TemporaryRedirect", errc::unavailable, check_region},
    {"AuthorizationHeaderMalformed", errc::unavailable, check_region},
    {"IllegalLocationConstraintException", errc::unavailable, check_region},
    {"InvalidRegion", errc::unavailable, check_region},
    {"InvalidAccessKeyId", errc::unauthorized,
     "the store does not know the access key; check cold_storage.credentials"},
    {"SignatureDoesNotMatch", errc::unauthorized,
     "the secret key is wrong; check cold_storage.credentials"},
    {"InvalidToken", errc::unauthorized, check_keys},
    {"InvalidTokenId", errc::unauthorized, check_keys},
    {"ExpiredToken", errc::unauthorized, renew_keys},
    {"TokenRefreshRequired", errc::unauthorized, renew_keys},
    {"AccessDenied", errc::unauthorized,
     "allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket for cold_storage.url"},
    {"RequestTimeTooSkewed", errc::unauthorized, "set this machine's clock"},
    {"BadDigest", errc::unavailable, wrong_bytes},
    {"XAmzContentSHA256Mismatch", errc::unavailable, wrong_bytes},
    {"SlowDown", errc::unavailable, "the store throttles requests"},
    {"QuotaExceeded", errc::limit_exceeded, make_room},
    {"XMinioStorageFull", errc::limit_exceeded, make_room},
    {"XMinioAdminBucketQuotaExceeded", errc::limit_exceeded, make_room},
});

known_refusal by_status(unsigned status) {
  if (status == 507) return {{}, errc::limit_exceeded, make_room};
  if (status == 401 || status == 403) return {{}, errc::unauthorized, check_keys};
  if (status >= 500 || status == 429)
    return {{}, errc::unavailable, "the store is failing or busy"};
  return {{}, errc::unavailable, check_region};
}

} // namespace

error explain_refusal(unsigned status, const refusal& why) {
  const auto* const row = std::ranges::find(known_refusals, why.code, &known_refusal::code);
  const known_refusal known = row == known_refusals.end() ? by_status(status) : *row;
  std::string text = "status " + std::to_string(status);
  if (!why.code.empty()) text += ", " + why.code;
  text.append(": ").append(known.advice);
  if (known.advice == check_region && !why.region.empty())
    text += "; the bucket's region is " + why.region;
  return {known.kind, text};
}

bool needs_new_credentials(const refusal& why) {
  return why.code == "ExpiredToken" || why.code == "TokenRefreshRequired"
         || why.code == "InvalidToken" || why.code == "InvalidTokenId"
         || why.code == "InvalidAccessKeyId";
}

} // namespace troupe::s3
