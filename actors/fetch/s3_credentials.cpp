#include "actors/fetch/s3_credentials.hpp"

#include <algorithm>
#include <string>
#include <variant>

#include "config/read_file.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/text.hpp"
#include "protocol/url.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr auto renewal_pause = 5s, source_timeout = 10s;
constexpr size_t max_token_file_bytes = 64 * 1024;

result<std::string> read_token_file(const std::string& path) {
  const auto text = config::read_file(path, max_token_file_bytes);
  if (!text) return error{errc::unavailable, text.error().context};
  return std::string(*text);
}

/// A proxy cannot reach an endpoint of this machine, and must not see its answer.
http_question local_question(std::string url) {
  return {.url = std::move(url), .uses_proxy = false};
}

/// Asks a source for its keys; a visitor of `credential_source`.
struct key_request {
  const s3_ports& ports;
  const std::shared_ptr<const fetch_tls>& tls;
  const std::stop_token& stop;

  result<std::string> token_in(const std::string& path) const {
    auto text = ports.read_token(path);
    if (!text) return text;
    const std::string_view token = trim(*text, " \t\r\n");
    if (s3::is_header_word(token)) return std::string{token};
    return error{errc::malformed, go_quote(path) + " does not have one token"};
  }

  result<std::string> body_of(http_question question) const {
    const std::string shown = go_quote(redacted_url(question.url));
    question.timeout = source_timeout;
    question.tls = tls;
    question.follows_redirects = false;
    auto answer = ports.fetch(std::move(question), stop);
    if (!answer) return answer.error();
    if (answer->status == 200) return std::move(answer->body);
    const std::string code = s3::read_refusal(answer->body).code;
    return error{errc::unauthorized, shown + " has answered with status "
                                         + std::to_string(answer->status)
                                         + (code.empty() ? "" : ", " + code)};
  }

  result<s3::credentials> operator()(const config::fixed_keys& from) const {
    return s3::credentials{from.access_key, from.secret_key, from.session_token};
  }

  result<s3::credentials> operator()(const config::web_identity_source& from) const {
    const auto token = token_in(from.token_file);
    if (!token) return token.error();
    const std::string form = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15"
                             "&RoleSessionName=troupe&RoleArn="
                             + query_escaped(from.role_arn)
                             + "&WebIdentityToken=" + query_escaped(*token);
    const auto body = body_of({.method = "POST", .url = from.endpoint, .body = form});
    return body ? s3::read_assumed_role(*body) : body.error();
  }

  result<s3::credentials> operator()(const config::container_source& from) const {
    http_question question = local_question(from.endpoint);
    if (!from.token_file.empty()) {
      const auto token = token_in(from.token_file);
      if (!token) return token.error();
      question.headers.emplace_back("Authorization", *token);
    }
    const auto body = body_of(std::move(question));
    return body ? s3::read_role_document(*body) : body.error();
  }

  result<s3::credentials> operator()(const config::instance_source& from) const {
    http_question question = local_question(from.endpoint + "/latest/api/token");
    question.method = "PUT";
    question.headers = {{"X-aws-ec2-metadata-token-ttl-seconds", "60"}};
    const auto token = body_of(std::move(question));
    if (!token) return token.error();
    if (!s3::is_header_word(*token)) return error{errc::malformed, "the instance gives no token"};
    question = local_question(from.endpoint + "/latest/meta-data/iam/security-credentials/");
    question.headers = {{"X-aws-ec2-metadata-token", *token}};
    const auto roles = body_of(question);
    if (!roles) return roles.error();
    const std::string role = roles->substr(0, roles->find_first_of("\r\n"));
    if (!s3::is_header_word(role)) return error{errc::malformed, "the instance has no role"};
    question.url += query_escaped(role);
    const auto body = body_of(std::move(question));
    return body ? s3::read_role_document(*body) : body.error();
  }
};

} // namespace

s3_ports s3_ports::of_system() {
  return {http_fetch, read_token_file,
          [] { return std::chrono::system_clock::now().time_since_epoch(); }};
}

std::optional<result<s3::credentials>> s3_credentials::known(bool takes_old_keys) {
  const nanoseconds now = ports_.wall_time();
  const std::lock_guard lock(mutex_);
  const bool is_due = now >= renew_at_ || now < asked_at_;
  // The store judges the expiry of keys that were just issued: this machine's clock may be wrong.
  if (keys_ && (!is_due || (takes_old_keys && now.count() < keys_->expires))) return *keys_;
  if (!is_due) return failure_;
  return std::nullopt;
}

result<s3::credentials> s3_credentials::get(const std::stop_token& stop) {
  std::unique_lock turn(asking_, std::try_to_lock);
  if (auto keys = known(!turn)) return std::move(*keys);
  if (!turn) {
    turn.lock();
    if (auto keys = known(false)) return std::move(*keys);
  }
  auto fresh = std::visit(key_request{ports_, tls_, stop}, source_);
  const nanoseconds now = ports_.wall_time();
  const std::lock_guard lock(mutex_);
  asked_at_ = now;
  renew_at_ = now + renewal_pause;
  if (fresh) {
    keys_ = std::move(*fresh);
    const nanoseconds expires{keys_->expires.value_or(INT64_MAX)};
    if (expires > now) renew_at_ = std::max(renew_at_, now + (expires - now) / 2);
    return *keys_;
  }
  failure_ = {errc::unauthorized, "getting cold_storage.credentials: " + fresh.error().context};
  if (keys_ && now.count() < keys_->expires) return *keys_;
  keys_.reset();
  return failure_;
}

void s3_credentials::note_refusal(const s3::credentials& refused) {
  const std::lock_guard lock(mutex_);
  if (keys_ == refused) renew_at_ = std::min(renew_at_, asked_at_ + renewal_pause);
}

} // namespace troupe
