#include "actors/ocsp/link_staples.hpp"

#include <openssl/err.h>
#include <openssl/x509.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/observe/logger.hpp"
#include "actors/ocsp/answer_cache.hpp"
#include "actors/ocsp/peer_core.hpp"
#include "actors/ocsp/responder_request.hpp"
#include "actors/reactor/tls_files.hpp"
#include "actors/reactor/tls_session.hpp"
#include "protocol/url.hpp"

namespace troupe {
namespace {

/// Above the default timeout of a handshake: a late response serves the peer's next attempt.
constexpr std::chrono::seconds link_responder_timeout{5};

bool has_signed_link_certificate(X509* issuer, X509* cert) {
  // Errors left in OpenSSL's queue would fail the handshake.
  ERR_set_mark();
  const bool has_signed =
      X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(cert)) == 0
      && X509_verify(cert, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return has_signed;
}

/// `make_tls_context` reports the files that do not load.
std::vector<x509_ptr> own_link_certificates(const config::tls_options& own) {
  std::vector<x509_ptr> all;
  for (const config::cert_pair& files : own.certs) {
    auto chain = load_certificate_chain(files.cert_file, files.key_file);
    if (!chain) continue;
    for (x509_ptr& one : chain->certs)
      all.push_back(std::move(one));
  }
  return all;
}

class link_staples {
public:
  link_staples(const std::string& kind, const config::tls_options& own,
               config::ocsp_options options, std::stop_token stop)
      : peer_(kind + " peer"), own_(own_link_certificates(own)), options_(std::move(options)),
        stop_(std::move(stop)) {}

  result<void> check(peer_staple shown) {
    if (shown.issuer == nullptr) {
      if (has_signed_link_certificate(shown.cert, shown.cert)) return {};
      shown.issuer = own_issuer_of(shown.cert);
    }
    if (shown.issuer == nullptr)
      return refuse(shown, "failed to get issuer certificate for " + peer_);
    if (shown.der.empty()) return check_at_responder(shown);
    const auto answer = read_ocsp_answer(shown.der, shown.cert, shown.issuer, now());
    if (!answer)
      return refuse(shown,
                    "failed to parse OCSP response from " + peer_ + ": " + answer.error().context);
    if (ruling(*answer) == staple_ruling::needs_refresh) return check_at_responder(shown);
    return require_good(shown, *answer);
  }

private:
  static wall_seconds now() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  }

  static result<void> refuse(const peer_staple& shown, const std::string& why) {
    return error{errc::unauthorized, why + " (" + describe_certificate(shown.cert) + ")"};
  }

  /// If `ca_file` lists the peers themselves, stapling needs the authority in `cert_file`.
  X509* own_issuer_of(X509* cert) const {
    for (const x509_ptr& one : own_)
      if (has_signed_link_certificate(one.get(), cert)) return one.get();
    return nullptr;
  }

  /// The configured responders may not know the authority of another cluster.
  std::vector<std::string> responders_for(const peer_staple& shown) const {
    std::vector<std::string> urls = options_.urls;
    const auto add_from = [&](X509* cert) {
      for (std::string& url : ocsp_responders(cert))
        if (std::ranges::count(urls, url) == 0) urls.push_back(std::move(url));
    };
    add_from(shown.cert);
    for (const x509_ptr& one : own_)
      if (has_signed_link_certificate(shown.issuer, one.get())) add_from(one.get());
    return urls;
  }

  staple_ruling ruling(const ocsp_answer& answer) const {
    return rule_on_staple(answer, options_.allowed_clockskew, now());
  }

  result<void> require_good(const peer_staple& shown, const ocsp_answer& answer) const {
    const staple_ruling found = ruling(answer);
    if (found == staple_ruling::good) return {};
    if (found == staple_ruling::bad_status)
      return refuse(shown, "bad status for OCSP Staple from " + peer_ + ": "
                               + std::string(to_text(answer.status)));
    return refuse(shown, "OCSP staple from " + peer_ + " not current");
  }

  result<void> check_at_responder(const peer_staple& shown) {
    const std::string key = certificate_sha256(shown.cert);
    {
      const std::lock_guard lock(mutex_);
      const kept_answer* const known = cache_.find(key);
      if (known != nullptr && ruling(known->said) == staple_ruling::good) return {};
    }
    const auto answer = fetch_status(shown);
    if (!answer)
      return refuse(shown, peer_ + " missing OCSP Staple, and no status from its responder: "
                               + answer.error().context);
    const std::lock_guard lock(mutex_);
    cache_.put(key, kept_answer{{}, now(), *answer, {}});
    return require_good(shown, *answer);
  }

  result<ocsp_answer> fetch_status(const peer_staple& shown) const {
    if (!shown.may_wait) return error{errc::unavailable, "this step of the handshake cannot wait"};
    const auto question = ocsp_question(shown.cert, shown.issuer);
    if (!question) return question.error();
    std::string why = "the certificate names none";
    for (const std::string& url : responders_for(shown)) {
      const auto der = ask_ocsp_responder(url, *question, link_responder_timeout, stop_);
      auto answer = der ? read_ocsp_answer(*der, shown.cert, shown.issuer, now())
                        : result<ocsp_answer>(der.error());
      if (answer) return answer;
      const std::string& text = answer.error().context;
      why = redacted_url(url) + ": " + text.substr(0, text.find('\n'));
    }
    // The handshake may have timed out, and then nothing else tells the cause.
    log::warn("No OCSP status for {} {}: {}. It is refused until a responder is reachable: name "
              "one in ocsp {{ urls }}, or {} on that server",
              peer_, describe_certificate(shown.cert), why,
              shown.has_dialed ? "run this release with stapling" : "enable stapling");
    return error{errc::unavailable, why};
  }

  const std::string peer_;
  const std::vector<x509_ptr> own_; // with their chains
  const config::ocsp_options options_;
  const std::stop_token stop_;
  std::mutex mutex_; // of the cache
  answer_cache cache_{config::ocsp_cache_options{}};
};

} // namespace

staple_check make_staple_check(const std::string& kind, const config::tls_options& own,
                               const config::ocsp_options& options, const std::stop_token& stop) {
  const auto staples = std::make_shared<link_staples>(kind, own, options, stop);
  return [staples](const peer_staple& shown) { return staples->check(shown); };
}

} // namespace troupe
