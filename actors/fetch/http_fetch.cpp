#include "actors/fetch/http_fetch.hpp"

#include <curl/curl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <string_view>

#include "actors/fetch/fetch_tls.hpp"
#include "actors/fetch/kept_connections.hpp"
#include "actors/fetch/name_lookup.hpp"
#include "actors/fetch/proxy_core.hpp"
#include "actors/reactor/tls_authorities.hpp"
#include "config/version.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/host_port.hpp"
#include "protocol/system_error.hpp"
#include "protocol/text.hpp"
#include "storage/files/thread_progress.hpp"

namespace troupe {

namespace {

using steady = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr size_t max_header_bytes = 64 * 1024;
constexpr size_t max_reason_bytes = 256;
constexpr size_t max_shown_bytes = 1024;  // of the URL that a server redirects to
constexpr int max_requests = 10;  // of one question, with redirects

error out_of_time(const std::string& what = "context deadline exceeded") {
  return {errc::unavailable, what + " (Client.Timeout exceeded while awaiting headers)"};
}

error stopping() { return {errc::unavailable, "the node is stopping"}; }

/// Of a text that a server may have chosen: one line of ASCII.
std::string one_line(std::string_view text) {
  std::string out;
  for (const char c : text.substr(0, max_reason_bytes))
    if (c >= ' ' && c <= '~' && (c != ' ' || !out.empty())) out += c;
  return out;
}

/// libcurl decodes %XX in the login of a proxy.
std::string with_percent_escaped(const std::string& login) {
  return percent_encoded(login, [](char) { return false; });
}

milliseconds left_until(steady::time_point deadline) {
  return std::chrono::ceil<milliseconds>(deadline - steady::now());
}

std::string value_of(const char* upper, const char* lower) {
  const char* value = std::getenv(upper);
  if (!value || !*value) value = std::getenv(lower);
  return value ? value : "";
}

proxy_variables proxies_of_environment() {
  return {.http = value_of("HTTP_PROXY", "http_proxy"),
          .https = value_of("HTTPS_PROXY", "https_proxy"),
          .no_proxy = value_of("NO_PROXY", "no_proxy"),
          .cgi = !value_of("REQUEST_METHOD", "REQUEST_METHOD").empty()};
}

bool is_address(std::string_view host) {
  return host.find(':') != std::string_view::npos
         || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

/// What a tls block says, for one connection: certificate, key and authorities are shared.
CURLcode set_up_tls(CURL*, void* context, void* given) {
  auto* own = static_cast<SSL_CTX*>(context);
  // Many servers end their answer without an alert; a length that they named is checked all the same.
  SSL_CTX_set_options(own, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_min_proto_version(own, TLS1_2_VERSION);
  if (!given) {
    trust_system_authorities(SSL_CTX_get_cert_store(own));
    return CURLE_OK;
  }
  SSL_CTX* block = static_cast<const fetch_tls*>(given)->get();
  SSL_CTX_set1_cert_store(own, SSL_CTX_get_cert_store(block));
  SSL_CTX_set_min_proto_version(own, static_cast<int>(SSL_CTX_get_min_proto_version(block)));
  X509* certificate = SSL_CTX_get0_certificate(block);
  if (!certificate) return CURLE_OK;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(block, &chain);
  const bool shown = SSL_CTX_use_certificate(own, certificate) == 1
                     && SSL_CTX_use_PrivateKey(own, SSL_CTX_get0_privatekey(block)) == 1
                     && (!chain || SSL_CTX_set1_chain(own, chain) == 1);
  return shown ? CURLE_OK : CURLE_SSL_CERTPROBLEM;
}

/// One request to one server, and its answer. Everything runs inside `run`, on the caller's thread.
class exchange {
public:
  exchange(const http_question& question, const http_url& url)
      : question_(question), url_(url), easy_(curl_easy_init()) {
    if (question.kept) multi_ = question.kept->take();
    is_open_ = multi_ != nullptr;
    if (!is_open_) multi_.reset(curl_multi_init());
  }
  ~exchange() {
    if (easy_ && multi_) curl_multi_remove_handle(multi_.get(), easy_);
    if (easy_) curl_easy_cleanup(easy_);
    if (question_.kept && went_well_) question_.kept->keep(std::move(multi_));
    curl_slist_free_all(headers_);
    curl_slist_free_all(addresses_);
  }
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;

  result<http_answer> run(steady::time_point deadline, const std::stop_token& stop) {
    if (!easy_ || !multi_) return error{errc::unavailable, "no memory or descriptor for a request"};
    result<std::optional<http_proxy>> proxy{std::nullopt};
    if (question_.uses_proxy) proxy = choose_proxy(url_, proxies_of_environment());
    if (!proxy) return proxy.error();
    const http_url& first = *proxy ? (*proxy)->at : url_;
    first_ = bracketed(first.host) + ":" + first.port;
    dial_ = *proxy ? "proxyconnect tcp: dial tcp" : "dial tcp";
    if (auto found = look_up(first, deadline, stop); !found) return found.error();
    set_proxy(*proxy);
    set_request();
    set_tls();
    if (refused_ != CURLE_OK)
      return error{errc::unavailable, std::string("this libcurl cannot be used: ") + curl_easy_strerror(refused_)};
    return perform(deadline, stop);
  }

  /// Where the answer leads; empty: nowhere.
  std::string next() const {
    char* url = nullptr;
    curl_easy_getinfo(easy_, CURLINFO_REDIRECT_URL, &url);
    return url ? url : "";
  }

private:
  template <class T>
  void set(CURLoption option, T value) {
    const CURLcode code = curl_easy_setopt(easy_, option, value);
    if (refused_ == CURLE_OK) refused_ = code;
  }
  void append(curl_slist*& list, const std::string& text) {
    if (curl_slist* longer = curl_slist_append(list, text.c_str())) list = longer;
  }

  /// libcurl would wait for its own lookups when it is to stop, and begin one for each request.
  result<void> look_up(const http_url& first, steady::time_point deadline, const std::stop_token& stop) {
    static name_lookup& names = *new name_lookup(system_addresses);  // its threads may outlive main()
    // A kept connection that has to be made anew must not go to the addresses of its first lookup.
    if (is_open_) set(CURLOPT_DNS_CACHE_TIMEOUT, 0L);
    if (is_open_ || is_address(first.host)) return {};
    const auto found = names.find(first.host, deadline, stop);
    const std::string what = dial_ + ": lookup " + first.host + ": ";
    if (!found) return stop.stop_requested() ? stopping() : out_of_time(what + "i/o timeout");
    if (!*found) return error{found->error().code, what + found->error().context};
    std::string list;
    for (const std::string& address : **found)
      if (address.find('%') == std::string::npos)  // libcurl takes none with a zone
        list += (list.empty() ? "" : ",") + bracketed(address);
    if (list.empty()) return error{errc::unavailable, what + "no such host"};
    append(addresses_, "+" + first.host + ":" + first.port + ":" + list);  // "+": they expire
    set(CURLOPT_RESOLVE, addresses_);
    return {};
  }

  void set_proxy(const std::optional<http_proxy>& proxy) {
    set(CURLOPT_NOPROXY, "");  // it would read the environment by rules of its own
    set(CURLOPT_PROXY, "");
    if (!proxy) return;
    set(CURLOPT_PROXY, (proxy->scheme + "://" + first_).c_str());
    if (!proxy->at.login.empty()) set(CURLOPT_PROXYUSERPWD, with_percent_escaped(proxy->at.login).c_str());
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  }

  void set_request() {
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_QUICK_EXIT, 1L);  // should it look up a name after all, its end waits for no thread
    set(CURLOPT_URL, (url_.origin() + url_.target).c_str());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
    set(CURLOPT_USERAGENT, ("troupe/" + std::string(config::own_version)).c_str());
    set(CURLOPT_FORBID_REUSE, question_.kept ? 0L : 1L);
    if (!url_.login.empty()) set(CURLOPT_USERPWD, url_.login.c_str());
    if (question_.method == "POST") set_body(question_.body);
    if (question_.method == "PUT") set_body(question_.upload);
    if (question_.method == "PUT" || question_.method == "DELETE") set(CURLOPT_CUSTOMREQUEST, question_.method.c_str());
    // libcurl 7.88 would sign a header that is switched off.
    if (question_.signer) set_signer(*question_.signer);
    else append(headers_, "Expect:");  // no asking beforehand
    if (!question_.kept) append(headers_, "Connection: close");
    for (const auto& [name, value] : question_.headers) append(headers_, name + ": " + value);
    set(CURLOPT_HTTPHEADER, headers_);
    set(CURLOPT_ERRORBUFFER, said_.data());
    set(CURLOPT_HEADERFUNCTION, &exchange::on_header);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, &exchange::on_body);
    set(CURLOPT_WRITEDATA, this);
  }

  void set_body(std::string_view body) {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
    set(CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());  // with null it would read the standard input
  }

  void set_signer(const s3_signer& signer) {
    set(CURLOPT_AWS_SIGV4, ("aws:amz:" + signer.region + ":s3").c_str());
    set(CURLOPT_USERNAME, signer.access_key.c_str());
    set(CURLOPT_PASSWORD, signer.secret_key.c_str());
  }

  /// A proxy that speaks TLS is held to the same.
  void set_tls() {
    for (const CURLoption option : {CURLOPT_CAINFO, CURLOPT_CAPATH, CURLOPT_PROXY_CAINFO, CURLOPT_PROXY_CAPATH})
      set(option, static_cast<char*>(nullptr));  // set_up_tls says whom to trust
    set(CURLOPT_SSL_CTX_FUNCTION, &set_up_tls);
    set(CURLOPT_SSL_CTX_DATA, const_cast<fetch_tls*>(question_.tls.get()));
    if (!question_.tls || !question_.tls->insecure()) return;
    for (const CURLoption option : {CURLOPT_SSL_VERIFYPEER, CURLOPT_SSL_VERIFYHOST, CURLOPT_PROXY_SSL_VERIFYPEER,
                                    CURLOPT_PROXY_SSL_VERIFYHOST})
      set(option, 0L);
  }

  result<http_answer> perform(steady::time_point deadline, const std::stop_token& stop) {
    set(CURLOPT_TIMEOUT_MS, static_cast<long>(std::max(left_until(deadline), milliseconds(1)).count()));
    curl_multi_add_handle(multi_.get(), easy_);
    const std::stop_callback wake(stop, [this] { curl_multi_wakeup(multi_.get()); });
    for (int running = 1; running > 0;) {
      if (stop.stop_requested()) return stopping();
      const milliseconds left = left_until(deadline);
      if (left <= milliseconds(0)) return out_of_time();
      if (curl_multi_perform(multi_.get(), &running) != CURLM_OK) return error{errc::unavailable, "the request failed"};
      if (running > 0) curl_multi_poll(multi_.get(), nullptr, 0, static_cast<int>(left.count()), nullptr);
    }
    int others = 0;
    const CURLMsg* done = curl_multi_info_read(multi_.get(), &others);
    if (!done) return error{errc::unavailable, "the request failed"};
    if (done->data.result != CURLE_OK) return failure(done->data.result);
    long status = 0;
    curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    answer_.status = static_cast<unsigned>(status);
    went_well_ = true;
    return std::move(answer_);
  }

  static size_t on_header(char* data, size_t, size_t size, void* self) {
    auto& me = *static_cast<exchange*>(self);
    me.header_bytes_ += size;
    me.too_large_ = me.header_bytes_ > max_header_bytes;
    const std::string_view line(data, size);
    if (line.starts_with("HTTP/")) me.take_reason(line);
    else if (const size_t colon = line.find(':'); colon != std::string_view::npos && !me.too_large_)
      me.answer_.headers.emplace_back(line.substr(0, colon), trim(line.substr(colon + 1), " \t\r\n"));
    return me.too_large_ ? 0 : size;
  }

  /// "HTTP/1.1 404 Not Found": the text behind the status.
  void take_reason(std::string_view line) {
    const size_t status = std::min(line.find(' '), line.size());
    const size_t reason = std::min(line.find(' ', status + 1), line.size());
    answer_.reason = one_line(line.substr(reason));
    answer_.headers.clear();  // of an interim answer
  }

  static size_t on_body(char* data, size_t, size_t size, void* self) {
    auto& me = *static_cast<exchange*>(self);
    me.too_large_ = size > me.question_.max_body_bytes - me.answer_.body.size();
    if (me.too_large_) return 0;
    me.answer_.body.append(data, size);
    return size;
  }

  error failure(CURLcode code) const {
    if (too_large_) return {errc::limit_exceeded, "the answer is too large"};
    const std::string text = one_line(said_[0] ? said_.data() : curl_easy_strerror(code));
    switch (code) {
      case CURLE_OPERATION_TIMEDOUT: return out_of_time();
      case CURLE_GOT_NOTHING:
      case CURLE_PARTIAL_FILE: return {errc::unavailable, "EOF"};
      case CURLE_SSL_CONNECT_ERROR:
      case CURLE_SSL_CERTPROBLEM:
      case CURLE_PEER_FAILED_VERIFICATION: return {errc::unavailable, "tls: " + text};
      case CURLE_COULDNT_CONNECT: break;
      default: return {errc::unavailable, text};
    }
    long number = 0;
    curl_easy_getinfo(easy_, CURLINFO_OS_ERRNO, &number);
    const std::string cause =
        number != 0 ? system_error_text(static_cast<int>(number)) : as_go_error(text);
    return {errc::unavailable, dial_ + " " + first_ + ": connect: " + cause};
  }

  const http_question& question_;
  const http_url& url_;
  CURL* const easy_;
  curl_multi multi_;
  bool is_open_ = false;  // there is a connection from an earlier request
  bool went_well_ = false;
  curl_slist* headers_ = nullptr;
  curl_slist* addresses_ = nullptr;
  std::array<char, CURL_ERROR_SIZE> said_{};
  std::string first_;  // "host:port" that is connected to: the proxy's if there is one
  std::string dial_;   // how errors name that
  http_answer answer_;
  CURLcode refused_ = CURLE_OK;  // the first option that libcurl did not take
  size_t header_bytes_ = 0;
  bool too_large_ = false;
};

/// Errors that libcurl leaves in OpenSSL's queue would be taken for those of a handshake that this thread is in.
struct leaves_no_tls_errors {
  leaves_no_tls_errors() { ERR_set_mark(); }
  ~leaves_no_tls_errors() { ERR_pop_to_mark(); }
  leaves_no_tls_errors(const leaves_no_tls_errors&) = delete;
  leaves_no_tls_errors& operator=(const leaves_no_tls_errors&) = delete;
};

/// What a redirect makes of a question, as in Go's http client; false: it is none.
bool redirects(unsigned status, http_question& question) {
  if (status == 307 || status == 308) return true;
  if (status != 301 && status != 302 && status != 303) return false;
  question.method = "GET";
  question.body.clear();
  return true;
}

/// The next URL. A login goes along to the same server alone.
result<http_url> redirected(const http_url& from, const std::string& to) {
  auto next = parse_http_url(std::string_view(to).substr(0, to.find('#')));
  if (next && next->login.empty() && next->origin() == from.origin()) next->login = from.login;
  return next;
}

} // namespace

std::string_view http_answer::header(std::string_view name) const {
  for (const auto& [own, value] : headers)
    if (same_ignoring_case(own, name)) return value;
  return {};
}

result<http_answer> http_fetch(http_question question, const std::stop_token& stop) {
  const leaves_no_tls_errors at_end;
  const auto deadline = steady::now() + question.timeout;
  const std::string verb = question.method.substr(0, 1) + lower_case(question.method.substr(1)) + " ";
  std::string shown = redacted_url(question.url);
  const auto failed = [&](const error& e) {
    return error{e.code, verb + go_quote(shown) + ": " + e.context};
  };
  static const CURLcode started = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (started != CURLE_OK) return failed({errc::unavailable, std::string("libcurl: ") + curl_easy_strerror(started)});
  auto url = parse_http_url(question.url);
  for (int requests = 1; url; ++requests) {
    exchange one(question, *url);
    auto answer = one.run(deadline, stop);
    storage::note_progress();
    if (!answer) return failed(answer.error());
    const std::string to = question.follows_redirects ? one.next() : "";
    if (to.empty() || !redirects(answer->status, question)) return answer;
    shown = redacted_url(to).substr(0, max_shown_bytes);
    if (requests == max_requests) return failed({errc::unavailable, "stopped after 10 redirects"});
    url = redirected(*url, to);
  }
  return failed(url.error());
}

} // namespace troupe
