// A cold store in memory that can be down or lie, and the upload of a store's messages to it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/cold/cold_object.hpp"
#include "storage/cold/folder_store.hpp"
#include "storage/files/memory_file_system.hpp"
#include "storage/store_snapshot.hpp"
#include "test/catch.hpp"

namespace troupe::storage::test {

class faulty_blob_store final : public blob_store {
public:
  bool is_down = false;
  std::function<void(std::string&)> spoils; // the bytes of each read
  uint64_t reads = 0;

  result<void> put(const std::string& name, std::string_view bytes) override {
    return is_down ? down() : inner_.put(name, bytes);
  }
  result<std::string> read(const std::string& name, uint64_t offset, size_t size) override {
    ++reads;
    auto bytes = is_down ? down() : inner_.read(name, offset, size);
    if (bytes && spoils) spoils(*bytes);
    return bytes;
  }
  result<blob_removal> remove(const std::string& name) override {
    return is_down ? down() : inner_.remove(name);
  }
  result<std::vector<blob_entry>> list(const std::string& folder) override {
    return is_down ? down() : inner_.list(folder);
  }

private:
  static error down() { return {errc::unavailable, "the store is down"}; }

  memory_file_system files_;
  folder_store inner_{files_, "cold"};
};

struct test_upload {
  built_object object;
  uint64_t erasures = 0;
};

/// Builds the object for the messages from `start.first` to before `end`; nothing if there are
/// none.
inline std::optional<test_upload> build_object(stream_store& store, cold_row start, stream_seq end,
                                               object_limits limits = {}) {
  store_snapshot snapshot{store, start.first};
  while (snapshot.has_gaps())
    REQUIRE(snapshot.next_gaps());
  object_builder builder{start, {}, std::move(limits)};
  for (stream_seq at = start.first; at < end;) {
    auto batch = snapshot.batch_from(at);
    REQUIRE(batch);
    REQUIRE(batch->read(
        [&](const message_view& m) { REQUIRE((m.sequence >= end || builder.add(m))); }));
    at = batch->next();
  }
  if (builder.empty()) return std::nullopt;
  auto object = builder.finish(end, nullptr);
  REQUIRE(object);
  return test_upload{std::move(*object), store.erasures()};
}

/// Repeats a cold change until it is done.
inline void insist_cold(stream_store& store,
                        const std::function<result<std::optional<stream_seq>>()>& change) {
  REQUIRE(store.wait_for_reads([&] {
    const auto missing = change();
    INFO((missing ? "" : missing.error().context));
    REQUIRE(missing);
    return *missing;
  }));
}

} // namespace troupe::storage::test
