#include "actors/auth/account_sources.hpp"

#include <fcntl.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "actors/auth/url_source.hpp"
#include "actors/observe/snapshots.hpp"
#include "config/read_file.hpp"
#include "protocol/auth/jwt.hpp"
#include "protocol/auth/nkey.hpp"

namespace troupe {

namespace {

constexpr std::string_view extension = ".jwt";
constexpr std::string_view deleted_extension = ".deleted";
constexpr size_t cache_limit = 1000;
constexpr size_t most_replaced_jwts = 16;
constexpr mode_t file_mode = 0640;

error file_failed(const std::string& what, const std::string& path) {
  return {errc::io_failed, what + " " + path + ": " + std::strerror(errno)};
}

int64_t steady_s() {
  using namespace std::chrono;
  return duration_cast<seconds>(steady_clock::now().time_since_epoch()).count();
}

result<std::string> read_jwt_text(const std::string& path) {
  const auto text = config::read_file(path, max_jwt_bytes, {.follows_symlink = false});
  if (text) return std::string(*text);
  return text.error().code == errc::not_found ? error{errc::not_found, "account missing"} : text.error();
}

/// Makes the renames and removals in a folder durable.
result<void> sync_folder(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return file_failed("open", path);
  result<void> done;
  if (::fsync(fd) != 0 && errno != EINVAL) done = file_failed("sync", path);
  ::close(fd);
  return done;
}

struct stored_jwt {
  std::string text;
  generic_claims claims;

  jwt_version version() const { return {text, claims.data.issued_at}; }
  bool is_trusted(const operator_trust& trust) const {
    return trust.trusts(claims.data.issuer) && verify_previewed(text, claims.data, trust.ml_dsa_keys);
  }
};

/// Nothing if the file is missing or holds no JWT. Errors: `io_failed`.
result<std::optional<stored_jwt>> read_jwt_file(const std::string& path) {
  auto text = read_jwt_text(path);
  if (!text && text.error().code == errc::io_failed) return text.error();
  std::optional<stored_jwt> out;
  if (text)
    if (auto claims = preview_generic_jwt(*text)) out = stored_jwt{std::move(*text), std::move(*claims)};
  return out;
}

/// A tombstone outlasts its signer's key, except that a withdrawn key cannot bar an account for
/// the future.
bool keeps_out(const stored_jwt& tombstone, int64_t issued_at, const operator_trust& trust) {
  const claims_data& data = tombstone.claims.data;
  return deletion_covers(data.issued_at, issued_at)
         && (tombstone.is_trusted(trust) || data.issued_at <= observe::wall_seconds());
}

/// Another process never sees half of it.
result<void> write_file(const std::string& path, const std::string& text) {
  const std::string draft = path + ".new";
  const int fd =
    ::open(draft.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, file_mode);
  if (fd < 0) return file_failed("open", draft);
  size_t n = 0;
  ssize_t put = 0;
  while (n < text.size() && (put = ::write(fd, text.data() + n, text.size() - n)) > 0)
    n += static_cast<size_t>(put);
  const bool whole = n == text.size() && ::fsync(fd) == 0;
  ::close(fd);
  if (!whole || ::rename(draft.c_str(), path.c_str()) != 0) {
    error e = file_failed("write", path);
    ::unlink(draft.c_str());
    return e;
  }
  return {};
}

directory_source::hash jwt_hash(const std::string& text) {
  directory_source::hash h{};
  crypto_hash_sha256(h.data(), reinterpret_cast<const unsigned char*>(text.data()), text.size());
  return h;
}

} // namespace

result<std::string> memory_source::fetch(const std::string& key) {
  auto it = preload_.find(key);
  if (it == preload_.end()) return error{errc::not_found, "account missing"};
  return it->second;
}

// -- a directory -----------------------------------------------------------------------------------

result<std::shared_ptr<directory_source>> directory_source::open(
  const config::resolver_options& options) {
  std::error_code ec;
  std::filesystem::create_directories(options.dir, ec);
  if (ec) return error{errc::io_failed, "mkdir " + options.dir + ": " + ec.message()};
  auto source = std::shared_ptr<directory_source>(new directory_source(options));
  if (auto ok = source->scan(); !ok) return ok.error();
  return source;
}

size_t directory_source::limit() const {
  if (options_.limit > 0) return static_cast<size_t>(options_.limit);
  return is_cache() ? cache_limit : SIZE_MAX;
}

std::string directory_source::path_of(const std::string& key) const {
  return options_.dir + "/" + key + std::string(extension);
}

std::string directory_source::tombstone_of(const std::string& key) const {
  return path_of(key) + std::string(deleted_extension);
}

result<void> directory_source::scan() {
  std::lock_guard lock(mutex_);
  std::error_code ec;
  std::filesystem::directory_iterator files(options_.dir, ec);
  if (ec) return error{errc::io_failed, "open " + options_.dir + ": " + ec.message()};
  for (const auto& file : files) {
    const std::string name = file.path().filename().string();
    const std::string key = name.substr(0, name.find('.'));
    if (!is_nkey_id(key, nkey_role::account)) continue;
    const std::string path = options_.dir + "/" + name;
    if (path == path_of(key)) touch(key);
    else if (path == tombstone_of(key)) deleted_.insert(key);
  }
  return {};
}

void directory_source::touch(const std::string& key) {
  auto [it, fresh] = entries_.try_emplace(key);
  if (!fresh) used_.erase(it->second.place);
  it->second.place = used_.insert(used_.end(), key);
  const auto ttl = std::chrono::duration_cast<std::chrono::seconds>(options_.ttl).count();
  it->second.expires_s = ttl > 0 ? steady_s() + ttl : 0;
}

void directory_source::forget(const std::string& key) {
  auto it = entries_.find(key);
  if (it == entries_.end()) return;
  used_.erase(it->second.place);
  entries_.erase(it);
}

result<std::string> directory_source::fetch(const std::string& key) {
  if (!is_nkey_id(key, nkey_role::account))
    return error{errc::malformed, "will only fetch valid account keys"};
  std::lock_guard lock(mutex_);
  if (auto it = entries_.find(key); it != entries_.end() && it->second.expires_s != 0
                                    && it->second.expires_s <= steady_s()) {
    ::unlink(path_of(key).c_str());
    forget(key);
    return error{errc::not_found, "account missing"};
  }
  auto text = read_jwt_text(path_of(key));
  if (text) touch(key);
  return text;
}

result<void> directory_source::make_room_for(const std::string& key) {
  if (entries_.contains(key) || entries_.size() < limit()) return {};
  if (!is_cache()) return error{errc::limit_exceeded, "jwt store is full"};
  const std::string oldest = used_.front();
  if (::unlink(path_of(oldest).c_str()) != 0 && errno != ENOENT)
    return file_failed("remove", path_of(oldest));
  forget(oldest);
  return {};
}

result<jwt_verdict> directory_source::save(const std::string& key, const std::string& jwt,
                                           jwt_origin origin, const operator_trust& trust) {
  if (!is_nkey_id(key, nkey_role::account)) return error{errc::malformed, "invalid public key"};
  if (jwt.empty()) return error{errc::malformed, "invalid JWT"};
  const auto newer = decode_generic_jwt(jwt, trust.ml_dsa_keys);
  if (!newer) return newer.error();
  if (newer->data.subject != key)
    return error{errc::malformed, "jwt subject nkey and provided nkey do not match"};
  const jwt_version offered{jwt, newer->data.issued_at};
  std::lock_guard lock(mutex_);
  const auto stored = read_jwt_file(path_of(key));
  if (!stored) return stored.error();
  const std::optional<stored_jwt>& held = *stored;
  std::vector<hash> replaced;
  if (held && held->claims.data.subject == key && held->is_trusted(trust)) {
    const jwt_verdict verdict = order_jwts(held->version(), offered, origin);
    if (verdict != jwt_verdict::taken) return verdict;
    if (held->claims.data.issued_at == offered.issued_at) {
      if (const auto it = entries_.find(key); it != entries_.end()) replaced = it->second.replaced;
      if (origin == jwt_origin::push) replaced.push_back(jwt_hash(held->text));
      else if (std::ranges::count(replaced, jwt_hash(jwt)) > 0) return jwt_verdict::contested;
      if (replaced.size() > most_replaced_jwts) replaced.erase(replaced.begin());
    }
  }
  const auto tombstone = read_jwt_file(tombstone_of(key));
  if (!tombstone) return tombstone.error();
  if (*tombstone && keeps_out(**tombstone, offered.issued_at, trust)) return jwt_verdict::deleted;
  if (auto room = make_room_for(key); !room) return room.error();
  if (auto ok = write_file(path_of(key), jwt); !ok) return ok.error();
  touch(key);
  entries_[key].contents = jwt_hash(jwt);
  entries_[key].replaced = std::move(replaced);
  if (auto ok = sync_folder(options_.dir); !ok) return ok.error();
  return jwt_verdict::taken;
}

/// Keeps the latest deletion. At the same second a request replaces a deleted JWT, since only a
/// request convinces peers.
result<void> directory_source::write_tombstone(const std::string& key, jwt_version request) {
  const auto before = read_jwt_file(tombstone_of(key));
  if (!before) return before.error();
  if (const std::optional<stored_jwt>& held = *before) {
    const int64_t held_at = held->claims.data.issued_at;
    if (held_at > request.issued_at || (held_at == request.issued_at && held->claims.lists_accounts)) return {};
  }
  if (auto ok = write_file(tombstone_of(key), std::string(request.text)); !ok) return ok;
  deleted_.insert(key);
  return sync_folder(options_.dir);
}

result<bool> directory_source::remove(const std::string& key, jwt_version request, const operator_trust& trust) {
  if (!may_delete())
    return error{errc::unauthorized, "store is not set up to for delete"};
  if (!is_nkey_id(key, nkey_role::account)) return error{errc::malformed, "invalid public key"};
  std::lock_guard lock(mutex_);
  const std::string path = path_of(key);
  const auto stored = read_jwt_file(path);
  if (!stored) return stored.error();
  if (const std::optional<stored_jwt>& held = *stored;
      held && held->is_trusted(trust) && !deletion_covers(request.issued_at, held->claims.data.issued_at))
    return false;
  if (!is_cache() && !options_.hard_delete)
    if (auto ok = write_tombstone(key, request); !ok) return ok.error();
  const bool was_there = ::unlink(path.c_str()) == 0;
  if (!was_there && errno != ENOENT) return file_failed("remove", path);
  forget(key);
  if (was_there)
    if (auto ok = sync_folder(options_.dir); !ok) return ok.error();
  return true;
}

std::map<std::string, std::string> directory_source::tombstones() const {
  std::lock_guard lock(mutex_);
  std::map<std::string, std::string> out;
  for (const std::string& key : deleted_)
    if (!entries_.contains(key))
      if (auto text = read_jwt_text(tombstone_of(key))) out.emplace(key, std::move(*text));
  return out;
}

std::vector<std::string> directory_source::keys() const {
  std::lock_guard lock(mutex_);
  std::vector<std::string> list;
  list.reserve(entries_.size());
  for (const auto& [key, e] : entries_) list.push_back(key);
  return list;
}

directory_source::hash directory_source::contents_hash() {
  std::lock_guard lock(mutex_);
  hash all{};
  for (auto& [key, e] : entries_) {
    if (!e.contents) {
      auto text = read_jwt_text(path_of(key));
      if (!text || text->empty()) continue;
      e.contents = jwt_hash(*text);
    }
    for (size_t i = 0; i < all.size(); ++i) all[i] ^= (*e.contents)[i];
  }
  return all;
}

// -- which one -------------------------------------------------------------------------------------

result<std::shared_ptr<account_source>> make_account_source(
  const config::resolver_options& options) {
  using kind = config::resolver_kind;
  switch (options.kind) {
  case kind::none:
  case kind::memory:
    return std::shared_ptr<account_source>(std::make_shared<memory_source>(options.preload));
  case kind::full:
  case kind::cache: {
    auto source = directory_source::open(options);
    if (!source) return source.error();
    return std::shared_ptr<account_source>(std::move(*source));
  }
  case kind::url: break;
  }
  std::shared_ptr<const fetch_tls> tls;
  if (options.tls) {
    auto made = make_fetch_tls(*options.tls);
    if (!made) return made.error();
    tls = std::move(*made);
  }
  return std::shared_ptr<account_source>(std::make_shared<url_source>(options.url, std::move(tls)));
}

} // namespace troupe
