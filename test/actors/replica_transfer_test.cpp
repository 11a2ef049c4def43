// A transfer between two replicas' files, through the encoded notes.
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/jetstream/replica/transfer_receiver.hpp"
#include "actors/jetstream/replica/transfer_sender.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/catch.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::jetstream;

namespace {

constexpr raft::node_id sending_node{1}, receiving_node{2};
constexpr std::size_t half_a_slice = 512 * 1024;

raft::log_position entry_at(std::size_t index) {
  return {raft::log_index{index}, raft::term_number{1}};
}

struct stream_copy {
  stream_copy() {
    storage::store_options options;
    options.directory = "/";
    REQUIRE(disk.make_directory(options.directory));
    stream_config config;
    config.duplicate_window = 1h;
    auto store = open_store(disk, options, config.duplicate_window, 0);
    auto consumers = storage::consumer_log::open_replicated(disk, options.directory, nullptr);
    REQUIRE((store && consumers));
    log = std::move(*consumers);
    core = std::make_unique<stream_core>(
        config, std::move(*store), std::make_unique<stream_usage>(meter, meter, config.storage));
    files = std::make_unique<storage::replica_files>(core->store(), *log);
  }

  std::map<stream_seq, std::string> messages() const {
    std::map<stream_seq, std::string> all;
    for (stream_seq at{1}; at <= core->store().totals().last; ++at)
      if (const auto m = core->store().read(at)) all[at] = m->subject;
    return all;
  }

  storage::memory_file_system disk;
  std::shared_ptr<usage_meter> meter = std::make_shared<usage_meter>();
  std::unique_ptr<storage::consumer_log> log;
  std::unique_ptr<stream_core> core;
  std::unique_ptr<storage::replica_files> files;
};

struct transfer_pair {
  /// Six messages in three slices, and a consumer.
  transfer_pair() {
    leader.files->lead();
    leader.log->create("C", "{}", 0);
    for (const char* subject : {"a", "b", "c", "d", "e", "f"})
      append(subject, half_a_slice);
  }

  void append(std::string_view subject, std::size_t bytes = 1) {
    leader.core->store().append(subject, {}, std::string(bytes, 'x'), 1);
    seal();
  }
  void remove(std::uint64_t seq) {
    REQUIRE(leader.core->store().remove(stream_seq{seq}));
    seal();
  }
  void seal() { entries.push_back(leader.files->take_entry(entry_at(entries.size() + 1))); }

  static replica_note decoded(std::string_view bytes) {
    const auto note = decode_note(bytes);
    REQUIRE(note);
    return note.value_or(replica_note{});
  }
  /// False: the follower has no request now.
  bool ask() {
    const auto request = receiver.take_request(follower.core->store(), now);
    if (request) sender.on_request(receiving_node, decoded(encode_note(*request, level)));
    return request.has_value();
  }
  void answer(std::size_t applied) {
    REQUIRE(sender.answer({*leader.core,
                           *leader.files,
                           entry_at(applied),
                           {},
                           raft::log_index{entries.size()},
                           level},
                          now));
  }
  /// The leader's answer to the request that is due.
  replica_note exchange() {
    REQUIRE(ask());
    answer(entries.size());
    const auto notes = sender.take_ready(raft::log_index{entries.size()}, level);
    REQUIRE(notes.size() == 1);
    CHECK(notes[0].first == receiving_node);
    replica_note note = decoded(notes[0].second);
    if (const auto* slice = std::get_if<slice_note>(&note)) sent_bytes += slice->bytes.size();
    return note;
  }
  void receive(const replica_note& note) {
    const auto* piece = std::get_if<note_piece>(&note);
    if (const auto whole = piece != nullptr ? receiver.on_piece(*piece) : note)
      receiver.on_note(*whole);
    REQUIRE(receiver.advance(*follower.files, listener));
  }
  /// Ends the transfer, and applies the entries behind it.
  void catch_up() {
    while (!receiver.is_installed())
      receive(exchange());
    for (std::size_t index = value(receiver.head().at.index) + 1; index <= entries.size(); ++index)
      REQUIRE(follower.files->apply(entry_at(index), entries[index - 1],
                                    index > value(receiver.log_end()), listener));
    CHECK(follower.messages() == leader.messages());
    CHECK(follower.core->store().totals().last == leader.core->store().totals().last);
    CHECK((follower.files->entries() == leader.files->entries()));
  }

  stream_copy leader, follower;
  std::vector<std::string> entries;
  transfer_sender sender;
  transfer_receiver receiver{sending_node, 1};
  std::map<std::string, stream_seq> ids;
  const storage::apply_listener listener{
      {},
      [this](std::string_view id, stream_seq seq, std::int64_t) { ids[std::string(id)] = seq; }};
  std::chrono::nanoseconds now = 1s;
  std::size_t sent_bytes = 0;
  const level_number level = built_release.level;
};

} // namespace

TEST_CASE("transfer: an empty replica gets messages, consumers and the ids of removed messages") {
  transfer_pair f;
  f.leader.core->add_id("kept", stream_seq{2}, 1);
  f.leader.core->add_id("removed", stream_seq{3}, 1);
  f.remove(3);
  f.catch_up();
  CHECK(f.follower.messages().size() == 5);
  CHECK(f.follower.files->consumer_count() == 1);
  CHECK(f.ids.at(storage::hashed_id(storage::hash_of_id("removed"))) == stream_seq{3});
  CHECK(f.follower.files->marks() == storage::file_marks{entry_at(7), entry_at(7)});
  f.now += 1h;
  CHECK_FALSE(f.ask());
}

TEST_CASE("transfer: a replica's own messages are compared before any changes") {
  transfer_pair f;
  for (std::size_t index = 1; index <= 6; ++index)
    REQUIRE(f.follower.files->apply(entry_at(index), f.entries[index - 1], true, f.listener));
  f.append("pay 99");
  f.append("gone");
  f.remove(8);
  f.remove(2);
  storage::stream_store& own = f.follower.core->store();
  const bool is_behind = GENERATE(false, true);
  std::string expected;
  SECTION("equal") { own.append("pay 99", {}, "x", 1); }
  SECTION("another message, before one that the leader has removed") {
    own.append("pay 10", {}, "x", 1);
    own.append("gone", {}, "x", 1);
    expected = "its message 7 is not the leader's";
  }
  SECTION("another removal") {
    const std::uint64_t removed = GENERATE(1U, 3U, 6U);
    REQUIRE(own.remove(stream_seq{removed}));
    if (is_behind)
      expected = "it has removed message " + std::to_string(removed) + ", which the leader has";
  }
  SECTION("more sequences") {
    own.skip(3, 1);
    if (is_behind) expected = "its last sequence is 9, and the leader's 8";
  }
  f.receiver.on_note(f.exchange());
  f.receiver.on_note(f.exchange());
  const auto found = f.receiver.compare(own, is_behind);
  REQUIRE(found);
  CHECK(found->difference == expected);
}

TEST_CASE("transfer: large consumers travel in pieces of one state") {
  transfer_pair f;
  f.leader.log->create("large", std::string(3 * piece_sender::piece_bytes, 'x'), 0);
  f.seal();
  const auto first = std::get<note_piece>(f.exchange());
  CHECK(first.bytes.size() == piece_sender::piece_bytes);
  f.receive(first);
  f.leader.log->create("later", "{}", 0);
  f.seal();
  const replica_note late = f.exchange();
  f.now = f.receiver.next_due();
  std::size_t entry = 8;
  SECTION("a piece is lost") { entry = 7; }
  SECTION("the leader drops its staged state") { f.sender.drop_answers(); }
  SECTION("the follower was silent") { f.sender.expire(f.now + piece_sender::timeout); }
  f.receive(f.exchange());
  f.receive(late);
  f.catch_up();
  CHECK(f.receiver.head().at == entry_at(entry));
}

TEST_CASE("transfer: a stream without messages takes one slice, for its ids") {
  transfer_pair f;
  for (std::size_t index = 1; index <= 6; ++index)
    REQUIRE(f.follower.files->apply(entry_at(index), f.entries[index - 1], true, f.listener));
  for (stream_copy* one : {&f.leader, &f.follower})
    one->core->store().remove_before(stream_seq{7}).value();
  f.seal();
  f.receive(f.exchange());
  f.receive(f.exchange());
  CHECK(f.receiver.is_installed());
  CHECK_FALSE(f.ask());
}

TEST_CASE("transfer: a slow link is not filled with copies of the slices") {
  transfer_pair f;
  for (int i = 0; i < 18; ++i)
    f.append("more", half_a_slice);
  f.receive(f.exchange());
  std::deque<replica_note> link; // takes two seconds for each
  for (int ticks = 1; !f.receiver.is_installed(); ++ticks, f.now += 100ms) {
    REQUIRE(f.sent_bytes / half_a_slice < 40);
    if (f.now >= f.receiver.next_due()) link.push_back(f.exchange());
    if (ticks % 20 != 0) continue;
    f.receive(link.front());
    link.pop_front();
  }
}

TEST_CASE("transfer: slices grow with the distance") {
  transfer_pair f;
  for (int i = 0; i < 60; ++i)
    f.append("more", half_a_slice);
  const auto [round_trip, is_far] = GENERATE(std::pair{5ms, false}, std::pair{200ms, true});
  int rounds = 0;
  for (; !f.receiver.is_installed(); ++rounds, f.now += round_trip)
    f.receive(f.exchange());
  CHECK((is_far ? rounds <= 9 : rounds > 30));
}

TEST_CASE("transfer: the stream moves on between the slices") {
  transfer_pair f;
  f.receive(f.exchange());
  f.receive(f.exchange());
  f.remove(2); // the follower has it
  f.append("g");
  f.remove(5); // the follower never gets it, so the digests before this entry differ
  f.catch_up();
  CHECK(f.receiver.head().at == entry_at(6));
  CHECK(f.receiver.log_end() == raft::log_index{9});
}

TEST_CASE("transfer: after a change of the leader only the missing messages travel") {
  transfer_pair f;
  f.receive(f.exchange());
  f.receive(f.exchange());
  REQUIRE(f.follower.messages().size() == 2);
  const replica_note late = f.exchange();
  f.remove(2);
  f.receiver = transfer_receiver(sending_node, 2);
  f.sent_bytes = 0;
  f.receive(late);
  f.catch_up();
  CHECK(f.sent_bytes / half_a_slice == 4 + 1); // and message 1, for the comparison
}

TEST_CASE("transfer: no note leaves before the state that it shows is committed") {
  transfer_pair f;
  SECTION("the head") {}
  SECTION("a slice") { f.receive(f.exchange()); }
  f.remove(2);
  REQUIRE(f.ask());
  f.answer(7);
  CHECK(f.sender.take_ready(raft::log_index{6}, first_level).empty());

  f.append("g");
  f.now += 1s;
  REQUIRE(f.ask());
  f.answer(8);
  CHECK(f.sender.held_since() == 1s); // or a follower's repetitions would hide the stall
  CHECK(f.sender.take_ready(raft::log_index{7}, first_level).empty());
  CHECK(transfer_sender(f.sender).take_ready(raft::log_index{8}, first_level).size() == 1);
  f.sender.drop_answers();
  CHECK(f.sender.take_ready(raft::log_index{8}, first_level).empty());
  CHECK(f.sender.held_since() == std::chrono::nanoseconds::max());
}

TEST_CASE("transfer: a lost note is asked for again, and repeated and foreign ones do nothing") {
  transfer_pair f;
  const replica_note head = f.exchange();
  CHECK_FALSE(f.ask());
  f.now = f.receiver.next_due();
  CHECK(f.now == 1700ms);
  f.append("g");
  f.receive(f.exchange());
  f.receive(head);
  CHECK(f.receiver.head().last == stream_seq{7});

  const auto slice = std::get<slice_note>(f.exchange());
  slice_note wrong = slice;
  SECTION("of another transfer") { ++wrong.transfer; }
  SECTION("of another place") { wrong.from = wrong.from + 1; }
  SECTION("without progress") { wrong.next = wrong.from; }
  f.receive(wrong);
  CHECK(f.follower.messages().empty());
  f.receive(slice);
  f.receive(f.exchange());
  f.receive(slice);
  f.catch_up();
  CHECK(f.sent_bytes / half_a_slice == 6);
}

TEST_CASE("transfer: a leader that lacks the state of the head gives no slice") {
  transfer_pair f;
  slice_request asked{1, raft::log_index{6}, stream_seq{1}, {}, stream_seq{6}};
  SECTION("an entry") { asked.at = raft::log_index{7}; }
  SECTION("a message") { asked.last = stream_seq{7}; }
  SECTION("an empty range") { asked.from = stream_seq{7}; }
  f.sender.on_request(receiving_node, asked);
  f.answer(6);
  CHECK_FALSE(f.sender.has_requests());
  CHECK(f.sender.take_ready(raft::log_index{9}, first_level).empty());
}

TEST_CASE("transfer: a malformed slice or snapshot is an error, and installs nothing") {
  transfer_pair f;
  auto head = std::get<head_note>(f.exchange());
  SECTION("a slice") {
    f.receive(head);
    f.receiver.on_note(slice_note{1, stream_seq{1}, stream_seq{7}, {}, "\x01"});
  }
  SECTION("a snapshot of messages that no slice has brought") {
    head.last = {};
    f.receiver.on_note(head);
  }
  CHECK_FALSE(f.receiver.advance(*f.follower.files, f.listener));
  CHECK_FALSE(f.receiver.is_installed());
  CHECK(f.follower.files->marks() == storage::file_marks{});
}

TEST_CASE("transfer: bounded slices bring all ids, also those before the first message") {
  constexpr std::uint64_t last = 20'000;
  transfer_pair f;
  for (stream_copy* one : {&f.leader, &f.follower})
    one->core->store().remove_before(stream_seq{last + 1}).value();
  for (std::uint64_t seq = 1; seq <= last; ++seq)
    f.leader.core->add_id(std::to_string(seq), stream_seq{seq}, 1);
  f.seal();
  f.receive(f.exchange());
  std::size_t slices = 0;
  for (; !f.receiver.is_installed(); ++slices) {
    f.receive(f.exchange());
    for (int step = 0; step < 8; ++step)
      REQUIRE(f.receiver.advance(*f.follower.files, f.listener));
  }
  CHECK((slices == 3 && f.ids.size() == last));
  dedupe_table table(10ns);
  for (const auto& [id, seq] : f.ids)
    table.add(id, seq, 1);
  CHECK(table.find("9000", 10) == stream_seq{9000});
  CHECK_FALSE(table.find("9000", 11));
  CHECK_FALSE(table.find("0", 10));
}

TEST_CASE("ids: an unconfirmed clock lets the store forget only after its own stamps") {
  constexpr std::int64_t day = 86'400'000'000'000;
  stream_copy copy;
  stream_core& core = *copy.core;
  core.clock().set_trust(clock_trust::unverified);
  core.store().skip(1, 1);
  core.add_id("followed", stream_seq{1}, 1);
  REQUIRE_FALSE(core.tidy(day));
  CHECK(core.store().ids().ledger().forgotten() == stream_seq{});
  incoming_message own(message_origin::client, "a", {}, {});
  own.said.msg_id = "own";
  own.is_wanted = false;
  held_answers none;
  core.append(own, day, none);
  REQUIRE_FALSE(core.tidy(2 * day));
  CHECK(core.store().ids().ledger().forgotten() == stream_seq{2});
}
