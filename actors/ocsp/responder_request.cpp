#include "actors/ocsp/responder_request.hpp"

#include <utility>

#include "actors/fetch/http_fetch.hpp"
#include "actors/ocsp/ocsp_response.hpp"
#include "protocol/base64.hpp"

namespace troupe {

result<std::string> ask_ocsp_responder(std::string url, const std::string& question,
                                       std::chrono::milliseconds timeout,
                                       const std::stop_token& stop) {
  if (url.ends_with('/')) url.pop_back();
  auto get_text = [](const char* method, size_t size, unsigned status) {
    return std::string("non-ok http status on ") + method
           + " request (reqlen=" + std::to_string(size) + "): " + std::to_string(status);
  };
  http_question post;
  post.method = "POST";
  post.url = url;
  post.headers = {{"Content-Type", "application/ocsp-request"},
                  {"Accept", "application/ocsp-response"}};
  post.body = question;
  post.timeout = timeout;
  post.max_body_bytes = max_ocsp_answer_bytes;
  auto posted = http_fetch(post, stop);
  if (posted && posted->status <= 299) return std::move(posted->body);
  const std::string encoded = base64_encode(question);
  http_question get;
  get.url = url + "/" + encoded;
  get.timeout = timeout;
  get.max_body_bytes = max_ocsp_answer_bytes;
  auto got = http_fetch(get, stop);
  if (got && got->status <= 299) return std::move(got->body);
  return error{errc::unavailable,
               (posted ? get_text("POST", question.size(), posted->status) : posted.error().context)
                   + "\n"
                   + (got ? get_text("GET", encoded.size(), got->status) : got.error().context)};
}

} // namespace troupe
