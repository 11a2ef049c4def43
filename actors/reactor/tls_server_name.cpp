#include "actors/reactor/tls_server_name.hpp"

#include <arpa/inet.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>

#include "actors/reactor/tls_chain_rules.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_pattern.hpp"
#include "protocol/host_port.hpp"

namespace troupe {
namespace {

using server_names = std::vector<std::string>;

/// A certificate may have thousands, and a line of the log is to be read.
constexpr int names_shown_max = 8;

int names_index() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

const server_names& names_of(const SSL* ssl) {
  return *static_cast<const server_names*>(SSL_get_ex_data(ssl, names_index()));
}

using alternative_names = std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)>;

alternative_names alternative_names_of(X509* cert) {
  return {
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(cert, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free};
}

std::string_view bytes_of_name(const ASN1_STRING* value) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
          static_cast<size_t>(ASN1_STRING_length(value))};
}

int check_name(int good, X509_STORE_CTX* store) {
  if (good != 1) return verify_as_go(good, store);
  if (X509_STORE_CTX_get_error_depth(store) != 0) return 1;
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  X509* const cert = X509_STORE_CTX_get_current_cert(store);
  if (std::ranges::any_of(names_of(ssl),
                          [&](const auto& name) { return is_valid_for(cert, name); }))
    return 1;
  X509_STORE_CTX_set_error(store, X509_V_ERR_HOSTNAME_MISMATCH);
  return 0;
}

std::string name_text(const GENERAL_NAME& name) {
  if (name.type == GEN_DNS) return go_quote(bytes_of_name(name.d.dNSName));
  if (name.type != GEN_IPADD) return {};
  const std::string_view bytes = bytes_of_name(name.d.iPAddress);
  std::array<char, INET6_ADDRSTRLEN> text{};
  const bool four = bytes.size() == sizeof(in_addr);
  if (four || bytes.size() == sizeof(in6_addr))
    ::inet_ntop(four ? AF_INET : AF_INET6, bytes.data(), text.data(), text.size());
  return text.data();
}

std::string names_in(X509* cert) {
  const alternative_names all = alternative_names_of(cert);
  std::string out;
  const int count = all ? sk_GENERAL_NAME_num(all.get()) : 0;
  for (int i = 0; i < std::min(count, names_shown_max); ++i) {
    const std::string one = name_text(*sk_GENERAL_NAME_value(all.get(), i));
    if (!one.empty()) out += (out.empty() ? "" : ", ") + one;
  }
  return count > names_shown_max ? out + ", ..." : out;
}

} // namespace

bool is_valid_for(X509* cert, const std::string& name) {
  if (is_ip_address(name)) return X509_check_ip_asc(cert, name.c_str(), 0) == 1;
  const alternative_names all = alternative_names_of(cert);
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME& one = *sk_GENERAL_NAME_value(all.get(), i);
    if (one.type == GEN_DNS && matches_host(bytes_of_name(one.d.dNSName), name)) return true;
  }
  return false;
}

void expect_server(SSL* ssl, const server_names& names, bool insecure) {
  SSL_set_connect_state(ssl);
  SSL_set_ex_data(ssl, names_index(), const_cast<server_names*>(&names));
  SSL_set_verify(ssl, insecure ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                 insecure ? nullptr : check_name);
  const auto host = std::ranges::find_if_not(names, is_ip_address);
  if (host != names.end()) SSL_set_tlsext_host_name(ssl, host->c_str());
}

std::string name_problem(const SSL* ssl) {
  std::string wanted;
  for (const std::string& name : names_of(ssl))
    wanted += (wanted.empty() ? "" : " or ") + name;
  const STACK_OF(X509)* const chain = SSL_get0_verified_chain(ssl);
  const std::string valid = sk_X509_num(chain) > 0 ? names_in(sk_X509_value(chain, 0)) : "";
  if (valid.empty()) return "certificate is not valid for any names, but wanted to match " + wanted;
  return "certificate is valid for " + valid + ", not " + wanted;
}

} // namespace troupe
