#include "actors/reactor/tls_flaws.hpp"

#include <openssl/x509.h>

#include "actors/reactor/tls_files.hpp"
#include "protocol/time_text.hpp"

namespace troupe {

namespace {

std::string shown_time(std::chrono::sys_seconds t) {
  constexpr int64_t latest_s = INT64_MAX / 1'000'000'000; // what fits in nanoseconds
  return rfc3339_nano(std::min<int64_t>(t.time_since_epoch().count(), latest_s) * 1'000'000'000);
}

/// Whether clients refuse the certificate for its time, in words; empty: they do not.
std::string problem_with_time(const X509* cert, std::chrono::sys_seconds now) {
  const auto begin = read_asn1_time(X509_get0_notBefore(cert));
  const auto end = read_asn1_time(X509_get0_notAfter(cert));
  if (end && *end < now)
    return "the certificate expired at " + shown_time(*end) + ": clients refuse it";
  if (begin && *begin > now)
    return "the certificate is valid from " + shown_time(*begin)
           + " on: clients refuse it until then";
  return {};
}

} // namespace

std::vector<std::string> find_flaws(const tls_context& tls, std::chrono::sys_seconds now) {
  std::vector<std::string> out;
  std::vector<std::string> files;
  for (const own_certificate& one : tls.certificates()) {
    files.push_back(one.cert_file);
    for (const x509_ptr& cert : one.chain.certs)
      if (auto why = problem_with_time(cert.get(), now); !why.empty()) {
        out.push_back(one.cert_file + ": " + why);
        break;
      }
  }
  if (const std::string& file = tls.options().ca_file; !file.empty()) files.push_back(file);
  for (const std::string& file : files)
    for (const int line : find_broken_certificates(file))
      out.push_back(file + ": the certificate of line " + std::to_string(line)
                    + " is cut off or damaged and does not count");
  return out;
}

} // namespace troupe
