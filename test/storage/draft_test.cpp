// A follower's log and store, which share drafts on one faulty disk.
#include "storage/segment/draft.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "protocol/rollback.hpp"
#include "storage/files/posix_file_system.hpp"
#include "storage/log/thin_entry.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"
#include "test/effort.hpp"
#include "test/storage/log_driver.hpp"
#include "test/storage/replica_fixture.hpp"

namespace troupe::storage::test {
namespace {

constexpr size_t drafted_segment_bytes = 1 << 20;

/// The entries of one leader, and its content after each.
struct drafted_history {
  drafted_history(uint64_t seed, size_t largest_body) : random(seed), largest(largest_body) {
    REQUIRE(leader.open());
    leader.files->lead();
    contents.push_back(leader.content());
  }
  /// Adds an entry with up to three messages, and removals between them.
  void add(char fill = 'x', uint64_t term = 1) {
    stream_store& store = *leader.store;
    for (uint64_t left = 1 + random() % 3; left > 0; --left) {
      const stream_seq next = store.marks().next;
      store.append("a." + std::to_string(random() % 3), random() % 2 == 0 ? "" : "NATS/1.0\r\n\r\n",
                   tag_of(next) + std::string(random() % largest, fill), 7);
      if (value(next) % 5 == 0) REQUIRE(store.remove(next));
    }
    seal(term);
  }
  void add_erasure(stream_seq sequence) {
    REQUIRE(leader.store->remove(sequence, true));
    seal(1);
  }
  void seal(uint64_t term) {
    const uint64_t index = entries.size() + 1;
    entries.push_back(entry_at(index, term, leader.files->take_entry(position(index, term))));
    contents.push_back(leader.content());
  }
  static std::string tag_of(stream_seq sequence) {
    return "message " + std::to_string(value(sequence)) + "th.";
  }

  std::mt19937_64 random;
  size_t largest;
  faulty_file_system disk{1};
  test_replica leader{disk, drafted_segment_bytes};
  std::vector<raft::log_entry> entries;
  std::vector<replica_content> contents;
};

struct drafting_follower : log_driver {
  drafting_follower(uint64_t disk_seed, bool is_encrypted) : log_driver(1, disk_seed) {
    options.min_thin_bytes = 300;
    options.part_bytes = 64 << 10;
    replica.options.directory = "s/stream";
    if (is_encrypted) options.keys.key = "key";
    if (is_encrypted) replica.options.key = std::make_shared<data_key>("secret", cipher_kind::aes);
  }
  std::shared_ptr<draft> new_draft() {
    return std::make_shared<draft>(++drafts, replica.store->marks().live, replica.options.key);
  }
  bool log_entries(const drafted_history& of, uint64_t first, uint64_t last,
                   std::vector<drafted_entries> into = {}) {
    log_write write{.group = group, .drafts = std::move(into), .committed = position(first - 1)};
    write.term_before = first > 1 ? of.entries[first - 2].at.term : raft::term_number{};
    for (uint64_t index = first; index <= last; ++index)
      write.entries.push_back(of.entries[index - 1]);
    return bool{commit({write})};
  }
  void apply(const drafted_history& of, uint64_t first, uint64_t last) {
    for (uint64_t index = first; index <= last; ++index)
      REQUIRE(replica.apply(of.entries[index - 1].at, *of.entries[index - 1].body, true));
  }
  /// Logs the entries in two commits, applies them, and writes the files.
  bool draft_entries(const drafted_history& of, uint64_t first, uint64_t last) {
    const drafted_entries range{raft::log_index{first}, raft::log_index{last}, new_draft()};
    if (!log_entries(of, first, first, {range}) || !log_entries(of, first + 1, last, {range}))
      return false;
    replica.store->begin_draft(range.file);
    apply(of, first, last);
    replica.store->end_draft();
    return bool{replica.write()};
  }
  bool follow(const drafted_history& of, uint64_t first, uint64_t last) {
    if (!log_entries(of, first, last)) return false;
    apply(of, first, last);
    return bool{replica.write()};
  }
  /// Starts again, replays the log, and returns what is wrong.
  std::string restart(const drafted_history& of) {
    if (!try_open() || log->was_damaged()) return "the log is damaged";
    if (!holds(model) && !holds(attempted)) return "the log lacks an entry";
    if (!replica.open() || !replica.store->recovery().notes.empty()) return "the store is damaged";
    const stored_group stored = log->load(group);
    const uint64_t last = value(stored.before_entries.index) + stored.entries.size();
    const uint64_t mark = value(replica.store->mark().index);
    if (mark > last || replica.content().messages != of.contents[mark].messages)
      return "the files are not those of entry " + std::to_string(mark);
    apply(of, 1, last); // each file passes over what it has
    return replica.write() && replica.content() == of.contents[last] ? "" : "the replay differs";
  }
  size_t count_drafts() const {
    return static_cast<size_t>(std::ranges::count_if(
        paths_in("s/log"), [](const std::string& path) { return path.ends_with(".draft"); }));
  }

  test_replica replica{files, drafted_segment_bytes};
  uint64_t drafts = 0;
};

/// Two drafts in a row, an erasure in the second one, and a third.
struct drafted_script : drafted_history {
  explicit drafted_script(uint64_t seed) : drafted_history(seed, seed % 3 == 0 ? 40'000 : 600) {
    while (entries.size() < 10)
      add();
    erased = contents[10].messages.rbegin()->first;
    add_erasure(erased);
    while (entries.size() < 16)
      add();
  }
  bool run(drafting_follower& node) const {
    return node.try_open() && node.replica.open() && node.follow(*this, 1, 2)
           && node.draft_entries(*this, 3, 6) && node.draft_entries(*this, 7, 10)
           && node.follow(*this, 11, 12) && node.draft_entries(*this, 13, 16);
  }
  /// Cuts the power after each call in turn, and returns the first violation.
  std::string search(bool is_encrypted) const {
    for (uint64_t calls = 0;; ++calls) {
      drafting_follower node{calls, is_encrypted};
      node.files.stop_after = calls;
      const bool has_ended = run(node);
      if (calls % 4 == 0) node.files.kill();
      else node.files.crash();
      node.files.stop_after = node.files.calls() + calls % 40; // and once more during the start
      (void)(node.try_open() && node.replica.open());
      node.files.crash();
      if (const std::string found = node.restart(*this); !found.empty())
        return found + " after call " + std::to_string(calls);
      if (has_ended) return node.files.links == 3 ? "" : "a draft was not adopted";
    }
  }
  stream_seq erased{};
};

/// A draft has entries that the next leader replaces by others of the same size.
std::string replace_drafted_entries() {
  drafted_history first{1, 600}, second{1, 600};
  for (uint64_t index = 1; index <= 4; ++index) {
    first.add();
    second.add(index <= 2 ? 'x' : 'y', index <= 2 ? 1 : 2);
  }
  drafting_follower node{1, false};
  REQUIRE((node.try_open() && node.replica.open() && node.replica.write()));
  const drafted_entries range{raft::log_index{1}, raft::log_index{4}, node.new_draft()};
  REQUIRE(node.log_entries(first, 1, 4, {range}));
  REQUIRE(node.log_entries(second, 3, 4, {range}));
  node.replica.store->begin_draft(range.file);
  node.apply(second, 1, 4);
  node.replica.store->end_draft();
  REQUIRE(node.replica.write());
  node.files.crash();
  return node.restart(second);
}

} // namespace

TEST_CASE("drafts: a power cut after any call loses no entry, and damages no file", "[log]") {
  for (uint64_t seed = 1; seed <= static_cast<uint64_t>(troupe::test::rounds(6)); ++seed) {
    CAPTURE(seed);
    CHECK(drafted_script{seed}.search(seed % 2 == 0) == "");
  }
}

TEST_CASE("drafts: a sync that fails, also for space, loses no entry", "[log]") {
  const drafted_script script{1};
  const errc code = GENERATE(errc::io_failed, errc::limit_exceeded);
  for (uint64_t calls = 0; calls < 120; ++calls) {
    CAPTURE(calls);
    drafting_follower node{calls, false};
    node.files.dropped_sync = code;
    node.files.drop_sync_after = calls;
    script.run(node);
    node.files.drop_sync_after = UINT64_MAX;
    node.files.crash();
    REQUIRE(node.restart(script) == "");
  }
}

TEST_CASE("drafts: the log reads them without a free descriptor", "[log]") {
  const drafted_script script{1};
  drafting_follower node{1, false};
  REQUIRE(script.run(node));
  node.files.has_descriptors = false;
  CHECK(node.holds(node.model));
}

TEST_CASE("drafts: replaced entries never reach a segment", "[log]") {
  CHECK(replace_drafted_entries() == "");
}

TEST_CASE("drafts: the tests notice each rule that is switched off", "[log]") {
  const auto rule = GENERATE(&draft_rules::syncs_before_log, &draft_rules::spares_linked_files,
                             &draft_rules::compares_outlines);
  draft_rules_in_force.*rule = false;
  const rollback restore([] { draft_rules_in_force = {}; });
  const std::string found = drafted_script{1}.search(false) + replace_drafted_entries();
  CHECK(found != "");
}

TEST_CASE("drafts: large messages are written once, or twice without links", "[log]") {
  drafted_history history{1, 100'000};
  uint64_t bytes = 0;
  for (; history.entries.size() < 6; bytes += history.entries.back().body->size())
    history.add();
  drafting_follower node{1, GENERATE(false, true)};
  node.files.has_links = GENERATE(false, true);
  REQUIRE((node.try_open() && node.replica.open() && node.append("", log_driver::other)));
  node.files.written_bytes = 0;
  REQUIRE(node.draft_entries(history, 1, 6));
  CHECK(node.files.written_bytes / bytes == (node.files.has_links ? 1 : 2));
  node.files.crash();
  CHECK(node.restart(history) == "");
  CHECK(node.log->load(log_driver::group).committed == position(1));
}

TEST_CASE("drafts: they leave with their parts, and an erased message with them", "[log]") {
  const drafted_script script{GENERATE(1U, 3U)};
  drafting_follower node{1, false};
  REQUIRE(script.run(node));
  CHECK(node.files.contains(script.tag_of(script.erased)));
  log_write write{.group = log_driver::group, .forgets_entries = true};
  write.checkpoint = checkpoint_record{};
  write.checkpoint->at = position(12);
  REQUIRE(node.commit({write}));
  node.pass(std::chrono::seconds{31});
  CHECK_FALSE(node.files.contains(script.tag_of(script.erased)));
  CHECK(node.count_drafts() == 0);
  node.files.crash();
  CHECK(node.restart(script) == ""); // the last entries were copied whole
}

TEST_CASE("drafts: a flaw behind the checkpoint is damage of the log, and none before it",
          "[log]") {
  const drafted_script script{3};
  drafting_follower node{1, false};
  node.options.part_bytes = 4 << 20;
  REQUIRE(script.run(node));
  const bool is_applied = GENERATE(false, true), is_missing = GENERATE(false, true);
  if (is_applied) REQUIRE(node.checkpoint());
  REQUIRE(node.files.flip("s/log/2.draft", 8 * 200));
  if (is_missing) REQUIRE(node.files.remove("s/log/2.draft"));
  const auto entry = node.log->read(log_driver::group, raft::log_index{7}, 0);
  REQUIRE_FALSE(entry);
  CHECK(entry.error().code == (is_applied ? errc::not_found : errc::io_failed));
  node.files.kill();
  node.open();
  REQUIRE(node.log->was_damaged() == !is_applied);
  if (is_applied) return;
  const stored_group stored = node.log->load(log_driver::group);
  CHECK((stored.checkpoint.value().is_in_doubt && stored.entries.size() == 6));
  CHECK(node.count_drafts() == 0);
  node.open_sound();
}

TEST_CASE("drafts: without space the entries wait, and then go whole into the log", "[log]") {
  const drafted_script script{3};
  for (uint64_t room = 0; room < 300'000; room += 10'000) {
    CAPTURE(room);
    drafting_follower node{room, false};
    REQUIRE((node.try_open() && node.replica.open() && node.follow(script, 1, 2)));
    const drafted_entries range{raft::log_index{3}, raft::log_index{6}, node.new_draft()};
    node.files.space = node.files.used() + room;
    const bool has_fitted = node.log_entries(script, 3, 6, {range});
    node.files.space = UINT64_MAX;
    if (!has_fitted) REQUIRE(node.log_entries(script, 3, 6, {range}));
    node.replica.store->begin_draft(range.file);
    node.apply(script, 3, 6);
    node.replica.store->end_draft();
    REQUIRE(node.replica.write());
    node.files.crash();
    REQUIRE(node.restart(script) == "");
  }
}

TEST_CASE("drafts: an erasure without room for its copy ends once the log has retired them",
          "[log]") {
  const drafted_script script{3};
  drafting_follower node{1, false};
  REQUIRE((node.try_open() && node.replica.open() && node.follow(script, 1, 2)
           && node.draft_entries(script, 3, 10) && node.log_entries(script, 11, 11)));
  node.apply(script, 11, 11);
  node.files.space = node.files.used() + (100 << 10);
  REQUIRE(is_no_space(node.replica.write()));
  CHECK(std::ranges::none_of(node.files.paths(),
                             [](const std::string& path) { return path.ends_with(".new"); }));
  REQUIRE(node.checkpoint(log_driver::group, true));
  node.pass(std::chrono::seconds{31});
  node.files.space = node.files.used() + (100 << 10);
  REQUIRE(node.replica.open());
  CHECK(node.replica.content().messages == script.contents[11].messages);
  CHECK_FALSE(node.files.contains(script.tag_of(script.erased)));
}

TEST_CASE("drafts: a start that cuts an adopted segment leaves the log its messages", "[log]") {
  const drafted_script script{3};
  drafting_follower node{1, false};
  REQUIRE((node.try_open() && node.replica.open() && node.draft_entries(script, 1, 6)));
  REQUIRE(node.files.links == 1);
  const std::string segment = node.paths_in("s/stream").front();
  REQUIRE(segment.ends_with(".seg"));
  const size_t last_byte = node.bytes_of(segment).find_last_not_of('\0');
  REQUIRE(node.files.flip(segment, 8 * last_byte)); // in the frame that the adoption has added
  node.files.kill();
  REQUIRE(node.replica.open());
  REQUIRE(node.bytes_of(segment).size() == format::header_bytes);
  node.files.crash();
  CHECK(node.restart(script) == "");
}

// golden/encrypted-draft is never written again: a failure here is a broken promise.
TEST_CASE("drafts: a stored log with an encrypted one opens", "[log]") {
  const auto folder = troupe::test::data_path("test/storage/golden/encrypted-draft");
  drafting_follower node{1, true};
  posix_file_system tree{file_access::read_only};
  for (const auto& entry : std::filesystem::directory_iterator(folder / "log"))
    node.put("s/log/" + entry.path().filename().string(), *read_file(tree, entry.path().string()));
  node.open_sound();
  const auto entries = node.log->read(log_driver::group, raft::log_index{1}, SIZE_MAX);
  REQUIRE(entries);
  std::string bodies;
  for (const raft::log_entry& entry : *entries)
    bodies += body_of(entry);
  CHECK(bodies == *read_file(tree, (folder / "entries").string()));
  CHECK(node.count_drafts() == 1); // a start removes one that no thin entry names
  CHECK_FALSE(node.files.contains("message "));
}

TEST_CASE("drafts: a start removes one that no part names", "[log]") {
  const drafted_script script{1};
  drafting_follower node{1, false};
  node.options.min_thin_bytes = 1 << 20;
  REQUIRE(script.run(node));
  CHECK(node.count_drafts() == 3);
  node.files.kill();
  CHECK(node.restart(script) == "");
  CHECK(node.count_drafts() == 0);
}

TEST_CASE("drafts: `members` has format 2 before the first one", "[log]") {
  drafting_follower node{1, false};
  const drafted_script script{1};
  REQUIRE((node.try_open() && node.replica.open() && node.follow(script, 1, 2)));
  CHECK(node.bytes_of("s/log/members").substr(8, 4) == std::string("\1\0\1\0", 4));
  REQUIRE(node.draft_entries(script, 3, 6));
  CHECK(node.bytes_of("s/log/members").substr(8, 4) == std::string("\2\0\2\0", 4));
}

TEST_CASE("thin entries: other bytes give the same entry, or none", "[log]") {
  drafted_history history{2, 100};
  while (history.entries.size() < 3)
    history.add();
  const draft into{9, stream_seq{1}, nullptr};
  entry_splitter splitter{into, {}};
  const std::string body = splitter.add(history.entries[2]).value();
  std::string frames;
  for (const iovec& piece : splitter.pieces())
    frames.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
  const thin_entry thin = decode_thin_entry(body).value();
  CHECK(join_entry(thin, frames) == *history.entries[2].body);
  for (size_t at = 0; at < frames.size(); ++at) {
    std::string flipped = frames;
    flipped[at] ^= 1;
    CHECK_FALSE(join_entry(thin, flipped));
    CHECK_FALSE(join_entry(thin, frames.substr(0, at)));
  }
  for (size_t size = 0; size < body.size(); ++size)
    if (const auto cut = decode_thin_entry(std::string_view{body}.substr(0, size)))
      CHECK_FALSE(join_entry(*cut, frames));
}

} // namespace troupe::storage::test
