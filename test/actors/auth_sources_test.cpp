// Accounts in a directory: files, limits, deletion, and names that are no keys.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "actors/auth/account_sources.hpp"
#include "protocol/auth/jwt.hpp"
#include "test/catch.hpp"
#include "test/protocol/jwt_vectors.hpp"

using namespace troupe;
namespace go = troupe::test::go;
namespace fs = std::filesystem;

namespace {

struct folder {
  folder() {
    std::string name = (fs::temp_directory_path() / "troupe-accounts-XXXXXX").string();
    path = ::mkdtemp(name.data());
  }
  ~folder() { fs::remove_all(path); }
  bool has(const std::string& name) const { return fs::exists(path / name); }
  fs::path path;
};

config::resolver_options options_of(const folder& f, config::resolver_kind kind) {
  config::resolver_options o;
  o.kind = kind;
  o.dir = f.path.string();
  return o;
}

std::string account(const std::string& key, int64_t issued, const char* name = "") {
  claims_data d;
  d.name = name;
  d.subject = key;
  return encode_jwt(d, R"({"type":"account","version":2})", *nkey_pair::from_seed(go::seed_op),
                    issued);
}

std::string fresh_key() { return nkey_pair::generate(nkey_role::account).public_key(); }

using config::resolver_kind;

operator_trust trusting(const char* key = go::pub_op) {
  operator_trust trust;
  trust.keys = {key};
  return trust;
}

result<jwt_verdict> push(directory_source& to, const std::string& key, const std::string& jwt,
                         jwt_origin origin = jwt_origin::push) {
  return to.save(key, jwt, origin, trusting());
}

std::string deletion(const std::string& key, int64_t issued) {
  claims_data d;
  d.subject = go::pub_op;
  return encode_jwt(d, R"({"version":2,"accounts":[")" + key + "\"]}",
                    *nkey_pair::from_seed(go::seed_op), issued);
}

result<bool> erase(directory_source& from, const std::string& key, int64_t issued) {
  return from.remove(key, {deletion(key, issued), issued}, trusting());
}

std::shared_ptr<directory_source> deleting(const folder& f) {
  auto o = options_of(f, resolver_kind::full);
  o.allow_delete = true;
  return *directory_source::open(o);
}

} // namespace

TEST_CASE("account directory: keeps the newer of two, over restarts", "[auth][resolver]") {
  folder f;
  const std::string key = fresh_key();
  auto dir = directory_source::open(options_of(f, resolver_kind::full));
  REQUIRE(dir);
  CHECK((*dir)->fetch(key).error().code == errc::not_found);
  const std::string first = account(key, 100), second = account(key, 200);
  CHECK(push(**dir, key, first).value() == jwt_verdict::taken);
  CHECK(push(**dir, key, first).value() == jwt_verdict::same);
  CHECK(push(**dir, key, second).value() == jwt_verdict::taken);
  CHECK(push(**dir, key, account(key, 150)).value() == jwt_verdict::older);
  CHECK((*dir)->fetch(key).value() == second);
  CHECK(f.has(key + ".jwt"));
  CHECK_FALSE(f.has(key + ".jwt.new"));
  CHECK_FALSE(push(**dir, key, "nonsense"));
  CHECK_FALSE(push(**dir, key, account(fresh_key(), 300))); // another's

  auto again = directory_source::open(options_of(f, resolver_kind::full));
  CHECK((*again)->keys() == std::vector<std::string>{key});
  CHECK((*again)->contents_hash() == (*dir)->contents_hash());
  CHECK_FALSE(push(**again, fresh_key(), second)); // nor with a file that is new
}

TEST_CASE("account directory: the hash tells contents apart, not their order", "[auth][resolver]") {
  folder f, g;
  auto a = *directory_source::open(options_of(f, resolver_kind::full));
  auto b = *directory_source::open(options_of(g, resolver_kind::full));
  CHECK(a->contents_hash() == directory_source::hash{});
  const std::string one = fresh_key(), two = fresh_key();
  const std::string jwt_one = account(one, 1), jwt_two = account(two, 2);
  REQUIRE(push(*a, one, jwt_one));
  REQUIRE(push(*a, two, jwt_two));
  REQUIRE(push(*b, two, jwt_two));
  CHECK(a->contents_hash() != b->contents_hash());
  REQUIRE(push(*b, one, jwt_one));
  CHECK(a->contents_hash() == b->contents_hash());
}

TEST_CASE("account directory: deleting", "[auth][resolver]") {
  folder f;
  auto o = options_of(f, resolver_kind::full);
  const std::string key = fresh_key();
  auto fixed = *directory_source::open(o);
  REQUIRE(push(*fixed, key, account(key, 1)));
  CHECK(erase(*fixed, key, 10).error().context == "store is not set up to for delete");
  o.allow_delete = true;
  auto renaming = *directory_source::open(o);
  CHECK(erase(*renaming, key, 10));
  CHECK(erase(*renaming, key, 10));
  CHECK(f.has(key + ".jwt.deleted"));
  CHECK_FALSE(f.has(key + ".jwt"));
  CHECK(renaming->keys().empty());
  o.hard_delete = true;
  auto hard = *directory_source::open(o);
  REQUIRE(push(*hard, key, account(key, 11)).value() == jwt_verdict::taken);
  CHECK(erase(*hard, key, 12).value());
  CHECK(push(*hard, key, account(key, 11)).value() == jwt_verdict::taken);
  CHECK(erase(*hard, key, 12).value());
  CHECK_FALSE(f.has(key + ".jwt"));
}

TEST_CASE("account directory: JWTs of the same second", "[auth][resolver]") {
  folder f;
  const auto dir = deleting(f);
  const std::string key = fresh_key();
  std::string less = account(key, 5, "a"), greater = account(key, 5, "b");
  if (less > greater) less.swap(greater);
  REQUIRE(push(*dir, key, less));
  CHECK(push(*dir, key, greater, jwt_origin::preload).value() == jwt_verdict::older);
  CHECK(push(*dir, key, greater, jwt_origin::peer).value() == jwt_verdict::taken);
  CHECK(push(*dir, key, less, jwt_origin::peer).value() == jwt_verdict::older);
  CHECK(push(*dir, key, less).value() == jwt_verdict::taken);
  CHECK(push(*dir, key, greater, jwt_origin::peer).value() == jwt_verdict::contested);
  CHECK(dir->fetch(key).value() == less);
}

TEST_CASE("account directory: a tombstone keeps JWTs out, over restarts", "[auth][resolver]") {
  folder f;
  const std::string key = fresh_key();
  REQUIRE(push(*deleting(f), key, account(key, 10)));
  CHECK_FALSE(erase(*deleting(f), key, 9).value());
  CHECK(erase(*deleting(f), key, 20).value());
  CHECK(erase(*deleting(f), key, 15).value());
  const auto dir = deleting(f);
  CHECK(dir->tombstones() == std::map<std::string, std::string>{{key, deletion(key, 20)}});
  CHECK(dir->contents_hash() == directory_source::hash{});
  CHECK(push(*dir, key, account(key, 20)).value() == jwt_verdict::deleted);
  CHECK(push(*dir, key, account(key, 21)).value() == jwt_verdict::taken);
  CHECK(dir->tombstones().empty());
}

TEST_CASE("account directory: a tombstone that holds the deleted JWT", "[auth][resolver]") {
  folder f;
  const std::string gone = fresh_key(), back = fresh_key();
  std::ofstream(f.path / (gone + ".jwt.deleted")) << account(gone, 10);
  for (const char* end : {".jwt", ".jwt.deleted"})
    std::ofstream(f.path / (back + end)) << account(back, 10);
  const auto dir = deleting(f);
  CHECK(dir->keys() == std::vector<std::string>{back});
  CHECK(push(*dir, back, account(back, 10)).value() == jwt_verdict::same);
  CHECK(push(*dir, gone, account(gone, 10)).value() == jwt_verdict::deleted);
  CHECK(erase(*dir, gone, 10).value());
  CHECK(dir->tombstones().at(gone) == deletion(gone, 10));
}

TEST_CASE("account directory: a withdrawn key blocks no account", "[auth][resolver]") {
  folder f;
  const auto dir = deleting(f);
  const std::string stored = fresh_key(), barred = fresh_key(), deleted = fresh_key();
  constexpr int64_t far_ahead = int64_t{1} << 40;
  REQUIRE(push(*dir, stored, account(stored, far_ahead)));
  REQUIRE(erase(*dir, barred, far_ahead));
  REQUIRE(erase(*dir, deleted, 10));
  const auto offer = [&](const std::string& key) {
    return dir->save(key, account(key, 5), jwt_origin::push, trusting(go::pub_osk)).value();
  };
  CHECK(offer(stored) == jwt_verdict::taken);
  CHECK(offer(barred) == jwt_verdict::taken);
  CHECK(offer(deleted) == jwt_verdict::deleted);
}

TEST_CASE("account directory: a full one refuses, a cache lets go of the least used",
          "[auth][resolver]") {
  folder f, g;
  auto o = options_of(f, resolver_kind::full);
  o.limit = 2;
  auto full = *directory_source::open(o);
  const std::string a = fresh_key(), b = fresh_key(), c = fresh_key();
  for (const std::string& key : {a, b})
    REQUIRE(push(*full, key, account(key, 1)));
  CHECK(push(*full, c, account(c, 1)).error().context == "jwt store is full");
  CHECK(push(*full, a, account(a, 2)).value() == jwt_verdict::taken);

  o = options_of(g, resolver_kind::cache);
  o.limit = 2;
  auto cache = *directory_source::open(o);
  for (const std::string& key : {a, b})
    REQUIRE(push(*cache, key, account(key, 1)));
  REQUIRE(cache->fetch(a));
  REQUIRE(push(*cache, c, account(c, 1)));
  CHECK(cache->fetch(a));
  CHECK_FALSE(cache->fetch(b));
  CHECK_FALSE(g.has(b + ".jwt"));
  CHECK(cache->may_delete());
}

TEST_CASE("attack case 29: no name of a file is built from what is no key",
          "[auth][resolver][attack]") {
  folder f;
  auto o = options_of(f, resolver_kind::full);
  o.allow_delete = o.hard_delete = true;
  auto dir = *directory_source::open(o);
  const fs::path outside = f.path.parent_path() / (f.path.filename().string() + "-outside.jwt");
  std::ofstream(outside) << "kept";
  const std::string climbing = "../" + outside.filename().string().substr(
                                           0, outside.filename().string().size() - 4);
  for (const std::string& key : {climbing, std::string("/etc/passwd"), std::string(), std::string(".."),
                                 std::string(go::pub_user), std::string(go::pub_acc) + "/x",
                                 std::string(56, 'B')}) {
    CAPTURE(key);
    CHECK_FALSE(dir->fetch(key));
    CHECK_FALSE(push(*dir, key, account(go::pub_acc, 1)));
    CHECK_FALSE(erase(*dir, key, 10));
  }
  CHECK(fs::exists(outside));
  fs::remove(outside);
  CHECK(dir->keys().empty());
  // Nor are links followed.
  const std::string key = fresh_key();
  fs::create_symlink("/etc/passwd", f.path / (key + ".jwt"));
  CHECK_FALSE(dir->fetch(key));
}

TEST_CASE("account sources: what a file may be, and what keeps a node from starting",
          "[auth][resolver]") {
  folder f;
  auto o = options_of(f, resolver_kind::full);
  const std::string key = fresh_key();
  auto source = make_account_source(o);
  REQUIRE(source);
  std::ofstream(f.path / (key + ".jwt")) << std::string(max_jwt_bytes + 1, 'x');
  CHECK((*source)->fetch(key).error().code == errc::limit_exceeded);
  o = options_of(f, resolver_kind::memory);
  o.preload = {{key, "whatever"}};
  CHECK((*make_account_source(o))->fetch(key).value() == "whatever");
  CHECK_FALSE((*make_account_source(o))->fetch(fresh_key()));
  o.kind = resolver_kind::full;
  o.dir = "/proc/nowhere/to/write";
  CHECK_FALSE(make_account_source(o));
}
