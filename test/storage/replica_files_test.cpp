#include "storage/replica/replica_files.hpp"

#include <memory>
#include <string>
#include <vector>

#include "storage/files/memory_file_system.hpp"
#include "storage/replica/comparison.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/replica/erasure_list.hpp"
#include "storage/store_directory.hpp"
#include "storage/tools/inspection.hpp"
#include "test/catch.hpp"
#include "test/storage/faulty_file_system.hpp"
#include "test/storage/replica_fixture.hpp"

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

namespace {

struct replica_pair {
  explicit replica_pair(size_t segment_bytes = 0, uint64_t seed = 1)
      : disk(seed), leader(memory, 0), follower(disk, segment_bytes) {
    REQUIRE(leader.open());
    REQUIRE(follower.open());
    leader.files->lead();
  }

  std::string take() { return leader.files->take_entry(position(++index)); }
  result<void> apply(std::string_view entry) {
    return follower.apply(position(index), entry, true, listener);
  }
  void replicate() {
    REQUIRE(apply(take()));
    REQUIRE(follower.write());
  }
  void append(int count) const {
    for (int i = 0; i < count; ++i)
      leader.store->append("a." + std::to_string(i % 7), "", "body", 100 + i);
  }
  /// Returns the bytes of its slices.
  size_t transfer() {
    (void)take();
    const stream_seq last = leader.store->totals().last;
    const store_state theirs = follower.store->totals();
    size_t bytes = 0;
    for (stream_seq from = theirs.first; from <= last;) {
      const auto slice = leader.files->read_slice(from, theirs.last, last, 1 << 20);
      REQUIRE(slice);
      REQUIRE(follower.apply_slice(slice->bytes, listener));
      bytes += slice->bytes.size();
      from = slice->next;
    }
    REQUIRE(follower.install(position(index), leader.files->snapshot()));
    return bytes;
  }

  memory_file_system memory;
  faulty_file_system disk;
  test_replica leader, follower;
  apply_listener listener;
  uint64_t index = 0;
};

} // namespace

TEST_CASE("replica: a file takes the mark of the last entry that has changed it") {
  replica_pair two;
  two.append(1);
  CHECK(two.leader.files->has_message_changes());
  CHECK_FALSE(two.leader.files->has_consumer_changes());
  two.replicate();
  two.leader.log->create(">config", "{}", 0);
  two.leader.log->create("C", "{}", 0);
  CHECK_FALSE(two.leader.files->has_message_changes());
  CHECK(two.leader.files->has_consumer_changes());
  CHECK(two.leader.log->take_job() == nullptr);
  CHECK(two.leader.files->entries().empty());
  two.replicate();
  two.replicate();
  REQUIRE(two.follower.open());
  for (const test_replica* one : {&two.leader, &two.follower}) {
    CHECK(one->files->marks() == file_marks{position(1), position(2)});
    CHECK(one->files->entries().size() == 2);
    CHECK(one->files->consumer_count() == 1);
  }
  CHECK(two.follower.store->take_job() != nullptr); // vouches for the last one
  CHECK(two.follower.store->take_job() == nullptr);
}

TEST_CASE("replica: a summary keeps the mark until a new segment has it") {
  replica_pair two{1000};
  if (GENERATE(false, true))
    two.follower.options.key = std::make_shared<data_key>("key", cipher_kind::aes);
  REQUIRE(two.follower.open());
  for (int i = 0; i < 10; ++i) {
    two.leader.store->append("a", "", std::string(300, 'x'), 1);
    two.replicate();
  }
  REQUIRE(two.follower.compact());
  REQUIRE(two.follower.write());
  const auto& segments = two.follower.store->segments();
  const std::string last = segments.back()->file->path;
  REQUIRE(segments[segments.size() - 2]->has_summary);
  // The job that began the last segment is lost but for the head of its first frame.
  const auto header = *format::decode_header(*read_file(two.disk, last));
  std::string bytes = read_file(two.disk, last)->substr(0, format::header_bytes);
  format::frame_header frame{0, 0, 1, header.salt, header.first, stream_seq{1}, true, false};
  format::append_frame(bytes, frame, "");
  REQUIRE(replace_file(two.disk, last, bytes));
  REQUIRE(two.follower.open());
  CHECK(two.follower.files->marks().messages.index > raft::log_index{1});
}

TEST_CASE("replica: the listener hears of messages once, and of ids") {
  replica_pair two;
  std::vector<std::string> heard;
  two.listener.on_message = [&](const message_view& m) { heard.emplace_back(m.headers); };
  two.listener.on_id = [&](std::string_view id, stream_seq sequence, int64_t time) {
    heard.push_back(std::string{id} + std::to_string(value(sequence)) + std::to_string(time));
  };
  two.leader.store->append("a", "headers", "", 1);
  two.leader.store->skip(1, 7);
  two.leader.files->note_id("id", stream_seq{2}, 7);
  const std::string entry = two.take();
  REQUIRE(two.apply(entry));
  REQUIRE(two.apply(entry));
  CHECK(heard == std::vector<std::string>{"headers", "id27", "id27"});
}

TEST_CASE("replica: an erasure overwrites the message on a follower") {
  replica_pair two;
  two.leader.store->append("a", "", "secret", 1);
  two.replicate();
  REQUIRE(two.disk.contains("secret"));
  CHECK_FALSE(two.follower.files->take_erasure());
  REQUIRE(two.leader.store->remove(stream_seq{1}, true));
  two.replicate();
  CHECK_FALSE(two.disk.contains("secret"));
  for (test_replica* one : {&two.leader, &two.follower}) {
    CHECK(one->files->take_erasure());
    CHECK_FALSE(one->files->take_erasure());
  }
}

TEST_CASE("replica: a transfer overwrites the messages that were erased meanwhile") {
  replica_pair two;
  for (const char* body : {"first secret", "only removed", "middle secret", "late secret", "kept"})
    two.leader.store->append("a", "", body, 1);
  two.replicate();
  for (const uint64_t sequence : {1, 2, 3})
    REQUIRE(two.leader.store->remove(stream_seq{sequence}, sequence != 2));
  const raft::log_position head = position(two.index + 1);
  (void)two.take();
  const std::string snapshot = two.leader.files->snapshot();
  REQUIRE(two.leader.store->remove(stream_seq{4}, true));
  const std::string late = two.take();
  const stream_seq last{5};
  REQUIRE(two.follower.apply_slice(
      two.leader.files->read_slice(stream_seq{1}, last, last, 1000)->bytes));
  REQUIRE(two.follower.write());
  if (GENERATE(false, true)) REQUIRE(two.follower.open());
  REQUIRE(two.follower.install(head, snapshot));
  CHECK(two.follower.files->take_erasure());
  REQUIRE(two.apply(late));
  REQUIRE(two.follower.write());
  CHECK_FALSE(two.disk.contains("secret"));
  CHECK(two.disk.contains("only removed"));
  CHECK(two.follower.content() == two.leader.content());

  const size_t erasures = two.follower.store->segments().back()->erasures;
  two.transfer();
  CHECK(two.follower.store->segments().back()->erasures == erasures);
}

TEST_CASE("replica: a repeated erasure leaves sound files") {
  replica_pair two;
  two.append(3);
  two.replicate();
  REQUIRE(two.leader.store->remove(stream_seq{2}, true));
  std::string again;
  for (const uint64_t sequence : {2, 2, 9})
    format::put_removal(again, stream_seq{sequence}, "a.1", true);
  REQUIRE(two.apply(again + two.take()));
  REQUIRE((two.follower.write() && two.follower.open()));
  CHECK(two.follower.store->recovery().notes.empty());
  CHECK(two.follower.content() == two.leader.content());
}

TEST_CASE("replica: a message that a compaction has dropped needs no erasure") {
  segment_index index{stream_seq{1}};
  if (GENERATE(false, true)) index.push(stream_seq{1}, 128, 40, false);
  index.push_bridge(stream_seq{2}, stream_seq{9});
  index.seal();
  CHECK(index.size(1) == 0);
}

TEST_CASE("replica: the list of erasures keeps the latest ones") {
  replica_pair two;
  std::vector<stream_seq> erased(least_listed_erasures / 2);
  stream_seq last{};
  for (uint64_t entries = 1; entries <= 5; ++entries) {
    for (stream_seq& one : erased)
      one = ++last;
    list_erasures(*two.leader.log, erased, raft::log_index{entries});
    (void)two.take();
  }
  const std::vector<listed_erasure> listed = listed_erasures(two.leader.log->replayed());
  REQUIRE(listed.size() == 3 * erased.size());
  CHECK(listed.front().entry == raft::log_index{3});
  CHECK(listed.back().sequence == last);
}

TEST_CASE("replica: the highest sequences travel, and outlive a restart") {
  replica_pair two{300};
  const uint64_t first = GENERATE(uint64_t{INT64_MAX} - 3, UINT64_MAX - 21);
  two.leader.store->remove_before(stream_seq{first}).value();
  two.append(10);
  two.replicate();
  two.append(10);
  REQUIRE(two.leader.store->remove(stream_seq{first + 8}, true));
  two.transfer();
  for (int round = 0; round < 10; ++round) {
    two.follower.compact();
    REQUIRE(two.follower.write());
  }
  REQUIRE(two.follower.open());
  CHECK(two.follower.store->totals().messages == 19);
  CHECK(two.follower.content() == two.leader.content());
}

TEST_CASE("replica: a follower that has missed an entry says so") {
  replica_pair two;
  two.append(3);
  const consumer_number number = two.leader.log->create("C", "{}", 0);
  two.replicate();
  SECTION("of a removal") {
    REQUIRE(two.leader.store->remove(stream_seq{2}));
    (void)two.take();
  }
  SECTION("of a message") {
    two.append(1);
    (void)two.take();
    two.append(1);
  }
  SECTION("of a delivery") {
    two.leader.log->delivered(number, stream_seq{1}, consumer_seq{1}, 1, 1);
    (void)two.take();
    two.leader.log->acked(number, stream_seq{1});
  }
  const auto done = two.apply(two.take());
  REQUIRE_FALSE(done);
  CHECK(done.error().code == errc::io_failed);
}

TEST_CASE("replica: a cut entry is malformed, and an unknown effect is not skipped") {
  replica_pair two;
  two.append(1);
  two.leader.log->create("C", "{}", 0);
  const std::string entry = two.take();
  for (size_t size = 0; size < entry.size(); ++size) {
    const auto done = two.apply(entry.substr(0, size));
    REQUIRE_FALSE(done);
    CHECK(done.error().code == errc::malformed);
  }
  const auto done = two.apply('\x40' + entry);
  REQUIRE_FALSE(done);
  CHECK(done.error().code == errc::unavailable);
}

TEST_CASE("replica: large removals make small entries and slices") {
  replica_pair two;
  two.append(20'000);
  two.replicate();
  two.leader.store->remove_before(stream_seq{5000}).value();
  const std::string entry = two.take();
  CHECK(entry.size() < 40);
  REQUIRE(two.apply(entry));

  for (uint64_t at = 5001; at < 20'000; ++at)
    (void)two.leader.store->remove(stream_seq{at}, "a." + std::to_string((at - 1) % 7));
  two.leader.store->skip(uint64_t{1} << 50, 5);
  const auto slice = two.leader.files->read_slice(stream_seq{5000}, stream_seq{20'000},
                                                  two.leader.store->totals().last, 1000);
  uint64_t progress = 0;
  two.disk.is_cached = true;
  CHECK(two.follower.files->apply_slice(slice->bytes, progress, {})->what
        == search_result::outcome::more);
  CHECK(two.follower.store->totals().messages > 10'000);
  CHECK(two.transfer() < 60);
  CHECK(two.follower.content() == two.leader.content());
}

TEST_CASE("replica: a slice passes the messages of both sides from gap to gap") {
  replica_pair two;
  two.append(40'000);
  REQUIRE(two.leader.store->remove(stream_seq{20'000}));
  two.replicate();
  REQUIRE(two.leader.store->remove(stream_seq{40'000}));
  const stream_seq first{1}, last{40'000};
  auto slice = *two.leader.files->read_slice(first, last, last, 1 << 20);
  CHECK(slice.next == last + 1);
  REQUIRE(add_sample(*two.leader.store, first, last, slice));
  format::effect effect;
  for (std::string_view rest = slice.bytes; !rest.empty();)
    REQUIRE(format::take_effect(rest, effect));
  CHECK(effect.message.sequence == stream_seq{39'999});
  two.disk.is_cached = true;
  const auto difference = [&] {
    return compare_slice(*two.follower.store, slice.bytes, first, slice.next, true)->difference;
  };
  CHECK(difference().empty());
  REQUIRE(two.follower.store->remove(stream_seq{30'000}));
  CHECK(difference() == "it has removed message 30000, which the leader has");
}

TEST_CASE("replica: a lost slice is an error, not a gap") {
  replica_pair two;
  two.append(10);
  const stream_seq last{10};
  for (const stream_seq theirs : {stream_seq{0}, stream_seq{10}}) {
    const auto slice = two.leader.files->read_slice(stream_seq{5}, theirs, last, 1000);
    CHECK_FALSE(two.follower.apply_slice(slice->bytes));
  }
  CHECK_FALSE(two.follower.install(position(1), two.leader.files->snapshot()));
  CHECK(two.follower.store->totals().last == stream_seq{});
}

TEST_CASE("replica: a crash leaves the old consumers with their mark, or the installed ones") {
  bool saw_old = false, saw_new = false;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    replica_pair two{0, seed};
    const consumer_number first = two.leader.log->create("OLD", "{}", 0);
    two.replicate();
    const auto old = two.leader.files->entries();
    two.leader.log->remove(first);
    for (int i = 0; i < 3; ++i)
      two.leader.log->create("NEW", std::string(seed % 2 == 0 ? 600 : 30'000, 'x'), 0);
    two.transfer();
    two.disk.stop_after = two.disk.calls() + seed / 6;
    (void)two.follower.write();
    two.disk.crash();
    REQUIRE(two.follower.open());
    const bool is_new = two.follower.files->marks().consumers == position(2);
    CHECK(two.follower.files->marks().consumers == position(is_new ? 2 : 1));
    CHECK(two.follower.files->entries() == (is_new ? two.leader.files->entries() : old));
    (is_new ? saw_new : saw_old) = true;
  }
  CHECK((saw_old && saw_new));
}

TEST_CASE(
    "replica: the consumer log loses its mark by damage, and when it is no longer replicated") {
  replica_pair two;
  const consumer_number number = two.leader.log->create("C", "{}", 0);
  for (uint64_t i = 1; i <= 5; ++i) {
    two.leader.log->delivered(number, stream_seq{i}, consumer_seq{i}, 1, 1);
    two.replicate();
  }
  REQUIRE(two.follower.open());
  REQUIRE(two.follower.files->marks().consumers == position(5));
  CHECK(two.follower.files->entries()[0].state.pending.size() == 5); // beyond the stream's end
  if (GENERATE(false, true)) two.disk.flip("s/consumers.log", uint64_t{8} * 130);
  else REQUIRE(consumer_log::open(two.disk, "s", stream_seq{5}));
  for (int starts = 0; starts < 2; ++starts) {
    REQUIRE(two.follower.open());
    CHECK(two.follower.files->marks().consumers == raft::log_position{});
  }
}

TEST_CASE("replica: the tools read a replicated stream and pass over the node's other files") {
  memory_file_system files;
  {
    const auto directory = std::move(*store_directory::open(files, "js"));
    stream_meta wanted{7, "A", "ORDERS", "{}"};
    wanted.group = 9;
    REQUIRE(directory->create(wanted));
    REQUIRE(files.make_directory("js/troupe/log"));
    REQUIRE(replace_file(files, "js/troupe/catalog", "x"));
    test_replica one{files, 0};
    one.options.directory = directory->directory_of(7);
    REQUIRE(one.open());
    one.files->lead();
    one.store->append("a", "", "", 1);
    one.log->create(">config", "{}", 0);
    one.log->create("C", "{}", 0);
    (void)one.files->take_entry(position(1));
    REQUIRE(one.write());
  }
  CHECK((*store_directory::open(files, "js"))->notes().empty());
  std::vector<std::string> lines;
  const auto print = [&](std::string_view line) { lines.emplace_back(line); };
  const tool_context tool{&files, "js", {}, print, print, print};
  REQUIRE(check_store(tool));
  CHECK(lines
        == std::vector<std::string>{
            "A > ORDERS: 1 messages, 31 bytes, last sequence 1, 1 consumers, replicated"});
  REQUIRE(dump_store(tool, ""));
  CHECK(lines.size() == 4);
}

TEST_CASE("replica: an entry has a bounded number of removals for which followers need pages") {
  constexpr uint64_t bound = entry_recorder::max_paged_removals;
  replica_pair two;
  two.leader.options.pages = true;
  two.leader.options.withholds_page = [] { return false; };
  REQUIRE(two.leader.open());
  two.leader.files->lead();
  stream_store& store = *two.leader.store;
  two.append(bound + 100);
  two.replicate();

  purge_request request;
  request.filter = "a.*";
  REQUIRE(store.purge(request, SIZE_MAX));
  CHECK(request.total.messages == bound);
  const uint64_t waits = store.page_waits();
  const stream_seq left = store.totals().first;
  for (const auto& late : {store.remove(left), store.remove(left, "a.6")}) {
    REQUIRE_FALSE(late);
    CHECK(late.error().code == errc::unavailable);
  }
  CHECK(store.page_waits() == waits + 2);
  two.replicate();

  REQUIRE_FALSE(store.purge(request, SIZE_MAX));
  CHECK(request.done);
  two.replicate();
  CHECK(two.follower.store->totals().messages == 0);
}

TEST_CASE("replica: a leader that has paged nothing yet bounds the removals of an entry too") {
  replica_pair two;
  two.leader.options.pages = true;
  two.leader.options.cache = std::make_shared<page_cache>(0);
  two.leader.options.segment_bytes = 4096;
  REQUIRE(two.leader.open());
  two.leader.files->lead();
  for (size_t appended = 0; appended < entry_recorder::max_paged_removals + 500; appended += 50) {
    two.append(50);
    two.replicate();
    REQUIRE(two.leader.write());
  }
  REQUIRE_FALSE(two.leader.store->is_paged());

  purge_request request;
  request.filter = "a.*";
  CHECK(two.leader.store->purge(request, SIZE_MAX));
  CHECK(request.total.messages >= entry_recorder::max_paged_removals);
  CHECK_FALSE(request.done);
}
