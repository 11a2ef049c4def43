// Each transition of a stream's slot, as the steps that it takes and the states that it shows.
#include "actors/jetstream/manager/slot_core.hpp"

#include <array>
#include <random>
#include <string>

#include "actors/jetstream/manager/shared_places.hpp"
#include "test/actors/meta_fixture.hpp"

using namespace troupe;
using namespace troupe::jetstream;
using namespace troupe::jetstream::meta_test;

namespace {

constexpr std::array step_names{
    "start",          "change",         "finish",       "finish_deleted", "suspend",
    "create_folder",  "store_restored", "store_config", "replace_config", "record_empty_start",
    "remove_folder",  "quarantine",     "open_files",   "regroup",        "drop_group",
    "read_consumers", "complete_copy"};
constexpr std::array state_names{"absent",   "closed",     "running",  "restoring",
                                 "held",     "offline",    "creating", "opening",
                                 "changing", "regrouping", "closing",  "removing"};

slot_orders::create creation(bool is_restore = false) {
  return {{10, "A", "S", config_text("S")}, 0, is_restore};
}

slot_orders::assign entry_of(stream_assignment stream, std::uint64_t version = 5) {
  stream.assigned = raft::log_index{5};
  stream.version = raft::log_index{version};
  return {std::make_shared<const stream_assignment>(std::move(stream)), raft::domain_id{7}};
}

/// The slot of S on node 1.
struct driven_slot {
  explicit driven_slot(local_stream stream = {}) : core(std::move(stream)) {}

  step_result result_of(const slot_step& step, bool fails) {
    if (fails) return {error{errc::io_failed, "broken"}};
    step_result out;
    if (step.kind == step_kind::open_files) out.actor_id = ++actors;
    if (step.kind == step_kind::regroup || step.kind == step_kind::create_folder)
      out.stored = step.meta;
    return out;
  }
  std::string state() const {
    return state_names.at(static_cast<std::size_t>(core.stream().state));
  }
  /// "step step: state", with "!" after a failure. `shown` gets the states during the steps.
  std::string run(slot_order order, const std::string& failing = {}) {
    core.submit(1, std::move(order));
    std::string text;
    shown.clear();
    steps.clear();
    while (true) {
      const slot_core::effect next = core.next(setting);
      if (const auto* outcome = std::get_if<slot_outcome>(&next))
        return text + ": " + state() + (outcome->how ? "" : "!");
      const slot_step& step = steps.emplace_back(std::get<slot_step>(next));
      REQUIRE(core.next(setting).index() == 0);
      const std::string name = step_names.at(static_cast<std::size_t>(step.kind));
      text += (text.empty() ? "" : " ") + name;
      if (!shown.ends_with(state())) shown += (shown.empty() ? "" : " ") + state();
      core.on_step(result_of(step, name == failing));
    }
  }

  slot_core core;
  slot_setting setting{true, raft::node_id{1}, {}};
  std::uint64_t actors = 0;
  std::string shown;
  std::vector<slot_step> steps;
};

local_stream stored_stream() {
  local_stream out;
  out.state = slot_state::closed;
  out.meta = creation().meta;
  return out;
}

} // namespace

TEST_CASE("slot: a request creates, changes and removes a stream") {
  driven_slot s;
  CHECK(s.run(slot_orders::update{"{}"}) == ": absent!");
  CHECK(s.run(creation()) == "create_folder open_files start: running");
  CHECK(s.shown == "creating");
  CHECK(s.run(creation()) == ": running!");
  const std::string next = config_text("S", R"(,"max_msgs":5)");
  CHECK(s.run(slot_orders::update{next}, "store_config") == "store_config: running!");
  CHECK(s.core.stream().meta.config == config_text("S"));
  CHECK(s.run(slot_orders::update{next}) == "store_config change: running");
  CHECK(s.shown == "changing");
  CHECK(s.core.stream().meta.config == next);
  CHECK(s.run(slot_orders::remove{}, "remove_folder") == "finish_deleted remove_folder: offline!");
  CHECK(s.shown == "removing");
  CHECK_FALSE(s.core.take_was_removed());
  CHECK(s.run(slot_orders::remove{}) == "remove_folder: absent");
  CHECK(s.core.take_was_removed());
  CHECK(s.run(slot_orders::remove{}) == ": absent");
}

TEST_CASE("slot: a creation that fails leaves nothing") {
  driven_slot s;
  CHECK(s.run(creation(), "create_folder") == "create_folder: absent!");
  CHECK(s.run(creation(), "open_files") == "create_folder open_files remove_folder: absent!");
  CHECK(s.run(creation(), "start")
        == "create_folder open_files start finish_deleted remove_folder: absent!");
  s.setting.may_open = false;
  CHECK(s.run(creation()) == "create_folder remove_folder: absent!");
}

TEST_CASE("slot: an account's streams close and open, and those in memory end unless listed") {
  driven_slot s(stored_stream());
  CHECK(s.run(slot_orders::open{}, "open_files") == "open_files: offline");
  CHECK(s.run(slot_orders::close{}) == ": offline");
  CHECK(s.run(slot_orders::open{}) == "open_files start: running");
  CHECK(s.shown == "opening");
  CHECK(s.run(slot_orders::remove{}, "finish_deleted") == "finish_deleted: running!");
  CHECK(s.run(slot_orders::close{}) == "finish: closed");
  CHECK(s.shown == "closing");
  driven_slot memory;
  CHECK(memory.run(slot_orders::create{{0, "A", "S", config_text("S")}, 10})
        == "open_files start: running");
  CHECK(memory.run(slot_orders::close{}) == "finish: absent");
  CHECK(memory.run(entry_of(assignment(10, "S", nodes({1}), R"(,"storage":"memory")")))
        == "open_files start: running");
  CHECK(memory.run(slot_orders::close{}) == "finish: closed");
}

TEST_CASE("slot: a failed actor restarts five times a minute") {
  driven_slot s;
  s.run(creation());
  CHECK(s.run(slot_orders::restart{99, "of an earlier actor"}) == ": running");
  for (int n = 0; n < 10; ++n) {
    if (n == 5) s.setting.now += std::chrono::minutes(1);
    CHECK(s.run(slot_orders::restart{s.actors, "fault"}) == "open_files start: running");
  }
  CHECK(s.run(slot_orders::restart{s.actors, "fault"}) == ": offline");
  CHECK(s.core.stream().offline == "it failed too often, last with: fault");
}

TEST_CASE("slot: a restore stores its configuration last, and removes only its own folder") {
  driven_slot s;
  CHECK(s.run(creation(true)) == "create_folder: restoring");
  CHECK(s.steps.at(0).meta.config.empty());
  SECTION("complete") {
    CHECK(s.run(slot_orders::end_restore{10, true}) == "store_restored open_files start: running");
    CHECK(s.steps.at(0).meta.config == config_text("S"));
    CHECK(s.run(slot_orders::quarantine{11, "another one"}) == ": running");
    CHECK(s.run(slot_orders::quarantine{10, "no place"}) == "finish quarantine: absent");
  }
  SECTION("left to the catalog") {
    CHECK(s.run(slot_orders::end_restore{.id = 10, .is_complete = true, .stays_closed = true})
          == "store_restored: closed");
  }
  SECTION("broken off") {
    CHECK(s.run(slot_orders::end_restore{10, false}) == "remove_folder: absent!");
  }
  SECTION("not stored") {
    CHECK(s.run(slot_orders::end_restore{10, true}, "store_restored")
          == "store_restored remove_folder: absent!");
  }
  SECTION("closed") { CHECK(s.run(slot_orders::close{}) == ": absent"); }
  SECTION("deleted and replaced") {
    CHECK(s.run(slot_orders::remove{}) == ": absent");
    s.run(entry_of(assignment(11, "S", nodes({1}))));
    CHECK(s.run(slot_orders::end_restore{10, true}) == "remove_folder: running!");
    CHECK(s.steps.at(0).meta.id == 10);
    CHECK(s.shown == "running");
  }
}

TEST_CASE("slot: the catalog creates, changes, regroups and takes away a replica") {
  driven_slot s;
  CHECK(s.run(entry_of(assignment(10, "S", nodes({2, 3})))) == ": absent");
  stream_assignment stream = assignment(10, "S", nodes({1}));
  CHECK(s.run(entry_of(stream), "create_folder") == "create_folder: absent!");
  CHECK(s.run(entry_of(stream)) == "create_folder open_files start: running");
  CHECK(s.run(entry_of(stream)) == ": running");
  CHECK(s.run(entry_of(stream, 6)) == "store_config change: running");
  CHECK(s.run(slot_orders::quarantine{10, "it is adopted"}) == ": running");
  stream.peers = nodes({1, 2, 3});
  stream.moves.group = 20;
  stream.moves.founder = raft::node_id{1};
  stream.moves.change.origin = nodes({1});
  CHECK(s.run(entry_of(stream, 7), "regroup") == "suspend regroup open_files start: running!");
  CHECK(s.run(entry_of(stream, 7)) == "suspend regroup store_config open_files start: running");
  CHECK(s.shown == "regrouping changing opening");
  SECTION("leaving") {
    stream.peers = nodes({2, 3});
    stream.moves.leaving = nodes({1});
    CHECK(s.run(entry_of(stream, 8), "drop_group")
          == "finish remove_folder drop_group drop_group: absent!");
    CHECK(s.run(entry_of(stream, 8)) == "drop_group drop_group: absent");
  }
  SECTION("a tombstone") {
    CHECK(s.run(stream_tombstone{9, "A", "S", {}}) == "drop_group: running");
    CHECK(s.steps.back().meta.group == 9);
    CHECK(s.run(stream_tombstone{10, "A", "S", {}})
          == "finish_deleted remove_folder drop_group: absent");
  }
  SECTION("it has gone on without this replica") {
    stream.peers = nodes({2, 3});
    CHECK(s.run(entry_of(stream, 8), "quarantine") == "finish quarantine: offline!");
    CHECK(s.run(entry_of(stream, 8)) == "quarantine drop_group: absent");
  }
  CHECK(s.steps.back().meta.group == 20);
}

TEST_CASE("slot: another stream of its name is quarantined, and a lost one is recorded") {
  driven_slot s;
  s.run(creation());
  slot_orders::assign other = entry_of(assignment(11, "S", nodes({1})));
  other.files_sound_after = raft::log_index{5};
  CHECK(s.run(other, "record_empty_start")
        == "finish quarantine create_folder record_empty_start open_files start: running!");
  CHECK(s.core.stream().meta.version == 0);
  CHECK(s.run(other) == "record_empty_start store_config change: running");
  CHECK(s.core.stream().meta.version == 5);
}

TEST_CASE("slot: a dropped replica in memory leaves its group before it is deleted") {
  driven_slot s;
  s.run(entry_of(assignment(10, "S", nodes({1, 2, 3}), R"(,"storage":"memory")")));
  CHECK_THAT(s.run(entry_of(assignment(11, "S", nodes({2})))),
             Catch::Matchers::StartsWith("finish "));
}

TEST_CASE("slot: an option of a later release takes it offline until the option is gone") {
  driven_slot s;
  const stream_assignment known = assignment(10, "S", nodes({1}));
  stream_assignment later = assignment(10, "S", nodes({1}), R"(,"of_a_later_release":1)");
  later.unsupported = "an unknown option";
  s.run(entry_of(known));
  CHECK(s.run(entry_of(later, 6), "replace_config") == "suspend replace_config: offline!");
  CHECK(s.run(entry_of(later, 6)) == "replace_config: offline");
  CHECK(s.core.stream().is_unsupported);
  CHECK(s.run(entry_of(known, 7)) == "replace_config store_config open_files start: running");
}

TEST_CASE("slot: an imported copy is held until it is released") {
  local_stream imported = stored_stream();
  imported.held = std::make_shared<const import_hold>();
  driven_slot s(imported);
  CHECK(s.run(slot_orders::open{}) == ": held");
  hand_over_copy asked;
  asked.asked.heir.id = 11;
  CHECK(s.run(asked) == "read_consumers: held");
  CHECK(s.core.stream().heir == 11);
  release_copy release;
  CHECK(s.run(release) == ": held!");
  release.which.id = 10;
  CHECK(s.run(release, "complete_copy") == "complete_copy: held!");
  CHECK(s.run(release) == "complete_copy open_files start: running");
  CHECK(s.run(asked) == ": running!");
}

TEST_CASE("slot: behind a slow step, entries merge and a deleted stream does not start") {
  driven_slot s;
  const stream_assignment stream = assignment(10, "S", nodes({1}));
  s.core.submit(1, entry_of(stream));
  const slot_step slow = std::get<slot_step>(s.core.next(s.setting));
  s.core.submit(2, entry_of(stream, 6));
  s.core.submit(3, entry_of(stream, 7));
  CHECK(s.core.follows_catalog());
  s.core.on_step(s.result_of(slow, false));
  SECTION("merged") {
    CHECK(s.run(slot_orders::settle{}) == "open_files start: running");
    CHECK(s.run(slot_orders::settle{}) == "store_config change: running");
    CHECK(s.core.stream().meta.version == 7);
  }
  SECTION("deleted") {
    CHECK(s.run(stream_tombstone{10, "A", "S", {}}) == ": closed");
    CHECK(s.run(slot_orders::settle{}) == ": closed");
    CHECK(s.run(slot_orders::settle{}) == "remove_folder drop_group: absent");
  }
  CHECK_FALSE(s.core.follows_catalog());
}

TEST_CASE("slot: any orders end once and in their sequence, and no job has the files of an actor") {
  for (unsigned seed = 1; seed <= 50; ++seed) {
    INFO(seed);
    std::mt19937 random(seed);
    driven_slot s;
    std::uint64_t submitted = 0, ended = 0;
    while (ended < 100) {
      const std::uint64_t id = 10 + random() % 2;
      const std::array<slot_order, 11> orders{
          creation(),
          slot_orders::create{{12, "A", "S", config_text("S")}, 0, true},
          slot_orders::end_restore{s.core.is_idle() && s.state() == "restoring" ? 12U : 13U,
                                   random() % 2 == 0},
          slot_orders::open{},
          slot_orders::close{},
          slot_orders::remove{},
          slot_orders::update{config_text("S")},
          slot_orders::restart{s.actors, ""},
          stream_tombstone{id, "A", "S", {}},
          entry_of(assignment(id, "S", nodes({1})), submitted + 1),
          entry_of(assignment(id, "S", nodes({1, 2})), submitted + 1)};
      if (random() % 2 == 0) s.core.submit(++submitted, orders.at(random() % orders.size()));
      s.setting.may_open = random() % 8 != 0;
      const slot_core::effect next = s.core.next(s.setting);
      if (const auto* outcome = std::get_if<slot_outcome>(&next))
        for (const std::uint64_t ticket : outcome->tickets)
          REQUIRE(ticket == ++ended);
      const auto* step = std::get_if<slot_step>(&next);
      if (step == nullptr) continue;
      if (step->kind >= step_kind::remove_folder && step->kind <= step_kind::regroup
          && step->meta.id != 13)
        REQUIRE(s.core.stream().actor_id == 0);
      s.core.on_step(s.result_of(*step, random() % 6 == 0));
    }
  }
}

TEST_CASE("shared places: accounts alternate, and work that hangs leaves places to the others") {
  shared_places<char> turns(9);
  const auto push = [&turns](char account, int count) {
    for (int n = 0; n < count; ++n)
      turns.push(std::string(1, account), account);
  };
  const auto pop_all = [&turns] {
    std::string taken;
    while (const auto next = turns.pop())
      taken += *next;
    return taken;
  };
  push('a', 100);
  SECTION("together") {
    push('b', 2);
    CHECK(pop_all() == "ababaaa");
  }
  SECTION("one after the other") {
    CHECK(pop_all() == "aaaaaa");
    push('b', 100);
    CHECK(pop_all() == "bb");
    push('c', 2);
    CHECK(pop_all() == "c");
    turns.release("c");
    CHECK(pop_all() == "c");
  }
}
