#include "config/operator_checks.hpp"

#include <algorithm>
#include <chrono>
#include <set>

#include "config/fault.hpp"
#include "protocol/auth/operator_validity.hpp"
#include "protocol/text_list.hpp"

namespace troupe::config {

namespace {

std::vector<operator_claims> operators_not_in(const operator_options& options,
                                              const std::vector<std::string>& known) {
  std::vector<std::string> tokens = options.jwts;
  std::erase_if(tokens, [&](const auto& t) { return std::ranges::find(known, t) != known.end(); });
  return decode_operator_jwts(tokens);
}

std::string operator_keys_text(const std::vector<operator_claims>& operators) {
  std::multiset<std::string> keys;
  for (const operator_claims& one : operators)
    keys.insert(one.data.subject);
  return "[" + joined(keys, " ") + "]";
}

} // namespace

result<void> validate_operator_times(const operator_options& options,
                                     const std::vector<std::string>& in_use, int64_t now_s) {
  for (const operator_claims& one : operators_not_in(options, in_use))
    if (const std::string fault = operator_time_fault(one.data, now_s); !fault.empty())
      return bad(fault
                 + ": check the clock, or issue the JWT again (nsc edit operator --start 0 "
                   "--expiry 1y) and put it into the configuration");
  return {};
}

result<void> check_operator_reload(const operator_options& before, const operator_options& after) {
  const auto running = decode_operator_jwts(before.jwts);
  const std::string old_keys = operator_keys_text(running);
  const std::string new_keys = operator_keys_text(decode_operator_jwts(after.jwts));
  const auto refuse = [](const std::string& why) {
    return bad("config reload not supported for TrustedOperators: " + why);
  };
  if (old_keys != new_keys)
    return refuse("old=" + old_keys + ", new=" + new_keys
                  + ": restart the server to add, remove or replace an operator");
  for (const operator_claims& one : operators_not_in(after, before.jwts)) {
    const std::string& key = one.data.subject;
    if (one.data.issuer != key)
      return refuse("updated operator \"" + key
                    + "\" must be self-signed: sign it with the operator's identity key");
    for (const operator_claims& old : running)
      if (old.data.subject == key && old.system_account != one.system_account)
        return refuse("system_account changed for operator \"" + key + "\": restart the server");
  }
  return {};
}

std::vector<std::string> operator_warnings(const operator_options& options) {
  std::vector<std::string> out;
  for (const operator_claims& one : decode_operator_jwts(options.jwts))
    if (one.data.expires > 0)
      out.push_back("the JWT of operator " + one.data.subject + " is valid until "
                    + claim_time_text(one.data.expires)
                    + ": logins and pushes fail from then on, until a renewed one is reloaded");
  return out;
}

int64_t unix_seconds_now() {
  return std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
}

} // namespace troupe::config
