#include "actors/auth/operator_accounts.hpp"

#include <algorithm>
#include <exception>
#include <set>

#include "protocol/auth/jwt.hpp"
#include "protocol/auth/nkey.hpp"
#include "protocol/auth/post_quantum.hpp"

namespace troupe {

operator_accounts::operator_accounts(operator_trust trust, std::shared_ptr<account_source> source,
                                     operator_environment env)
    : env_(std::move(env)),
      trust_(std::make_shared<const operator_trust>(std::move(trust))),
      source_(std::move(source)) {}

std::shared_ptr<const operator_trust> operator_accounts::trust() const {
  std::lock_guard lock(mutex_);
  return trust_;
}

std::shared_ptr<account_source> operator_accounts::source() const {
  std::lock_guard lock(mutex_);
  return source_;
}

operator_account_ptr operator_accounts::find(std::string_view key) const {
  std::lock_guard lock(mutex_);
  auto it = accounts_.find(key);
  if (it == accounts_.end() || !it->second.handed_on || it->second.account->expired(env_.now_s())) return nullptr;
  return it->second.account;
}

operator_account_ptr operator_accounts::at_hand(std::string_view key) const {
  std::lock_guard lock(mutex_);
  auto it = accounts_.find(key);
  return it == accounts_.end() || it->second.account->expired(env_.now_s()) ? nullptr : it->second.account;
}

size_t operator_accounts::size() const {
  std::lock_guard lock(mutex_);
  return accounts_.size();
}

result<void> operator_accounts::check_issuer(std::string_view issuer) const {
  constexpr int64_t log_interval_s = 60;
  const auto trusted = trust();
  if (!trusted->trusts(issuer)) return error{errc::unauthorized, "Account JWT not signed by trusted operator"};
  const int64_t now = env_.now_s();
  std::string fault = trusted->time_fault(issuer, now);
  if (fault.empty()) return {};
  fault += "; reload a renewed operator JWT to recover";
  int64_t last = expiry_logged_at_s_;
  if (now - last >= log_interval_s && expiry_logged_at_s_.compare_exchange_strong(last, now))
    env_.log_warning("Logins and account updates fail: " + fault);
  return error{errc::unauthorized, std::move(fault)};
}

std::optional<int64_t> operator_accounts::issued_at(const std::string& key) const {
  std::lock_guard lock(mutex_);
  auto it = accounts_.find(key);
  if (it == accounts_.end() || !trust_->trusts(it->second.account->claims.data.issuer)) return {};
  return it->second.account->claims.data.issued_at;
}

uint64_t& operator_accounts::changes_of(const std::string& key) {
  return changes_[std::hash<std::string>{}(key) % changes_.size()];
}

result<void> operator_accounts::put(operator_account_ptr account) {
  const std::string key = account->key();
  if (!account->jwt.empty() && !trust_->trusts(account->claims.data.issuer))  // a reload came between
    return error{errc::unauthorized, "Account JWT not signed by trusted operator"};
  if (auto it = accounts_.find(key); it != accounts_.end()) {
    const claims_data& held = it->second.account->claims.data;
    if (held.issued_at > account->claims.data.issued_at && trust_->trusts(held.issuer))
      return error{errc::unauthorized, std::string(jwt_older_text)};
  }
  if (key == trust_->system_account && !account->jwt.empty()) had_system_jwt_ = true;
  forget_imports(key);
  for (const claim_import& i : account->claims.imports) importers_[i.account].insert(key);
  accounts_[key].account = std::move(account);
  return {};
}

/// Under the lock.
void operator_accounts::forget_imports(const std::string& key) {
  auto it = accounts_.find(key);
  if (it == accounts_.end()) return;
  for (const claim_import& i : it->second.account->claims.imports) {
    auto from = importers_.find(i.account);
    if (from == importers_.end()) continue;
    from->second.erase(key);
    if (from->second.empty()) importers_.erase(from);
  }
}

void operator_accounts::ask_peers_by(peer_lookup lookup) {
  std::lock_guard lock(mutex_);
  peer_lookup_ = std::move(lookup);
}

operator_accounts::peer_lookup operator_accounts::peer_lookup_for(const account_source& source) const {
  std::lock_guard lock(mutex_);
  return source.may_begin_empty() ? peer_lookup_ : nullptr;
}

result<std::string> operator_accounts::fetch_jwt(account_source& from, const std::string& key) {
  auto jwt = from.fetch(key);
  const peer_lookup ask_peers = peer_lookup_for(from);
  if (jwt || jwt.error().code != errc::not_found || !ask_peers) return jwt;
  const auto changes = [&] {
    std::lock_guard lock(mutex_);
    return changes_of(key);
  };
  const uint64_t before = changes();
  jwt = ask_peers(key);
  // `load` repeats an overtaken lookup. Stored, its answer would undo a deletion without a tombstone.
  if (!jwt || changes() != before) return jwt;
  if (const auto valid = read(*jwt, key, expired_jwt::refused); !valid) return valid.error();
  const auto saved = from.save(key, *jwt, jwt_origin::peer, *trust());
  if (!saved) return saved.error();
  if (*saved == jwt_verdict::deleted) return error{errc::not_found, std::string(jwt_deleted_text)};
  return *saved == jwt_verdict::taken ? jwt : from.fetch(key);  // another was pushed meanwhile
}

result<operator_account_ptr> operator_accounts::read(std::string jwt, const std::string& key,
                                                     expired_jwt expired) const {
  auto account = read_operator_account(std::move(jwt), key, *trust(), env_.now_s(), expired);
  if (!account) return account;
  if (auto valid = check_issuer((*account)->claims.data.issuer); !valid) return valid.error();
  return account;
}

result<operator_account_ptr> operator_accounts::read_from_source(const std::string& key) {
  const auto from = source();
  const auto trusted = trust();
  auto jwt = fetch_jwt(*from, key);
  if (!jwt && from->may_wait()) env_.log_warning("Account fetch failed: " + jwt.error().context);
  // The provisional system account would put back the key that such a JWT has replaced.
  if (jwt && key == trusted->system_account) {
    if (auto usable = check_jwt_algorithm(*jwt, trusted->algorithms); !usable) return usable.error();
    if (const auto held = preview_account_jwt(*jwt); held && held->identity() != held->data.subject)
      return read(std::move(*jwt), key, expired_jwt::refused);
  }
  auto account = jwt ? read(std::move(*jwt), key, expired_jwt::refused)
                     : result<operator_account_ptr>(jwt.error());
  if (account || key != trusted->system_account || !from->may_begin_empty() || had_system_jwt_) return account;
  const operator_account_ptr provisional = provisional_system_account(*trusted);
  env_.log_warning("System account " + key + " is not in the resolver (" + account.error().context
                   + (provisional->strict ? "): it admits no users; add its JWT to resolver_preload"
                                          : "): until it is pushed, users signed by its own key may log in"));
  return provisional;
}

/// Verified claims, at hand or from the source; not announced. A push, deletion or reload during
/// the fetch may have outdated its result, which is then fetched again.
result<operator_account_ptr> operator_accounts::load(const std::string& key) {
  constexpr int most_attempts = 8;
  if (auto usable = check_key_supported(key); !usable) return usable.error();
  if (!is_nkey_id(key, nkey_role::account))
    return error{errc::malformed, "will only fetch valid account keys"};
  for (int attempt = 0; attempt < most_attempts; ++attempt) {
    std::unique_lock lock(mutex_);
    const uint64_t changes = changes_of(key);
    lock.unlock();
    if (auto known = at_hand(key)) return known;
    auto account = read_from_source(key);
    if (!account) return account;
    lock.lock();
    if (changes != changes_of(key)) continue;
    if (auto kept = put(*account); !kept) return kept.error();
    return account;
  }
  return error{errc::unavailable, "the account keeps changing while it is fetched"};
}

result<operator_account_ptr> operator_accounts::fetch(const std::string& key) {
  if (auto known = find(key)) return known;
  auto account = load(key);
  if (account && announce(*account)) env_.on_changed(key);
  return account;
}

void operator_accounts::fetch_later(const std::string& key, fetched then) {
  {
    std::lock_guard lock(mutex_);
    std::vector<fetched>& waiting = under_way_[key];
    waiting.push_back(std::move(then));
    if (waiting.size() > 1) return;
  }
  const auto settle = [this, key](const result<operator_account_ptr>& account) {
    std::vector<fetched> waiting;
    {
      std::lock_guard lock(mutex_);
      if (auto node = under_way_.extract(key)) waiting = std::move(node.mapped());
    }
    for (const fetched& tell : waiting) tell(account);
  };
  const auto fail = [settle](const error& why) { settle(error{why.code, "the fetch failed: " + why.context}); };
  if (fetches_.try_run({{key}, [this, key, settle] { settle(fetch(key)); }, fail})) return;
  if (!fetches_.stopping()) return settle(error{errc::unavailable, "too many accounts are being fetched"});
  std::lock_guard lock(mutex_);
  under_way_.erase(key);
}

void operator_accounts::stop() {
  std::vector<std::shared_ptr<account_source>> all{source()};
  {
    std::lock_guard lock(mutex_);
    for (const auto& one : earlier_) all.push_back(one.lock());
  }
  for (const auto& one : all)
    if (one) one->stop();
  fetches_.stop();
  std::lock_guard lock(mutex_);
  under_way_.clear();
}

result<bool> operator_accounts::update(const std::string& key, std::string jwt) {
  std::unique_lock lock(mutex_);
  ++changes_of(key);
  if (auto it = accounts_.find(key); it == accounts_.end() || it->second.account->jwt == jwt) return false;
  lock.unlock();
  // Also under an expired operator: its sessions stay open, so a reloaded revocation must reach them.
  auto account = read_operator_account(std::move(jwt), key, *trust(), env_.now_s(), expired_jwt::accepted);
  if (!account) return account.error();
  lock.lock();
  ++changes_of(key);
  if (!accounts_.contains(key)) return false;
  if (auto kept = put(*account); !kept) return kept.error();
  lock.unlock();
  announce(*account);
  env_.on_changed(key);
  return true;
}

void operator_accounts::remove(const std::string& key) {
  {
    std::lock_guard lock(mutex_);
    ++changes_of(key);
    forget_imports(key);
    if (accounts_.erase(key) == 0) return;
  }
  for (const operator_account_ptr& importer : importers_of({key})) hand_on(importer, [](const std::string&) {});
  env_.on_changed(key);
}

void operator_accounts::replace(operator_trust trust, std::shared_ptr<account_source> source,
                                bool look_again) {
  std::vector<std::string> known;
  std::shared_ptr<account_source> before;
  {
    std::lock_guard lock(mutex_);
    trust_ = std::make_shared<const operator_trust>(std::move(trust));
    for (uint64_t& count : changes_) ++count;
    if (!source) return;
    std::erase_if(earlier_, [](const auto& one) { return one.expired(); });
    before = std::exchange(source_, source);
    earlier_.push_back(before);
    if (!look_again) return;
    for (const auto& [key, account] : accounts_) known.push_back(key);
  }
  for (const std::string& key : known) look_again_at(key, *before, *source);
}

void operator_accounts::look_again_at(const std::string& key, account_source& before, account_source& now) {
  auto jwt = now.fetch(key);
  if (!jwt) return remove(key);
  // An entry that did not change must not undo a push. If it is newer, its key was not trusted before.
  const auto held = issued_at(key);
  const auto entry = decode_generic_jwt(*jwt, trust()->ml_dsa_keys);
  if (!before.may_wait() && !before.may_begin_empty() && held && entry && entry->data.issued_at <= *held)
    if (const auto old = before.fetch(key); old && *old == *jwt) return;
  if (auto done = update(key, std::move(*jwt)); !done)
    env_.log_warning("Account " + key + ": " + done.error().context);
}

void operator_accounts::apply_trust() {
  std::vector<std::string> untrusted, excluded;
  std::vector<operator_account_ptr> changed;
  {
    std::lock_guard lock(mutex_);
    for (auto& [key, e] : accounts_) {
      const std::string& issuer = e.account->claims.data.issuer;
      if (!trust_->trusts(issuer)) {
        untrusted.push_back(key);
      } else if (!e.account->jwt.empty() && !allows_algorithm(trust_->algorithms, e.account->claims.data.algorithm)) {
        excluded.push_back(key);
      } else if (!e.account->jwt.empty()
                 && (e.account->strict != trust_->strict(issuer) || e.account->algorithms != trust_->algorithms)) {
        auto account = std::make_shared<operator_account>(*e.account);
        account->strict = trust_->strict(issuer);
        account->algorithms = trust_->algorithms;
        changed.push_back(e.account = std::move(account));
      }
    }
  }
  for (const std::string& key : untrusted) {
    env_.log_warning("Account " + key + " is closed: the operator no longer lists the key that signed it. "
                     "Sign its JWT with a current key");
    remove(key);
  }
  for (const std::string& key : excluded) {
    env_.log_warning("Account " + key + " is closed: allowed_algorithms excludes its JWT. Issue it again");
    remove(key);
  }
  for (const operator_account_ptr& account : changed) {
    announce(account);
    env_.on_changed(account->key());
  }
}

std::vector<operator_account_ptr> operator_accounts::importers_of(const std::vector<std::string>& keys) const {
  std::set<std::string> wanted;
  std::vector<operator_account_ptr> out;
  std::lock_guard lock(mutex_);
  for (const std::string& key : keys)
    if (auto it = importers_.find(key); it != importers_.end()) wanted.insert(it->second.begin(), it->second.end());
  for (const std::string& key : keys) wanted.erase(key);
  for (const std::string& key : wanted)
    if (auto it = accounts_.find(key); it != accounts_.end() && !it->second.account->expired(env_.now_s()))
      out.push_back(it->second.account);
  return out;
}

void operator_accounts::hand_on(const operator_account_ptr& account,
                                const std::function<void(const std::string&)>& bring) {
  for (const claim_import& i : account->claims.imports) bring(i.account);
  account_as_options out;
  {
    // One at a time, and the newest: what was worked out of older claims never comes after it.
    std::lock_guard one_at_a_time(handing_on_);
    operator_account_ptr now;
    {
      std::lock_guard lock(mutex_);
      auto it = accounts_.find(account->key());
      if (it == accounts_.end()) return;
      now = it->second.account;
    }
    out = to_account_options(now, [this](const std::string& key) { return at_hand(key); }, env_.now_s());
    env_.on_account(std::make_shared<const config::account_options>(std::move(out.options)));
    std::lock_guard lock(mutex_);
    if (auto it = accounts_.find(account->key()); it != accounts_.end()) {
      it->second.handed_on = true;
      it->second.changes_at_s = out.changes_at_s;
    }
  }
  if (out.changes_at_s != INT64_MAX) env_.on_activation();
  for (const std::string& text : out.left_out) env_.log_warning("Account " + account->label() + ": " + text);
}

bool operator_accounts::announce(const operator_account_ptr& account) {
  std::vector<std::string> fresh{account->key()};
  std::vector<operator_account_ptr> waiting{account};
  std::set<std::string> missing;
  const auto bring = [&](const std::string& key) {
    if (at_hand(key) || fresh.size() >= loaded_max || missing.contains(key)) return;
    auto found = load(key);
    if (!found) {
      missing.insert(key);
      return;
    }
    fresh.push_back(key);
    waiting.push_back(*found);
  };
  const auto hand_on_waiting = [&] {
    while (!waiting.empty()) {
      const operator_account_ptr next = std::move(waiting.back());
      waiting.pop_back();
      hand_on(next, bring);
    }
  };
  hand_on_waiting();
  const std::vector<operator_account_ptr> importers = importers_of(fresh);
  for (const operator_account_ptr& importer : importers) hand_on(importer, bring);
  hand_on_waiting();
  return !importers.empty();
}

int64_t operator_accounts::end_activations() {
  const int64_t now = env_.now_s();
  std::vector<operator_account_ptr> ended;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [key, e] : accounts_)
      if (e.changes_at_s <= now) ended.push_back(e.account);
  }
  for (const operator_account_ptr& account : ended) {
    hand_on(account, [](const std::string&) {});
    env_.on_changed(account->key());
  }
  std::lock_guard lock(mutex_);
  int64_t next = INT64_MAX;
  for (const auto& [key, e] : accounts_) next = std::min(next, e.changes_at_s);
  return next;
}

}  // namespace troupe
