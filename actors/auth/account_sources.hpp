// The places that account JWTs come from: the configuration, a directory, a web server
// (url_source.hpp).
//
// Every call may block and belongs on a thread that may wait. Names of files are built from
// well-formed public keys only (attack case 29). Thread: any.
#pragma once

#include <array>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/auth/operator_accounts.hpp"
#include "config/security_options.hpp"

namespace troupe {

/// Accounts that the configuration lists.
class memory_source final : public account_source {
public:
  explicit memory_source(std::map<std::string, std::string> preload)
      : preload_(std::move(preload)) {}
  result<std::string> fetch(const std::string& key) override;

private:
  const std::map<std::string, std::string> preload_;
};

/// A file per account, "<key>.jwt", as the NATS server's resolvers of type full and cache keep them.
/// Unless deletion is hard, a deleted account leaves a tombstone, "<key>.jwt.deleted": the request,
/// or from older servers the deleted JWT. Its `iat` keeps JWTs out. Writing is atomic and durable.
class directory_source final : public account_source {
public:
  using hash = std::array<uint8_t, 32>;

  /// Makes the directory if it is not there. Errors: `io_failed`.
  static result<std::shared_ptr<directory_source>> open(const config::resolver_options& options);

  result<std::string> fetch(const std::string& key) override;
  bool may_begin_empty() const override { return true; }
  /// A stored JWT whose issuer is not trusted outranks none. Errors: `limit_exceeded` when a full
  /// directory has no room, `io_failed`.
  result<jwt_verdict> save(const std::string& key, const std::string& jwt, jwt_origin origin,
                           const operator_trust& trust) override;
  /// Applies a verified request, also to an account that is not there. False, and nothing changes,
  /// if the stored JWT was issued after it. Errors: `unauthorized` if deleting is off, `io_failed`.
  result<bool> remove(const std::string& key, jwt_version request, const operator_trust& trust);
  bool may_delete() const { return options_.allow_delete || is_cache(); }

  std::vector<std::string> keys() const;
  /// The tombstones of accounts that have no JWT, by key; not verified.
  std::map<std::string, std::string> tombstones() const;
  /// Differs when the contents differ, whatever their order: the XOR of all files' SHA-256.
  hash contents_hash();

private:
  struct entry {
    std::list<std::string>::iterator place; // in used_
    int64_t expires_s = 0;                  // steady; 0: never
    std::optional<hash> contents;           // as far as known
    std::vector<hash> replaced;             // by pushes of the same second as the stored JWT
  };

  explicit directory_source(config::resolver_options options) : options_(std::move(options)) {}
  bool is_cache() const { return options_.kind == config::resolver_kind::cache; }
  size_t limit() const;
  std::string path_of(const std::string& key) const;
  std::string tombstone_of(const std::string& key) const;
  result<void> scan();
  result<void> make_room_for(const std::string& key);
  result<void> write_tombstone(const std::string& key, jwt_version request);
  void touch(const std::string& key);
  void forget(const std::string& key);

  const config::resolver_options options_;
  mutable std::mutex mutex_;
  std::map<std::string, entry> entries_;
  std::set<std::string> deleted_; // keys with a tombstone
  std::list<std::string> used_; // least lately first
};

/// Makes the configured resolver. For a directory, the caller stores the preloads.
/// An error stops the node's start.
result<std::shared_ptr<account_source>> make_account_source(
  const config::resolver_options& options);

} // namespace troupe
