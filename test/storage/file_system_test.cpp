#include "storage/files/file_system.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "storage/files/memory_file_system.hpp"
#include "storage/files/posix_file_system.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/temporary_directory.hpp"

using namespace troupe;
using namespace troupe::storage;
using troupe::storage::test::temporary_directory;

namespace {

std::string content_of(file& f) {
  std::string bytes(*f.size(), '\0');
  REQUIRE(*f.read_at(bytes.data(), bytes.size(), 0, wait_mode::may_wait) == bytes.size());
  return bytes;
}

void write(file& f, std::vector<std::string> texts, uint64_t offset) {
  std::vector<iovec> pieces;
  for (std::string& text : texts)
    pieces.push_back({text.data(), text.size()});
  REQUIRE(f.write_at(pieces, offset));
}

void check_port(file_system& files, const std::string& root) {
  REQUIRE(files.make_directory(root + "/a/b"));
  REQUIRE(files.make_directory(root + "/a/b"));
  const auto created = files.create(root + "/a/b/file");
  REQUIRE(created);
  file& f = **created;
  write(f, {"one ", "", "two"}, 0);
  write(f, {"four"}, 4);
  CHECK(content_of(f) == "one four");
  write(f, {"!"}, 10);
  CHECK(content_of(f) == std::string("one four\0\0!", 11));
  CHECK(f.truncate(3));
  CHECK(content_of(f) == "one");
  CHECK(f.truncate(5));
  CHECK(content_of(f) == std::string("one\0\0", 5));
  CHECK(f.allocate(3, 100));
  char byte = 'x';
  CHECK(*f.read_at(&byte, 1, 1000, wait_mode::may_wait) == 0);
  CHECK(f.sync_data());
  CHECK(files.sync_directory(root + "/a/b"));

  std::vector<std::string> many(3000, "ab");
  write(f, many, 0);
  CHECK(content_of(f).substr(5990, 10) == "ababababab");
  write(f, {std::string(200'000, 'z')}, 70'000);
  CHECK(content_of(f).substr(69'999) == '\0' + std::string(200'000, 'z'));

  CHECK(files.open(root + "/a/none").error().code == errc::not_found);
  CHECK(files.open(root + "/a/none").error().context.find(root + "/a/none") != std::string::npos);
  CHECK(files.remove(root + "/a/none").error().code == errc::not_found);
  CHECK(files.list(root + "/none").error().code == errc::not_found);

  REQUIRE(replace_file(files, root + "/a/meta", "first"));
  REQUIRE(replace_file(files, root + "/a/meta", "second"));
  CHECK(*read_file(files, root + "/a/meta") == "second");
  const auto entries = files.list(root + "/a");
  REQUIRE(entries);
  REQUIRE(entries->size() == 2);
  CHECK((*entries)[0].name == "b");
  CHECK((*entries)[0].is_directory);
  CHECK((*entries)[1].name == "meta");
  CHECK_FALSE((*entries)[1].is_directory);

  CHECK(files.rename(root + "/a", root + "/c"));
  CHECK(*read_file(files, root + "/c/meta") == "second");
  CHECK(content_of(**files.open(root + "/c/b/file")).size() == 270'000);

  auto held = files.lock(root + "/lock");
  REQUIRE(held);
  CHECK(files.lock(root + "/lock").error().code == errc::unavailable);
  held = error{};
  CHECK(files.lock(root + "/lock"));

  CHECK(remove_tree(files, root + "/c"));
  CHECK(remove_tree(files, root + "/c"));
  CHECK(files.list(root + "/c").error().code == errc::not_found);
}

} // namespace

TEST_CASE("file system: the disk, the memory and the faulty one keep the same promises") {
  SECTION("disk") {
    const temporary_directory folder;
    posix_file_system files;
    check_port(files, folder.path);
  }
  SECTION("linkless") {
    const temporary_directory folder;
    const int top = ::open(folder.path.c_str(), O_PATH | O_CLOEXEC);
    linkless_file_system files{top, folder.path};
    check_port(files, folder.path);
    ::close(top);
  }
  SECTION("memory") {
    memory_file_system files;
    check_port(files, "root");
  }
  SECTION("faulty") {
    troupe::storage::test::faulty_file_system files{1};
    check_port(files, "root");
  }
}

TEST_CASE("file system: the linkless one changes nothing outside its folder") {
  const temporary_directory folder, outside;
  const std::string kept = outside.path + "/kept", in = folder.path + "/";
  posix_file_system plain;
  REQUIRE(replace_file(plain, kept, "kept"));
  std::filesystem::create_symlink(outside.path, in + "folder");
  std::filesystem::create_symlink(outside.path + "/new", in + "lock");
  std::filesystem::create_symlink(kept, in + "soft");
  std::filesystem::create_hard_link(kept, in + "hard");
  const int top = ::open(folder.path.c_str(), O_PATH | O_CLOEXEC);
  linkless_file_system files{top, folder.path};
  CHECK_FALSE(files.create(in + "folder/kept"));
  CHECK_FALSE(files.make_directory(in + "folder/new"));
  CHECK_FALSE(files.rename(in + "hard", in + "folder/new"));
  CHECK_FALSE(files.remove(in + "folder/kept"));
  CHECK_FALSE(remove_tree(files, in + "folder"));
  CHECK_FALSE(files.lock(in + "lock"));
  CHECK_FALSE(files.open(in + "soft"));
  CHECK(files.create(in + "soft"));
  CHECK(files.create(in + "hard"));
  ::close(top);
  REQUIRE(plain.list(outside.path)->size() == 1);
  CHECK(*read_file(plain, kept) == "kept");
}

TEST_CASE("file system: folders and files are only for their owner") {
  const temporary_directory folder;
  posix_file_system files;
  REQUIRE(files.make_directory(folder.path + "/d"));
  REQUIRE(files.create(folder.path + "/d/f"));
  struct stat about{};
  REQUIRE(::stat((folder.path + "/d").c_str(), &about) == 0);
  CHECK((about.st_mode & 0777) == 0700);
  REQUIRE(::stat((folder.path + "/d/f").c_str(), &about) == 0);
  CHECK((about.st_mode & 0777) == 0600);
}

TEST_CASE("file system: memory is given back") {
  memory_file_system files;
  auto f = *files.create("f");
  write(*f, {std::string(1'000'000, 'x')}, 0);
  CHECK(files.bytes() >= 1'000'000);
  CHECK(files.bytes() < 1'200'000);
  CHECK(f->truncate(10));
  CHECK(files.bytes() < 1000);
  CHECK(files.remove("f"));
  CHECK(files.bytes() == 0);
}

TEST_CASE("file_system: a failed direct write is no durable append") {
  const temporary_directory root;
  posix_file_system files;
  const std::string path = root.path + "/log";
  const std::shared_ptr<file> log = *files.create(path);
  std::string bytes(1 << 20, 'x');
  const iovec piece{bytes.data(), bytes.size()};
  REQUIRE(log->append_durably({&piece, 1}, 0));
  bool is_direct = false; // not each file system can
  for (int fd = 0; fd < 1024; ++fd)
    if (const int flags = ::fcntl(fd, F_GETFL); flags != -1 && (flags & O_DIRECT) != 0) {
      const int read_only = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
      is_direct = ::dup2(read_only, fd) == fd;
      ::close(read_only);
    }
  const auto done = log->append_durably({&piece, 1}, bytes.size());
  CHECK((!done && done.error().code == errc::io_failed) == is_direct);
}

TEST_CASE("file_system: durable appends and other writes of any size give the same bytes") {
  const temporary_directory root;
  posix_file_system files;
  const std::shared_ptr<file> log = *files.create(root.path + "/log");
  std::string wanted(32 << 20, '\0');
  REQUIRE(log->truncate(wanted.size()));
  std::mt19937 random(1);
  for (size_t end = 0, n = 0; n < 300; ++n) {
    std::string bytes(1 + random() % (n % 50 == 49 ? 4'700'000 : 9000), '\0');
    std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
    const size_t cut = random() % bytes.size();
    const iovec pieces[]{{bytes.data(), cut}, {&bytes[cut], bytes.size() - cut}};
    REQUIRE((n % 33 == 16 ? log->write_at(pieces, end) : log->append_durably(pieces, end)));
    if (n % 3 == 0) REQUIRE((*read_part(*log, end, bytes.size()) == bytes));
    wanted.replace(end, bytes.size(), bytes);
    end += bytes.size();
    if (n % 11 == 0) write(*log, {std::string(1, wanted[end - 1] = '!')}, end - 1);
  }
  CHECK((content_of(*log) == wanted));
}
