#include "actors/fetch/s3_store.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <format>
#include <optional>
#include <utility>

#include "protocol/base64.hpp"
#include "protocol/hex.hpp"
#include "protocol/s3/refusals.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

/// A request may take this long, and a second more for each MiB.
constexpr auto base_timeout = 20s;
/// S3 has rare slow answers, and a second try seldom meets one too.
constexpr auto small_read_timeout = 2s;
constexpr size_t small_read_bytes = 256 * 1024, max_page_bytes = 4 << 20;
constexpr size_t max_listed_objects = 4 << 20, max_listed_pages = 1 << 14;

std::chrono::milliseconds timeout_for(size_t bytes) {
  return base_timeout + std::chrono::seconds(bytes >> 20);
}

/// AWS's certificate covers no bucket whose name has a dot.
std::string bucket_url_of(const config::s3_options& options) {
  if (!options.endpoint.empty()) return options.endpoint + "/" + options.bucket;
  const std::string host =
      "s3." + options.region
      + (options.region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
  return options.bucket.contains('.') ? "https://" + host + "/" + options.bucket
                                      : "https://" + options.bucket + "." + host;
}

/// Returns the empty text if this OpenSSL refuses the algorithm. The store then refuses the
/// request.
std::string digest_by(const EVP_MD* algorithm, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, algorithm, nullptr) != 1)
    return {};
  return {digest.begin(), digest.begin() + size};
}

std::string sha256_text(std::string_view bytes) { return hex_text(digest_by(EVP_sha256(), bytes)); }

/// A web server in the store's place may answer 200 to anything.
error not_from_s3() {
  return {errc::unavailable, "the answer is not S3's; check cold_storage.endpoint"};
}

/// Checks that an answer has just the range. A proxy may ignore it, and S3 shortens it at the end.
result<void> check_range(const http_answer& answer, uint64_t offset, size_t size) {
  const size_t got = answer.body.size();
  const std::string_view range = answer.header("Content-Range");
  const std::string expected = std::format("bytes {}-{}/", offset, offset + got - 1);
  if (answer.status != 206 || got == 0 || got > size || !range.starts_with(expected))
    return error{errc::unavailable, "the answer does not have the requested range; check the "
                                    "proxies in front of the store"};
  if (got == size) return {};
  const bool is_end = range.substr(expected.size()) == std::to_string(offset + got);
  return is_end ? error{errc::io_failed, "the object was cut short"}
                : error{errc::unavailable, "the answer has only a part of the range"};
}

} // namespace

s3_store::s3_store(config::s3_options options, std::shared_ptr<const fetch_tls> tls, s3_ports ports)
    : options_(std::move(options)), bucket_url_(bucket_url_of(options_)), tls_(std::move(tls)),
      ports_(std::move(ports)), credentials_(options_.credentials, tls_, ports_),
      connections_(15s, max_connections) {}

std::string s3_store::key_of(const std::string& name) const {
  return options_.prefix.empty() ? name : options_.prefix + "/" + name;
}

error s3_store::failure(std::string_view doing, const std::string& name, const error& why) const {
  return {why.code,
          std::format("{} s3://{}/{}: {}", doing, options_.bucket, key_of(name), why.context)};
}

result<http_answer> s3_store::send(http_question question) {
  question.tls = tls_;
  question.follows_redirects = false;
  question.kept = &connections_;
  question.headers.emplace_back("x-amz-content-sha256", sha256_text(question.upload));
  auto keys = credentials_.get(stop_.get_token());
  for (bool may_repeat = true; keys; may_repeat = false) {
    http_question attempt = question;
    attempt.signer = {options_.region, keys->access_key, keys->secret_key};
    if (!keys->session_token.empty())
      attempt.headers.emplace_back("x-amz-security-token", keys->session_token);
    auto answer = ports_.fetch(std::move(attempt), stop_.get_token());
    if (!answer) return error{errc::unavailable, answer.error().context};
    if (answer->status / 100 == 2) return answer;
    s3::refusal why = s3::read_refusal(answer->body);
    if (why.region.empty()) why.region = s3::as_plain_word(answer->header("x-amz-bucket-region"));
    const s3::credentials used = std::move(*keys);
    if (!may_repeat || !s3::needs_new_credentials(why))
      return s3::explain_refusal(answer->status, why);
    credentials_.note_refusal(used);
    keys = credentials_.get(stop_.get_token());
    if (keys && *keys == used) return s3::explain_refusal(answer->status, why);
  }
  return keys.error();
}

result<void> s3_store::put(const std::string& name, std::string_view bytes) {
  if (auto named = storage::check_blob_name(name); !named) return named;
  // Some stores check only the MD5, and others only the SHA-256.
  const auto answer = send({.method = "PUT",
                            .url = bucket_url_ + "/" + key_of(name),
                            .headers = {{"Content-MD5", base64_encode(digest_by(EVP_md5(), bytes))},
                                        {"Content-Type", "application/octet-stream"}},
                            .upload = bytes,
                            .timeout = timeout_for(bytes.size())});
  if (!answer) return failure("writing", name, answer.error());
  if (answer->header("ETag").empty() || !s3::read_refusal(answer->body).code.empty())
    return failure("writing", name, not_from_s3());
  return {};
}

result<std::string> s3_store::read(const std::string& name, uint64_t offset, size_t size) {
  if (auto named = storage::check_blob_name(name); !named) return named.error();
  http_question question{
      .url = bucket_url_ + "/" + key_of(name),
      .headers = {{"Range", std::format("bytes={}-{}", offset, offset + size - 1)}},
      .timeout = small_read_timeout};
  question.max_body_bytes = std::max(question.max_body_bytes, size);
  const auto began = ports_.wall_time();
  std::optional<result<http_answer>> answer;
  if (size <= small_read_bytes) answer = send(question);
  question.timeout = timeout_for(size);
  if (!answer || (!*answer && ports_.wall_time() - began >= small_read_timeout))
    answer = send(std::move(question));
  const auto fits = *answer ? check_range(**answer, offset, size) : answer->error();
  if (!fits) return failure("reading", name, fits.error());
  return std::move((*answer)->body);
}

result<storage::blob_removal> s3_store::remove(const std::string& name) {
  using enum storage::blob_removal;
  if (auto named = storage::check_blob_name(name); !named) return named.error();
  const auto answer =
      send({.method = "DELETE", .url = bucket_url_ + "/" + key_of(name), .timeout = base_timeout});
  if (answer && !answer->body.empty()) return failure("deleting", name, not_from_s3());
  if (answer) return answer->header("x-amz-delete-marker") == "true" ? hidden : gone;
  if (answer.error().code == errc::not_found) return gone;
  return failure("deleting", name, answer.error());
}

result<s3::listing_page> s3_store::list_page(const std::string& prefix,
                                             const std::string& continuation) {
  // libcurl 7.88 signs the query as it stands, so it is sorted and escaped here.
  const std::string query =
      (continuation.empty() ? "" : "continuation-token=" + query_escaped(continuation) + "&")
      + "delimiter=%2F&list-type=2&prefix=" + query_escaped(prefix);
  const auto answer = send({.url = bucket_url_ + "/?" + query,
                            .timeout = base_timeout,
                            .max_body_bytes = max_page_bytes});
  auto page = answer ? s3::read_listing(answer->body) : answer.error();
  if (page || page.error().code == errc::unauthorized) return page;
  return error{errc::unavailable, page.error().context};
}

result<std::vector<storage::blob_entry>> s3_store::list(const std::string& folder) {
  if (auto named = storage::check_blob_name(folder); !named && !folder.empty())
    return named.error();
  const std::string prefix = key_of(folder.empty() ? folder : folder + "/");
  const auto failed = [&](std::string text) {
    return failure("listing", folder, {errc::unavailable, std::move(text)});
  };
  std::vector<storage::blob_entry> all;
  std::optional<std::string> continuation = "";
  for (size_t pages = 0; continuation; ++pages) {
    if (pages == max_listed_pages || all.size() > max_listed_objects)
      return failed("the listing does not end");
    auto page = list_page(prefix, *continuation);
    if (!page) return failure("listing", folder, page.error());
    const size_t known = all.size();
    for (s3::listed_object& one : page->objects)
      all.push_back({std::move(one.key), one.size, false, one.is_archived});
    for (const std::string& one : page->prefixes)
      all.push_back({one.substr(0, one.find_last_not_of('/') + 1), 0, true});
    for (storage::blob_entry& one : std::span{all}.subspan(known)) {
      if (!one.name.starts_with(prefix)) return failed("the listing is of another folder");
      one.name.erase(0, prefix.size());
    }
    continuation = std::move(page->continuation);
  }
  // Some consoles mark a folder by an object with its name.
  std::erase_if(all, [](const storage::blob_entry& one) { return one.name.empty(); });
  std::ranges::sort(all, {}, &storage::blob_entry::name);
  return all;
}

} // namespace troupe
