#include "actors/auth/code_exchange.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/issuer_fetch.hpp"
#include "protocol/auth/token_response.hpp"
#include "protocol/base64.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

enum class client_proof : uint8_t { in_header, in_body };

/// Adds the client's id and secret to the header or to the body. Okta refuses a request with both.
http_question with_client(http_question question, const config::monitoring_options& client,
                          client_proof proof) {
  const std::string id = query_escaped(client.client_id);
  const std::string secret = query_escaped(client.client_secret);
  if (secret.empty()) question.body += "&client_id=" + id;
  else if (proof == client_proof::in_body)
    question.body += "&client_id=" + id + "&client_secret=" + secret;
  else question.headers.emplace_back("Authorization", "Basic " + base64_encode(id + ':' + secret));
  return question;
}

bool refuses_client(const http_answer& answer) {
  return answer.status == 401 || read_token_response(answer.body).error_code == "invalid_client";
}

error token_endpoint_error(unsigned status, const token_response& page) {
  constexpr std::string_view known[] = {
      "access_denied",    "invalid_client", "invalid_grant",       "invalid_request",
      "invalid_resource", "invalid_scope",  "unauthorized_client", "unsupported_grant_type"};
  const std::string_view code = page.error_code;
  std::string text = "the provider's token endpoint answers with " + std::to_string(status);
  if (std::ranges::count(known, code) > 0) text += " " + std::string(code);
  if (page.error_number != 0) text += " (error code " + std::to_string(page.error_number) + ")";
  if (status == 401 || code == "invalid_client") text += ": check client_id and client_secret";
  return {status == 400 || status == 401 || status == 403 ? errc::unauthorized : errc::unavailable,
          std::move(text)};
}

} // namespace

result<provider_tokens> redeem_code(const config::issuer_options& issuer,
                                    const issuer_endpoints& endpoints,
                                    const config::monitoring_options& client,
                                    const authorization_code& given, const std::stop_token& stop) {
  // During a reload the endpoints may still, or already, be those of another provider.
  if (issuer.kubernetes || endpoints.token.empty() || endpoints.issuer != issuer.url)
    return error{errc::unavailable, "the server knows no token endpoint of the issuer"};
  auto question = issuer_question(issuer);
  if (!question) return error{errc::unavailable, question.error().context};
  question->method = "POST";
  question->url = endpoints.token;
  question->headers = {{"Content-Type", "application/x-www-form-urlencoded"},
                       {"Accept", "application/json"}};
  question->body = "grant_type=authorization_code&code=" + query_escaped(given.code)
                   + "&code_verifier=" + query_escaped(given.verifier)
                   + "&redirect_uri=" + query_escaped(given.redirect_uri);
  // A client is registered for one of the two ways, and discovery does not tell which.
  auto answer = http_fetch(with_client(*question, client, client_proof::in_header), stop);
  if (answer && !client.client_secret.empty() && refuses_client(*answer))
    answer = http_fetch(with_client(*question, client, client_proof::in_body), stop);
  if (!answer) return error{errc::unavailable, answer.error().context};
  token_response page = read_token_response(answer->body);
  if (answer->status != 200) return token_endpoint_error(answer->status, page);
  return provider_tokens{std::move(page.access_token), std::move(page.id_token)};
}

} // namespace troupe
