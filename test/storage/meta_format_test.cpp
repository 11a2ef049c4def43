#include "storage/meta_format.hpp"

#include <string>
#include <vector>

#include "storage/files/memory_file_system.hpp"
#include "storage/sealed_file.hpp"
#include "storage/store_directory.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::storage;

TEST_CASE("meta: only a replicated stream needs a reader of format 2") {
  memory_file_system files;
  const store_keys keys{GENERATE("", "key"), "", cipher_kind::chacha};
  const uint64_t group = GENERATE(0, 9);
  {
    const auto store = std::move(*store_directory::open(files, "js", keys));
    const stream_meta wanted{7, "A", "ORDERS", "{}", 1, nullptr, 8, group, {1, 2, 3}, 4};
    REQUIRE(store->create(wanted));
    CHECK_FALSE(store->create(wanted));
    const std::string bytes = *read_file(files, store->directory_of(7) + "/meta");
    CHECK(bytes[8] == (group == 0 ? 1 : 2));
    CHECK(bytes[10] == bytes[8]);
    std::string flipped = bytes;
    flipped[10] ^= 4;
    CHECK(decode_stream_meta(flipped, keys));
    CHECK((bytes.find("ORDERS") == std::string::npos) == !keys.key.empty());
  }
  const stream_meta meta = (*store_directory::open(files, "js", keys))->streams().at(0);
  CHECK(meta.domain == 8);
  CHECK(meta.group == group);
  CHECK(meta.peers == std::vector<uint64_t>{1, 2, 3});
  CHECK(meta.version == 4);
}

TEST_CASE("meta: a stream that may have cold messages needs a reader of format 3") {
  stream_meta meta{7, "A", "ORDERS", "{}", 1};
  CHECK_FALSE(decode_stream_meta(encode_stream_meta(meta, {}), {})->has_cold);
  meta.has_cold = true;
  const std::string bytes = encode_stream_meta(meta, {});
  CHECK(format::body_of(bytes, "TRPstr\r\n", 2).error().code == errc::unsupported);
  CHECK(decode_stream_meta(bytes, {})->has_cold);
  CHECK(decode_stream_meta(bytes, {})->unsupported.empty());
}

TEST_CASE("meta: files that end before the fields of replication are read") {
  const std::string id{"\7\0\0\0\0\0\0\0", 8};
  const auto stream =
      decode_stream_meta(format::with_head("TRPstr\r\n", 1, id + std::string(20, '\0')), {});
  REQUIRE(stream);
  CHECK(stream->id == 7);
  CHECK(stream->group == 0);
  const auto store = decode_store_meta(format::with_head("TRPsto\r\n", 1, id));
  REQUIRE(store);
  CHECK(store->id == 7);
  CHECK(store->identity == store_identity{});
}

TEST_CASE("meta: a store keeps its id and its identity") {
  memory_file_system files;
  const auto stored = [&] { return *decode_store_meta(*read_file(files, "js/troupe/store.meta")); };
  CHECK((*store_directory::open(files, "js"))->identity() == store_identity{});
  const uint64_t id = stored().id;
  REQUIRE((*store_directory::open(files, "js"))->set_identity({5, 6}));
  CHECK((*store_directory::open(files, "js"))->identity() == store_identity{5, 6});
  CHECK(stored().id == id);
}

TEST_CASE("sealed file: it opens with its key or as the previous one, and shows damage") {
  const std::string magic = "TRPcat\r\n";
  const auto keys = [](const char* key, const char* previous = "") {
    return store_keys{key, previous, cipher_kind::aes};
  };
  const auto failure = [&](const std::string& bytes, const store_keys& with) {
    const auto content = decode_sealed_file(magic, bytes, with);
    REQUIRE_FALSE(content);
    return content.error().code;
  };
  const std::string plain = encode_sealed_file(magic, "content", {});
  std::string sealed = encode_sealed_file(magic, "content", keys("old"));
  CHECK(sealed.find("content") == std::string::npos);
  CHECK(*decode_sealed_file(magic, plain, keys("new")) == "content");
  CHECK(*decode_sealed_file(magic, sealed, keys("old")) == "content");
  CHECK(*decode_sealed_file(magic, sealed, keys("new", "old")) == "content");
  CHECK(failure(sealed, keys("new")) == errc::unauthorized);
  CHECK(failure(sealed, {}) == errc::unauthorized);
  CHECK(failure(plain + "x", {}) == errc::malformed);
  CHECK(failure(encode_sealed_file("TRPxxx\r\n", "content", {}), {}) == errc::malformed);
  sealed[8] = sealed[10] = 2;
  CHECK(failure(sealed, keys("old")) == errc::unsupported);
}
