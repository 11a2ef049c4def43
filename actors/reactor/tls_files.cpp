#include "actors/reactor/tls_files.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "actors/reactor/pem_blocks.hpp"
#include "config/read_file.hpp"
#include "protocol/utf8.hpp"

namespace troupe {

namespace {

constexpr size_t max_file_bytes = 16 * 1024 * 1024;  // a bundle of all public authorities has 0.2

std::string list_types(const std::vector<std::string>& types) {
  std::string out = "[";
  for (auto& type : types) out += (out.size() > 1 ? " " : "") + type;
  return out + "]";
}

const unsigned char* der_of(const pem_block& block) {
  return reinterpret_cast<const unsigned char*>(block.data.data());
}

x509_ptr certificate_from(const pem_block& block) {
  const unsigned char* at = der_of(block);
  const unsigned char* end = at + block.data.size();
  x509_ptr out(d2i_X509(nullptr, &at, static_cast<long>(block.data.size())));
  // OpenSSL decodes the extensions at their first use. Use them before threads share the certificate.
  if (out) X509_get_extension_flags(out.get());
  ERR_clear_error();
  return out && at == end ? std::move(out) : nullptr;
}

/// Go's words, and what the file's text tells beyond them.
error bad_pem(const std::string& text, const std::string& hint = {}) {
  return {errc::malformed, hint.empty() ? text : text + " (" + hint + ")"};
}

/// Why a file has no block that can be used; empty: its text does not tell.
std::string explain_no_pem(std::string_view text, const std::vector<pem_block>& blocks) {
  if (is_wide_text(text)) return "it is UTF-16 or UTF-32: save it as UTF-8";
  for (const pem_block& block : blocks)
    if (!block.whole) return "the " + block.type + " of line " + std::to_string(block.line) + " is cut off or damaged";
  if (const int line = find_mistyped_pem(text); line > 0)
    return "line " + std::to_string(line) + " needs five plain hyphens at each end";
  return {};
}

result<std::vector<x509_ptr>> parse_certificates(const secret_bytes& text) {
  std::vector<x509_ptr> out;
  std::vector<std::string> skipped;
  const auto blocks = read_pem(text);
  for (const pem_block& block : blocks) {
    if (!block.whole) continue;  // as Go does
    if (block.type != "CERTIFICATE") {
      skipped.push_back(block.type);
      continue;
    }
    x509_ptr one = certificate_from(block);
    if (!one) return bad_pem("x509: malformed certificate", "line " + std::to_string(block.line));
    out.push_back(std::move(one));
  }
  if (!out.empty()) return out;
  if (skipped.empty())
    return bad_pem("tls: failed to find any PEM data in certificate input",
                   explain_no_pem(text, blocks));
  if (skipped.size() == 1 && skipped[0].ends_with("PRIVATE KEY"))
    return bad_pem("tls: failed to find certificate PEM data in certificate input, but did find a "
                   "private key; PEM inputs may have been switched");
  return bad_pem("tls: failed to find \"CERTIFICATE\" PEM block in certificate input after skipping "
                   "PEM blocks of the following types: " + list_types(skipped));
}

result<pkey_ptr> parse_key(const secret_bytes& text) {
  std::vector<std::string> skipped;
  const auto blocks = read_pem(text);
  for (const pem_block& block : blocks) {
    if (!block.whole) continue;
    if (block.type != "PRIVATE KEY" && !block.type.ends_with(" PRIVATE KEY")) {
      skipped.push_back(block.type);
      continue;
    }
    if (block.encrypted)
      return bad_pem("tls: failed to parse private key",
                     "it is encrypted with a passphrase: save it without one");
    const unsigned char* at = der_of(block);
    pkey_ptr key(d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(block.data.size())));
    ERR_clear_error();
    if (key) return key;
    return bad_pem("tls: failed to parse private key");
  }
  if (skipped.empty())
    return bad_pem("tls: failed to find any PEM data in key input", explain_no_pem(text, blocks));
  if (skipped.size() == 1 && skipped[0] == "CERTIFICATE")
    return bad_pem("tls: found a certificate rather than a key in the PEM for the private key");
  return bad_pem("tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after "
                 "skipping PEM blocks of the following types: " + list_types(skipped));
}

/// Why a key does not belong to a certificate, in Go's words; null: it does.
const char* problem_with_pair(X509* cert, EVP_PKEY* key) {
  EVP_PKEY* publics = X509_get0_pubkey(cert);
  if (!publics) return "tls: unknown public key algorithm";
  if (EVP_PKEY_get_base_id(publics) != EVP_PKEY_get_base_id(key))
    return "tls: private key type does not match public key type";
  return EVP_PKEY_eq(publics, key) == 1 ? nullptr : "tls: private key does not match public key";
}

} // namespace

result<certificate_chain> load_certificate_chain(const std::string& cert_file,
                                                 const std::string& key_file, std::string* broken) {
  const auto in_file = [broken](const std::string& file, const error& why) {
    if (broken) *broken = file;
    return why;
  };
  auto cert_text = config::read_file(cert_file, max_file_bytes);
  if (!cert_text) return cert_text.error();
  auto key_text = config::read_file(key_file, max_file_bytes);
  if (!key_text) return key_text.error();
  auto certs = parse_certificates(*cert_text);
  if (!certs) return in_file(cert_file, certs.error());
  auto key = parse_key(*key_text);
  if (!key) return in_file(key_file, key.error());
  if (auto why = problem_with_pair(certs->front().get(), key->get()))
    return in_file(cert_file + ", " + key_file, bad_pem(why));
  return certificate_chain{std::move(*certs), std::move(*key)};
}

result<std::vector<x509_ptr>> load_authorities(const std::string& ca_file) {
  auto text = config::read_file(ca_file, max_file_bytes);
  if (!text) return text.error();
  std::vector<x509_ptr> out;
  const auto blocks = read_pem(*text);
  for (const pem_block& block : blocks)
    if (block.whole && block.type == "CERTIFICATE")
      if (auto one = certificate_from(block)) out.push_back(std::move(one));
  if (out.empty())
    return bad_pem(ca_file + ": failed to parse root ca certificate", explain_no_pem(*text, blocks));
  return out;
}

std::vector<int> find_broken_certificates(const std::string& file) {
  std::vector<int> out;
  const auto text = config::read_file(file, max_file_bytes);
  if (!text) return out;
  for (const pem_block& block : read_pem(*text))
    if (block.type == "CERTIFICATE" && (!block.whole || !certificate_from(block))) out.push_back(block.line);
  return out;
}

std::optional<std::chrono::sys_seconds> read_asn1_time(const ASN1_TIME* time) {
  std::tm when{};
  if (ASN1_TIME_to_tm(time, &when) != 1) return std::nullopt;
  return std::chrono::sys_seconds(std::chrono::seconds(::timegm(&when)));
}

} // namespace troupe
