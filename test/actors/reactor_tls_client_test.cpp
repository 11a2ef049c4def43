// TLS on the side that has dialed: which servers it takes for the one it wants.
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/reactor/tls_authorities.hpp"
#include "actors/reactor/tls_files.hpp"
#include "actors/reactor/tls_transport.hpp"
#include "protocol/rollback.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

/// A certificate that signs itself, with its key, in files that go away.
class certificate_files {
public:
  explicit certificate_files(const char* alternative_names) {
    char name[] = "/tmp/troupe-tls-XXXXXX";
    REQUIRE(::mkdtemp(name));
    folder_ = name;
    EVP_PKEY* const key = EVP_EC_gen("P-256");
    X509* const cert = X509_new();
    X509_set_version(cert, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(cert), 1);
    X509_gmtime_adj(X509_getm_notBefore(cert), -60);
    X509_gmtime_adj(X509_getm_notAfter(cert), 3600);
    X509_set_pubkey(cert, key);
    X509_NAME* const subject = X509_get_subject_name(cert);
    const std::string common = "subject.example";
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(common.c_str()), -1, -1, 0);
    X509_set_issuer_name(cert, subject);
    if (alternative_names != nullptr) {
      X509_EXTENSION* const more =
          X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, alternative_names);
      X509_add_ext(cert, more, -1);
      X509_EXTENSION_free(more);
    }
    REQUIRE(X509_sign(cert, key, EVP_sha256()) > 0);
    std::FILE* file = std::fopen((folder_ + "/cert").c_str(), "wb");
    PEM_write_X509(file, cert);
    std::fclose(file);
    file = std::fopen((folder_ + "/key").c_str(), "wb");
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    std::fclose(file);
    X509_free(cert);
    EVP_PKEY_free(key);
  }
  ~certificate_files() { std::filesystem::remove_all(folder_); }

  /// Shows itself and trusts itself.
  config::tls_options options() const {
    config::tls_options o;
    o.certs = {{folder_ + "/cert", folder_ + "/key"}};
    o.ca_file = folder_ + "/cert";
    return o;
  }

private:
  std::string folder_;
};

class pipe_end final : public transport {
public:
  pipe_end(std::string& in, std::string& out) : in_(in), out_(out) {}
  io_result read(const iovec* iov, int) override {
    if (in_.empty()) return {io_status::would_block, 0, 0};
    const size_t n = std::min(in_.size(), iov->iov_len);
    std::copy_n(in_.data(), n, static_cast<char*>(iov->iov_base));
    in_.erase(0, n);
    return {io_status::ok, n, 0};
  }
  io_result write(const iovec* iov, int count) override {
    if (count == 0) return {};
    out_.append(static_cast<const char*>(iov->iov_base), iov->iov_len);
    return {io_status::ok, iov->iov_len, 0};
  }
  void close() override {}
  int fd() const override { return -1; }

private:
  std::string &in_, &out_;
};

/// Two servers, one of which dials the other.
struct pair_of_servers {
  pair_of_servers(const config::tls_options& dialing, const config::tls_options& dialed,
                  std::vector<std::string> names, tls_steps steps = tls_steps::here)
      : client(make_tls_client_transport(context_of(dialing), std::move(names),
                                         std::make_unique<pipe_end>(down, up), steps)),
        server(make_tls_transport(context_of(dialed), std::make_unique<pipe_end>(up, down))) {
    for (int i = 0; i < 10 && at_client.status == io_status::would_block; ++i) {
      at_client = client->handshake();
      if (const handshake_step step = client->take_step()) step.run();
      if (at_server.status == io_status::would_block) at_server = server->handshake();
    }
    if (at_server.status == io_status::would_block) at_server = server->handshake();
  }

  static tls_context_ptr context_of(const config::tls_options& options) {
    auto made = make_tls_context(options, tls_purpose::servers);
    REQUIRE(made);
    return *made;
  }

  std::string up, down;
  std::unique_ptr<transport> client, server;
  io_result at_client{io_status::would_block, 0, 0}, at_server{io_status::would_block, 0, 0};
};

} // namespace

TEST_CASE("tls client: the certificate speaks for one of the names", "[reactor]") {
  const certificate_files f("DNS:*.west.example,DNS:localhost,IP:10.0.0.1,IP:::1");
  const auto problem = [&](std::vector<std::string> names) {
    return pair_of_servers(f.options(), f.options(), std::move(names)).client->failure();
  };
  CHECK(problem({"a.west.example"}).empty());
  CHECK(problem({"10.0.0.1"}).empty());
  CHECK(problem({"::1"}).empty());
  CHECK(problem({"10.0.0.2", "elsewhere.example", "localhost"}).empty());
  CHECK(problem({"10.0.0.2", "west.example"})
            .starts_with("tls: failed to verify certificate: x509: certificate is valid for "
                         "\"*.west.example\", \"localhost\", 10.0.0.1, ::1, not 10.0.0.2 or "
                         "west.example (CN=subject.example SHA-256: "));
  CHECK(problem({"a.b.west.example"}) != "");
}

TEST_CASE("tls client: a subject is no name of a server", "[reactor]") {
  const certificate_files f(nullptr);
  pair_of_servers both(f.options(), f.options(), {"subject.example"});
  CHECK(both.at_client.status == io_status::failed);
  CHECK(both.client->failure().find("not valid for any names, but wanted to match subject.example")
        != std::string::npos);
  CHECK(both.server->failure().starts_with("remote error: tls: "));
}

TEST_CASE("tls client: both sides know each other by their certificates", "[reactor]") {
  const certificate_files f("DNS:localhost");
  const tls_steps steps = GENERATE(tls_steps::here, tls_steps::elsewhere);
  const pair_of_servers both(f.options(), f.options(), {"localhost"}, steps);
  REQUIRE(both.client->tls());
  REQUIRE(both.server->tls());
  for (const transport* side : {both.client.get(), both.server.get()}) {
    REQUIRE(side->tls()->peers.size() == 1);
    CHECK(side->tls()->peers[0].subject == "CN=subject.example");
  }
  const std::string said = "hello";
  iovec out{const_cast<char*>(said.data()), said.size()};
  CHECK(both.client->write(&out, 1).bytes == said.size());
  std::string heard(100, 0);
  iovec in{heard.data(), heard.size()};
  heard.resize(both.server->read(&in, 1).bytes);
  CHECK(heard == said);
}

TEST_CASE("tls client: strangers and the nameless are refused on either side", "[reactor]") {
  const certificate_files f("DNS:localhost"), other("DNS:localhost");
  config::tls_options nameless = f.options();
  nameless.certs.clear();
  CHECK(pair_of_servers(f.options(), other.options(), {"localhost"})
            .client->failure()
            .find("signed by unknown authority")
        != std::string::npos);
  CHECK(pair_of_servers(nameless, f.options(), {"localhost"}).server->failure()
        == "tls: client didn't provide a certificate");
  config::tls_options careless = f.options();
  careless.insecure = true;
  CHECK(pair_of_servers(careless, other.options(), {"elsewhere"}).client->failure().empty());
  // Whoever dials may be careless, who is dialed may not.
  CHECK(pair_of_servers(other.options(), careless, {"localhost"}).server->failure() != "");
}

TEST_CASE("tls client: the system's authorities at the paths of other distributions",
          "[reactor][tls]") {
  const char* const given = std::getenv("SSL_CERT_FILE");
  std::optional<std::string> before;
  if (given != nullptr) before = given;
  const rollback restore([&] {
    if (before) ::setenv("SSL_CERT_FILE", before->c_str(), 1);
    else ::unsetenv("SSL_CERT_FILE");
  });
  for (const char* bundle : {"/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
                             "/etc/ssl/cert.pem", "/etc/ssl/certs/ca-certificates.crt"}) {
    CAPTURE(bundle);
    const certificate_files files(nullptr);
    const std::filesystem::path file = files.options().ca_file;
    const std::string root = file.parent_path();
    const auto is_trusted = [&] {
      const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(),
                                                                          X509_STORE_free);
      const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(
          X509_STORE_CTX_new(), X509_STORE_CTX_free);
      trust_system_authorities(store.get(), root);
      const auto own = load_authorities(file);
      X509_STORE_CTX_init(check.get(), store.get(), own->front().get(), nullptr);
      return X509_verify_cert(check.get()) == 1;
    };
    ::unsetenv("SSL_CERT_FILE");
    CHECK_FALSE(is_trusted());
    std::filesystem::create_directories(std::filesystem::path(root + bundle).parent_path());
    std::filesystem::copy_file(file, root + bundle);
    CHECK(is_trusted());
    ::setenv("SSL_CERT_FILE", "/dev/null", 1);
    CHECK_FALSE(is_trusted());
  }
}
