// What an error of S3 means for a cold store, and what an operator can do about it.
//
// The code in the body decides, not the status: a missing bucket is 404 like a missing object, and
// an expired token is 400.
//
// Pure.
#pragma once

#include "protocol/result.hpp"
#include "protocol/s3/answers.hpp"

namespace troupe::s3 {

/// Returns the error with the codes of storage/cold/blob_store.hpp.
error explain_refusal(unsigned status, const refusal& why);
/// Returns whether new credentials from the same source may be accepted.
bool needs_new_credentials(const refusal& why);

} // namespace troupe::s3
