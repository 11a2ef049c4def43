#include "storage/store_directory.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "storage/files/memory_file_system.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/journal.hpp"
#include "test/catch.hpp"
#include "test/next_release.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/temporary_directory.hpp"

using namespace troupe;
using namespace troupe::storage;

namespace {

std::unique_ptr<store_directory> open(file_system& files) {
  auto opened = store_directory::open(files, "js");
  INFO((opened ? "" : opened.error().context));
  REQUIRE(opened);
  return std::move(*opened);
}

} // namespace

TEST_CASE("store directory: streams are there after a restart as they were last") {
  memory_file_system files;
  uint64_t first = 0;
  {
    const auto store = open(files);
    CHECK(store->streams().empty());
    auto orders = store->create("A", "ORDERS", "{}", 5);
    REQUIRE(orders);
    first = orders->id;
    const auto other = store->create("A", "../evil/../../name", "{\"a\":1}", 6);
    REQUIRE(other);
    CHECK(store->directory_of(other->id).find("evil") == std::string::npos);
    REQUIRE(store->remove(other->id));
    orders->config = "{\"max_msgs\":3}";
    REQUIRE(store->update(*orders));
  }
  const auto store = open(files);
  REQUIRE(store->streams().size() == 1);
  const stream_meta& meta = store->streams()[0];
  CHECK(meta.id == first);
  CHECK(meta.account == "A");
  CHECK(meta.name == "ORDERS");
  CHECK(meta.config == "{\"max_msgs\":3}");
  CHECK(meta.created == 5);
  CHECK(store->notes().empty());
}

TEST_CASE("store directory: a second process is refused and told why") {
  const troupe::storage::test::temporary_directory folder;
  posix_file_system files;
  auto first = store_directory::open(files, folder.path);
  REQUIRE(first);
  const auto second = store_directory::open(files, folder.path);
  REQUIRE_FALSE(second);
  CHECK(second.error().code == errc::unavailable);
  CHECK(second.error().context.find("another process") != std::string::npos);
  first = error{};
  CHECK(store_directory::open(files, folder.path));
}

TEST_CASE("store directory: what is damaged or unknown goes to the quarantine as it is") {
  memory_file_system files;
  std::string damaged;
  {
    const auto store = open(files);
    damaged = store->directory_of(store->create("A", "ONE", "{}", 1)->id);
    REQUIRE(store->create("A", "TWO", "{}", 1));
  }
  REQUIRE(replace_file(files, damaged + "/meta", "nonsense"));
  REQUIRE(replace_file(files, damaged + "/1.seg", "messages"));
  REQUIRE(replace_file(files, "js/troupe/streams/note.txt", "mine"));
  REQUIRE(files.make_directory("js/troupe/streams/00000000000000aa"));
  {
    const auto store = open(files);
    CHECK(store->streams().size() == 1);
    CHECK(store->notes().size() == 2);
  }
  const std::string name = damaged.substr(damaged.rfind('/') + 1);
  CHECK(*read_file(files, "js/troupe/quarantine/" + name + "/1.seg") == "messages");
  CHECK(*read_file(files, "js/troupe/quarantine/note.txt") == "mine");
  // A name that is taken there already gets a number.
  REQUIRE(replace_file(files, "js/troupe/streams/note.txt", "again"));
  CHECK(open(files)->notes().size() == 1);
  CHECK(*read_file(files, "js/troupe/quarantine/note.txt.2") == "again");
  CHECK(*read_file(files, "js/troupe/quarantine/note.txt") == "mine");
}

TEST_CASE("store directory: a stream of a newer format is named and left alone") {
  memory_file_system files;
  std::string path;
  {
    const auto store = open(files);
    path = store->directory_of(store->create("A", "ONE", "{}", 1)->id) + "/meta";
  }
  std::string bytes = *read_file(files, path);
  bytes[8] = bytes[10] = 9;
  REQUIRE(replace_file(files, path, bytes));
  {
    const auto store = open(files);
    const stream_meta& later = store->streams().at(0);
    CHECK(later.name == "ONE");
    CHECK(later.unsupported.find("format 9") != std::string::npos);
    CHECK_FALSE(store->update(later));
    CHECK(*read_file(files, path) == bytes);
  }
  CHECK_FALSE(store_directory::open(files, "js", {"a new key", {}, cipher_kind::aes}));
  bytes = format::with_head("TRPstr\r\n", 9, "without a name");
  REQUIRE(replace_file(files, path, bytes));
  const auto refused = store_directory::open(files, "js");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == errc::unsupported);
  CHECK(refused.error().context.find(path) != std::string::npos);
  CHECK(refused.error().context.find("format 9") != std::string::npos);
  CHECK(*read_file(files, path) == bytes);
}

TEST_CASE("store directory: a release refuses a store of a later level") {
  memory_file_system files;
  const auto lowest_reader = [&] { return read_file(files, "js/troupe/store.meta")->at(10); };
  {
    const troupe::test::running_release as(troupe::test::next_release);
    REQUIRE(open(files)->set_identity({5, 6, first_level}));
    CHECK(lowest_reader() == 1);
    REQUIRE(open(files)->set_identity({5, 6, troupe::test::next_level}));
    CHECK(lowest_reader() == 2);
    CHECK(open(files)->identity().level == troupe::test::next_level);
  }
  const auto refused = store_directory::open(files, "js");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().context.ends_with(later_level_text(troupe::test::next_level)));
}

TEST_CASE("store directory: a crash at any call leaves whole streams") {
  for (uint64_t stop = 1;; ++stop) {
    CAPTURE(stop);
    troupe::storage::test::faulty_file_system files{stop};
    uint64_t kept = 0;
    {
      kept = open(files)->create("A", "KEPT", "{}", 1)->id;
    }
    const uint64_t before = files.calls();
    files.stop_after = before + stop;
    bool created = false, updated = false, removed = false;
    if (auto opened = store_directory::open(files, "js")) {
      auto made = (*opened)->create("A", "NEW", "{}", 2);
      created = static_cast<bool>(made);
      updated = created && (*opened)->update({kept, "A", "KEPT", "{1}", 1});
      removed = updated && (*opened)->remove(made->id);
    }
    const bool all = files.calls() < before + stop;
    files.crash();
    const auto store = open(files);
    CHECK(store->notes().empty());
    bool found = false, found_new = false;
    for (const stream_meta& meta : store->streams()) {
      found |= meta.id == kept && (meta.config == "{1}" || (meta.config == "{}" && !updated));
      found_new |= meta.name == "NEW";
    }
    CHECK(found);
    CHECK((found_new || !created || updated));
    CHECK_FALSE((found_new && removed));
    if (all) break;
  }
}

TEST_CASE("store directory: a removal that has failed behind its rename can be repeated") {
  troupe::storage::test::faulty_file_system files{1};
  const auto store = open(files);
  const uint64_t id = store->create("A", "S", "{}", 1).value().id;
  files.fail_sync_after = files.calls();
  REQUIRE_FALSE(store->remove(id));
  files.fail_sync_after = UINT64_MAX;
  REQUIRE(store->remove(id));
  CHECK(files.list("js/troupe/streams").value().empty());
}

TEST_CASE(
    "store directory: a move to the quarantine that has failed behind its rename is repeated") {
  troupe::storage::test::faulty_file_system files{1};
  const auto store = open(files);
  const uint64_t id = store->create("A", "S", "{}", 1).value().id;
  files.fail_sync_after = files.calls();
  REQUIRE_FALSE(store->quarantine(id, "a test"));
  files.fail_sync_after = UINT64_MAX;
  const std::string name = files.list("js/troupe/quarantine").value().at(0).name;
  CHECK(store->quarantine(id, "a test").value().ends_with("/quarantine/" + name + ": a test"));
  CHECK(files.list("js/troupe/quarantine").value().size() == 1);
  CHECK_FALSE(store->quarantine(id + 1, "there is no such stream"));
}

TEST_CASE("store directory: a stream's folder may be a symbolic link") {
  const troupe::storage::test::temporary_directory root;
  posix_file_system files;
  const auto open_root = [&] { return std::move(store_directory::open(files, root.path).value()); };
  const uint64_t id = open_root()->create("A", "S", "{}", 1).value().id;
  const std::string link = open_root()->directory_of(id), target = root.path + "/elsewhere";
  std::filesystem::rename(link, target);
  std::filesystem::create_directory_symlink(target, link);
  CHECK(open_root()->streams().size() == 1);

  SECTION("deleting the stream empties the folder") {
    REQUIRE(open_root()->remove(id));
    CHECK(files.list(target).value().empty());
    CHECK(files.list(root.path + "/troupe/streams").value().empty());
  }
  SECTION("the journal's writes wait for a disk that is not mounted") {
    const std::string content(1024, 'x');
    {
      journal shared{files, root.path + "/troupe"};
      std::array<shared_file, 2> written;
      for (shared_file& one : written) {
        one.path = link + (&one == written.data() ? "/1.seg" : "/consumers.log");
        REQUIRE(replace_file(files, one.path, content));
        REQUIRE(one.open(files));
        one.durable = content.size() / 2;
        one.end = content.size();
        shared.offer(one);
      }
      shared.commit();
      REQUIRE_FALSE(shared.is_empty());
    }
    std::filesystem::resize_file(target + "/1.seg", content.size() / 2);
    std::filesystem::rename(target, target + ".unmounted");
    REQUIRE_FALSE(store_directory::open(files, root.path));
    std::filesystem::rename(target + ".unmounted", target);
    CHECK(open_root()->streams().size() == 1);
    CHECK(read_file(files, link + "/1.seg").value() == content);
  }
  SECTION("a link to an empty mount point is kept") {
    std::filesystem::remove(target + "/meta");
    CHECK(open_root()->streams().empty());
    CHECK(files.list(root.path + "/troupe/quarantine").value().size() == 1);
  }
}

TEST_CASE("store directory: a crash leaves no part of a stream whose folder cannot be renamed") {
  const bool deletes = GENERATE(true, false);
  for (uint64_t stop = 1;; ++stop) {
    CAPTURE(deletes, stop);
    troupe::storage::test::faulty_file_system files{stop};
    files.moves_folders = false;
    auto store = open(files);
    const uint64_t id = store->create("A", "S", "{}", 1).value().id;
    const std::string folder = store->directory_of(id);
    for (const char* name : {"/1.seg", "/z.seg"})
      REQUIRE(replace_file(files, folder + name, "messages"));
    files.stop_after = files.calls() + stop;
    const bool is_done = deletes ? static_cast<bool>(store->remove(id))
                                 : static_cast<bool>(store->quarantine(id, "damaged"));
    store.reset();
    files.crash();
    store = open(files);
    const auto segments = std::ranges::count_if(
        files.paths(), [](const std::string& path) { return path.ends_with(".seg"); });
    if (store->streams().empty()) {
      CHECK(files.list("js/troupe/streams").value().empty());
      CHECK(segments == (deletes ? 0 : 2));
    } else {
      CHECK_FALSE(is_done);
      CHECK(files.list(folder).value().size() == 3);
    }
    if (deletes) CHECK(store->notes().empty());
    if (is_done) break;
  }
}

TEST_CASE("store directory: a removal in place can be repeated after any failed sync") {
  for (uint64_t call = 0;; ++call) {
    CAPTURE(call);
    troupe::storage::test::faulty_file_system files{1};
    files.moves_folders = false;
    const auto store = open(files);
    const uint64_t id = store->create("A", "S", "{}", 1).value().id;
    files.fail_sync_after = files.calls() + call;
    if (store->remove(id)) break;
    files.fail_sync_after = UINT64_MAX;
    REQUIRE(store->remove(id));
    CHECK(files.list("js/troupe/streams").value().empty());
  }
}
