#include "actors/ocsp/link_staples.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/fetch/http_url.hpp"
#include "actors/observe/logger.hpp"
#include "actors/ocsp/answer_cache.hpp"
#include "actors/ocsp/peer_core.hpp"
#include "actors/ocsp/responder_request.hpp"
#include "actors/reactor/tls_session.hpp"

namespace troupe {
namespace {

/// Above the default timeout of a handshake: a late response serves the peer's next attempt.
constexpr std::chrono::seconds link_responder_timeout{5};

class link_staples {
public:
  link_staples(const std::string& kind, config::ocsp_options options, std::stop_token stop)
      : peer_(kind + " peer"), options_(std::move(options)), stop_(std::move(stop)) {}

  result<void> check(const peer_staple& shown) {
    if (shown.issuer == nullptr)
      return refuse(shown, "failed to get issuer certificate for " + peer_);
    if (shown.der.empty())
      return shown.has_dialed || !must_staple(shown.cert)
                 ? check_at_responder(shown)
                 : refuse(shown, peer_ + " missing OCSP Staple");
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
    // The configured responders may not know the authority of another cluster.
    std::vector<std::string> urls = options_.urls;
    for (std::string& url : ocsp_responders(shown.cert))
      if (std::ranges::count(urls, url) == 0) urls.push_back(std::move(url));
    std::string why = "the certificate names none";
    for (const std::string& url : urls) {
      const auto der = ask_ocsp_responder(url, *question, link_responder_timeout, stop_);
      auto answer = der ? read_ocsp_answer(*der, shown.cert, shown.issuer, now())
                        : result<ocsp_answer>(der.error());
      if (answer) return answer;
      const std::string& text = answer.error().context;
      why = redacted_url(url) + ": " + text.substr(0, text.find('\n'));
    }
    // The handshake may have timed out, and then nothing else tells the cause.
    log::warn("No OCSP status for {} {}: {}", peer_, describe_certificate(shown.cert), why);
    return error{errc::unavailable, why};
  }

  const std::string peer_;
  const config::ocsp_options options_;
  const std::stop_token stop_;
  std::mutex mutex_; // of the cache
  answer_cache cache_{config::ocsp_cache_options{}};
};

} // namespace

staple_check make_staple_check(const std::string& kind, const config::ocsp_options& options,
                               const std::stop_token& stop) {
  const auto staples = std::make_shared<link_staples>(kind, options, stop);
  return [staples](const peer_staple& shown) { return staples->check(shown); };
}

} // namespace troupe
