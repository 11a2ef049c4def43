// Whatever S3 answers, a log gets only plain words, a header no line break, and a listing that was
// cut short is no listing.
#include <algorithm>

#include "protocol/s3/refusals.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace troupe;
  const std::string_view body{reinterpret_cast<const char*>(data), size};
  const s3::refusal why = s3::read_refusal(body);
  const error explained = s3::explain_refusal(404, why);
  if ((explained.code == errc::not_found) != (why.code == "NoSuchKey")) __builtin_trap();
  if (std::ranges::any_of(explained.context, [](char c) { return c < ' ' || c > '~'; }))
    __builtin_trap();
  for (const auto& keys : {s3::read_assumed_role(body), s3::read_role_document(body)})
    if (keys && (keys->access_key + keys->secret_key + keys->session_token).contains('\n'))
      __builtin_trap();
  const size_t end = body.find("</ListBucketResult");
  if (end != body.npos && s3::read_listing(body.substr(0, end))) {
    // Only a document that had ended before may still be read.
    if (s3::read_listing(body) && !body.contains("<!--") && !body.contains("<?")) __builtin_trap();
  }
  return 0;
}
