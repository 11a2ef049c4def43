#include "actors/auth/claims_requests.hpp"

#include <algorithm>

#include "protocol/auth/claims_check.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/auth/nkey.hpp"
#include "protocol/auth/post_quantum.hpp"
#include "protocol/text_list.hpp"

namespace troupe {

namespace {

constexpr char deletion_mark = '-'; // before the key, in a line of a pack

/// Empty where nothing is wrong: a peer that lags behind is normal.
std::string_view refusal_text(jwt_verdict verdict, jwt_origin origin) {
  if (verdict == jwt_verdict::contested)
    return "another server holds a jwt that a push of the same second replaced here, it must be re-issued";
  if (origin == jwt_origin::peer) return {};
  if (verdict == jwt_verdict::older) return jwt_older_text;
  return verdict == jwt_verdict::deleted ? jwt_deleted_text : std::string_view();
}

} // namespace

/// A cache says so in its answers.
std::string claims_requests::place::words(std::string_view what) const {
  return (is_cache ? "jwt update cache " : "jwt update ") + std::string(what);
}

claims_requests::place claims_requests::now() const {
  std::lock_guard lock(mutex_);
  return place_;
}

void claims_requests::keep_in(std::shared_ptr<directory_source> directory, bool is_cache) {
  std::lock_guard lock(mutex_);
  if (place_.directory) place_ = {std::move(directory), is_cache};
}

claims_answer claims_requests::update(const std::string& jwt, const std::optional<std::string>& key) {
  return offer(jwt, key, jwt_origin::push);
}

claims_answer claims_requests::offer(const std::string& jwt, const std::optional<std::string>& key,
                                     jwt_origin origin) {
  std::lock_guard one_at_a_time(changing_);
  const place here = now();
  const std::string failed = here.words("resulted in error");
  if (jwt.empty() && !here.directory)
    return claims_answer::failed(key.value_or("n/a"), "jwt update error", "request body is empty");
  auto claims = preview_account_jwt(jwt);
  if (!claims)
    return claims_answer::failed(here.is_full() ? "n/a" : key.value_or("n/a"), failed, claims.error().context);
  const std::string& subject = claims->data.subject;
  if (key && subject != *key)
    return claims_answer::failed(*key, failed, "subject does not match jwt content");
  const auto trust = accounts_->trust();
  const std::string& issuer = claims->data.issuer;
  if (trust->strict_operators.contains(issuer) && !trust->trusts(issuer))
    return claims_answer::failed(subject, failed, "operator requires issuer to be a signing key");
  if (!here.is_full() && !accounts_->issued_at(subject) && !(here.directory && here.directory->fetch(subject))) {
    (void)accounts_->update(subject, jwt);  // a fetch that is under way starts again
    return {subject, here.words("skipped"), {}};
  }
  const char* invalid = here.is_cache ? "jwt update cache validation failed" : "jwt validation failed";
  // A server that was away must learn that an account has expired since.
  const auto expired = origin == jwt_origin::peer ? expired_jwt::accepted : expired_jwt::refused;
  if (const claim_faults faults = account_faults(*claims, accounts_->environment().now_s(), expired); !faults.empty())
    return claims_answer::failed(subject, invalid, "validation errors: [" + faults.front() + "]");
  if (auto mappings = check_mappings(*claims); !mappings)
    return claims_answer::failed(subject, invalid, mappings.error().context);
  if (!trust->trusts(issuer))
    return claims_answer::failed(subject, failed, "jwt not signed by a trusted operator");
  if (auto verified = verify_previewed(jwt, claims->data, trust->ml_dsa_keys); !verified)
    return claims_answer::failed(subject, failed, verified.error().context);
  if (auto allowed = check_algorithm(trust->algorithms, claims->data.algorithm); !allowed)
    return claims_answer::failed(subject, failed, allowed.error().context);
  if (auto valid = accounts_->check_issuer(issuer); !valid)
    return claims_answer::failed(subject, failed, valid.error().context);
  const auto verdict = put(here, {jwt, claims->data.issued_at}, subject, origin);
  const std::string why = verdict ? std::string(refusal_text(*verdict, origin)) : verdict.error().context;
  if (!why.empty()) return claims_answer::failed(subject, failed, why);
  return {subject, here.is_cache ? "jwt updated cache" : "jwt updated", {}};
}

result<jwt_verdict> claims_requests::put(const place& here, jwt_version jwt, const std::string& key,
                                         jwt_origin origin) {
  // A cache may have dropped the file of an account that is in use.
  if (const auto held = accounts_->issued_at(key); held && *held > jwt.issued_at) return jwt_verdict::older;
  const std::string text(jwt.text);
  if (here.directory) {
    auto saved = here.directory->save(key, text, origin, *accounts_->trust());
    if (!saved || (*saved != jwt_verdict::taken && *saved != jwt_verdict::same)) return saved;
  }
  const auto updated = accounts_->update(key, text);
  if (!updated) return updated.error();
  if (*updated) settle_();
  return jwt_verdict::taken;
}

std::vector<std::string> claims_requests::list() const {
  const auto directory = now().directory;
  return directory ? directory->keys() : std::vector<std::string>{};
}

result<void> claims_requests::check_deletion(const generic_claims& request, expired_jwt expired) const {
  const auto refuse = [](const char* why) { return error{errc::unauthorized, why}; };
  const auto trust = accounts_->trust();
  const claims_data& data = request.data;
  const int64_t now_s = accounts_->environment().now_s();
  if (nkey_id(data.subject) != data.issuer) return refuse("not self signed");
  if (!trust->trusts(data.issuer)) return refuse("not trusted");
  if (auto valid = accounts_->check_issuer(data.issuer); !valid) return valid;
  if (auto allowed = check_algorithm(trust->algorithms, data.algorithm); !allowed) return allowed;
  if (data.not_before > now_s) return refuse("delete claim is not yet valid");
  if (expired == expired_jwt::refused && data.expires > 0 && now_s >= data.expires)
    return refuse("delete claim is expired");
  if (!request.lists_accounts) return refuse("malformed request");
  for (const std::string& account : request.accounts) {
    if (!is_nkey_id(account, nkey_role::account)) return refuse("malformed request");
    if (account == trust->system_account) return refuse("not allowed to delete system account");
  }
  return {};
}

result<bool> claims_requests::remove_one(directory_source& directory, const std::string& key, jwt_version request) {
  if (const auto held = accounts_->issued_at(key); held && !deletion_covers(request.issued_at, *held)) return false;
  auto removed = directory.remove(key, request, *accounts_->trust());
  if (removed && *removed) accounts_->remove(key);
  return removed;
}

claims_answer claims_requests::remove(const std::string& token) {
  std::lock_guard one_at_a_time(changing_);
  const auto claims = decode_generic_jwt(token, accounts_->trust()->ml_dsa_keys);
  const std::string who = claims ? claims->data.subject : std::string();
  const auto directory = now().directory;
  std::string why;
  if (!claims) why = claims.error().context;
  else if (!directory || !directory->may_delete()) why = "delete must be enabled in server config";
  else if (auto valid = check_deletion(*claims, expired_jwt::refused); !valid) why = valid.error().context;
  if (!why.empty())
    return claims_answer::failed({}, "delete accounts request by " + who + " failed", why);
  size_t done = 0, failures = 0;
  for (const std::string& account : claims->accounts) {
    const auto removed = remove_one(*directory, account, {token, claims->data.issued_at});
    if (removed && *removed) {
      ++done;
      continue;
    }
    ++failures;
    why += (why.empty() ? "" : "\n") + (removed ? std::string(jwt_reissued_text) : removed.error().context);
  }
  if (done > 0) settle_();
  std::string message = "deleted " + std::to_string(done) + " accounts";
  if (failures == 0) return {{}, std::move(message), {}};
  return claims_answer::failed({}, message + ", failed for " + std::to_string(failures), why);
}

result<std::string> claims_requests::lookup(const std::string& key) {
  const auto directory = now().directory;
  if (!directory || !is_nkey_id(key, nkey_role::account)) return std::string();
  auto jwt = directory->fetch(key);
  if (!jwt && jwt.error().code == errc::not_found) return std::string();
  return jwt;
}

std::vector<std::string> claims_requests::pack(std::string_view contents) {
  std::vector<std::string> lines;
  const auto directory = now().directory;
  if (!directory || contents == contents_hash()) return lines;
  for (const std::string& key : directory->keys())
    if (auto jwt = directory->fetch(key); jwt && !jwt->empty()) lines.push_back(key + '|' + *jwt);
  if (contents.empty()) return lines;  // not a server: `nsc pull` takes every line for an account
  for (const auto& [key, token] : directory->tombstones())
    if (const auto request = decode_generic_jwt(token, accounts_->trust()->ml_dsa_keys);
        request && check_deletion(*request, expired_jwt::accepted))
      lines.push_back(deletion_mark + key + '|' + token);
  return lines;
}

std::string claims_requests::contents_hash() const {
  const auto directory = now().directory;
  const auto hash = directory ? directory->contents_hash() : directory_source::hash{};
  return {hash.begin(), hash.end()};
}

result<void> claims_requests::merge_deletion(const std::string& key, const std::string& token) {
  std::lock_guard one_at_a_time(changing_);
  const auto request = decode_generic_jwt(token, accounts_->trust()->ml_dsa_keys);
  if (!request) return request.error();
  if (auto valid = check_deletion(*request, expired_jwt::accepted); !valid) return valid;
  if (std::ranges::count(request->accounts, key) == 0)
    return error{errc::unauthorized, "delete claim does not include the account"};
  const auto directory = now().directory;
  if (!directory) return {};
  if (!directory->may_delete()) {
    if (!directory->fetch(key)) return {};
    return error{errc::unauthorized, "another server has deleted it: set allow_delete here too"};
  }
  const auto removed = remove_one(*directory, key, {token, request->data.issued_at});
  if (!removed) return removed.error();
  return {};
}

result<void> claims_requests::merge_line(std::string_view line) {
  const bool is_deletion = line.starts_with(deletion_mark);
  if (is_deletion) line.remove_prefix(1);
  const std::string key(line.substr(0, line.find('|')));
  if (key.size() == line.size() || !is_nkey_id(key, nkey_role::account))
    return error{errc::malformed, "a line is not of the form <account key>|<JWT>"};
  const std::string token(line.substr(key.size() + 1));
  std::string why;
  if (is_deletion) {
    if (auto done = merge_deletion(key, token); !done) why = done.error().context;
  } else if (const auto stored = lookup(key); !stored || *stored != token) {
    why = offer(token, key, jwt_origin::peer).failure;
  }
  if (why.empty()) return {};
  return error{errc::malformed, "account " + key + ": " + why};
}

result<void> claims_requests::merge(std::string_view pack) {
  std::string first;
  size_t bad = 0;
  while (!pack.empty()) {
    const std::string_view line = take_field(pack, '\n');
    if (line.empty()) continue;
    if (const auto merged = merge_line(line); !merged && bad++ == 0) first = merged.error().context;
  }
  if (bad == 0) return {};
  return error{errc::malformed, bad == 1 ? first : first + " (and " + std::to_string(bad - 1) + " more lines)"};
}

} // namespace troupe
